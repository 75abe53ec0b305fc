package report_test

import (
	"bytes"
	"encoding/xml"
	"errors"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/internal/presentation/timeline"
)

func TestTheReportShowsOwnersAndRecoveries(t *testing.T) {
	in := sampleInput()
	in.History.Units.Switchovers[0].Claim = &oracle.Claim{RTO: time.Second, RPO: -1}
	r := report.Build(in)
	r.Timeline = &timeline.Chart{End: time.Second, Shards: []timeline.Change{{Name: "users", Last: 1, Centers: []string{"a"}}}}
	var all, svg bytes.Buffer
	if err := errors.Join(r.HTML(&all), r.Text(&all), r.JSON(&all), r.TimelineSVG(&svg), xml.Unmarshal(svg.Bytes(), &struct{}{})); err != nil {
		t.Fatal(err)
	}
	got := strings.Join(strings.Fields(all.String()), " ")
	for _, want := range []string{">users 0–1</text>", ".tl-closed {", `href="recovery-evacuate.html"`, "evacuate 1000 ms 0 ms unknown 0", `"rpoMS": -1`} {
		if !strings.Contains(got, want) {
			t.Errorf("the reports lack %q", want)
		}
	}
}
