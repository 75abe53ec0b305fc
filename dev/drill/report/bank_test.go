package report_test

import (
	"encoding/xml"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/drill/report"
)

func TestTheReportOfABankShowsTheLogBesideWhatClientsSaw(t *testing.T) {
	second := func(n float64) oracle.Time { return oracle.Time(n * 1e9) }
	transfer := func(id int64, member string, at float64) oracle.Transfer {
		return oracle.Transfer{
			Booking: oracle.Booking{ID: id}, Store: "bank", Member: member, Commit: second(at), End: second(at), Outcome: oracle.Acknowledged,
		}
	}
	h := oracle.History{Bank: &oracle.BankHistory{
		Stores:    []oracle.BankStore{{Name: "bank", Primary: "a"}},
		Transfers: []oracle.Transfer{transfer(1, "a", 2), transfer(2, "b", 8.5)},
		Moves: []oracle.StoreMove{{
			Switchover: "disaster", Store: "bank", From: "a", To: "b", Disaster: true, Fenced: second(7), Opened: second(8),
			WithoutWrites: new(6400 * time.Millisecond), Loss: &oracle.Loss{Transactions: 1},
			Parts: []oracle.Part{{Member: "b", Step: "Open", Name: "<promote>", Took: 120 * time.Millisecond, Own: true}},
		}},
		Faults: []oracle.StoreFault{{Name: "a machine dies", Store: "bank", Period: oracle.Period{From: second(3), To: second(9)}}},
		Copies: []oracle.Copy{{Store: "bank", Member: "b", Bookings: []oracle.Booking{{ID: 2}}}},
	}}
	r := report.Build(report.Input{History: h, Began: second(1), Ended: second(10)})
	for name, c := range map[string]struct {
		write func(io.Writer) error
		want  []string
	}{
		"text": {r.Text, []string{"disaster bank a to b 6400 ms 6500 ms 6500 ms 120 ms 1 1 1", "b, in ms: Open: <promote> 120",
			"a machine dies bank 6500 ms 6500 ms"}},
		"page": {r.HTML, []string{"6400 ms", "Open: &lt;promote&gt; 120", `<svg xmlns`, `dies</td><td>bank</td><td class="n">6500 ms`}},
		"svg":  {r.StoresSVG, []string{"clients 6500 ms, log 6400 ms", "lost: 1 reported, 1 missing", "&lt;promote&gt;: 120 ms"}},
	} {
		var out strings.Builder
		if err := c.write(&out); err != nil {
			t.Fatal(err)
		}
		for _, want := range c.want {
			if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
				t.Errorf("the %s lacks %q:\n%s", name, want, out.String())
			}
		}
		for decoder := xml.NewDecoder(strings.NewReader(out.String())); name == "svg"; {
			if _, err := decoder.Token(); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatalf("the picture is no XML: %v", err)
			}
		}
	}
}
