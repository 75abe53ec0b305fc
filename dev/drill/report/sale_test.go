package report_test

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/dev/sample/record"
)

// saleReport is a sale of some seconds in which center b dies at 6 s. Each of the first four seconds has one call, each with another result.
func saleReport(seconds float64) report.Report {
	in := sampleInput()
	in.Ended, in.Plan, in.Load.Peak = at(seconds), "s: <the plan>", 400
	in.Marks = []report.Event{{At: at(2), Kind: report.MarkStory, Text: "<b> dies"}, {At: at(3), Kind: report.MarkStep, Text: "step 1: a & b"}}
	h := &in.History
	h.Sale, h.Units, h.Requests = &oracle.SaleHistory{Service: "s", Peak: 400, Safe: 20, Capacity: 25}, nil, nil
	for i, r := range []record.Request{
		{Center: "a"}, {Code: "Unavailable", Cause: record.CauseDropped},
		{Center: "a", Code: "ResourceExhausted", Cause: record.CauseOverloaded}, {Center: "b", Code: "Internal", Cause: record.CauseAnswer},
	} {
		r.Service, r.Client, r.Start, r.End, r.Importance = "s", "a", at(float64(i)), at(float64(i)+0.1), 3
		h.Requests = append(h.Requests, r)
	}
	in.Verdict = oracle.Judge(*h, in.Bounds)
	return report.Build(in)
}

func TestASaleHasLoadCapacityAndResultsForEachSecond(t *testing.T) {
	sale := saleReport(8).Figures.Sale
	a, b, third := sale.Centers[0], sale.Centers[1], sale.Importances[2]
	for name, c := range map[string]struct{ got, want []int }{
		"load of a":     {a.Load, []int{1, 0, 1, 0, 0, 0, 0, 0}},
		"safe of b":     {b.Safe, []int{20, 20, 20, 20, 20, 20, 0, 0}},
		"capacity of b": {b.Capacity, []int{25, 25, 25, 25, 25, 25, 0, 0}},
		"answered":      {third.Answered[:4], []int{1, 0, 0, 0}},
		"dropped":       {third.Dropped[:4], []int{0, 1, 0, 0}},
		"refused":       {third.Refused[:4], []int{0, 0, 1, 0}},
		"failed":        {third.Failed[:4], []int{0, 0, 0, 1}},
	} {
		if !slices.Equal(c.got, c.want) {
			t.Errorf("%s: got %v, want %v", name, c.got, c.want)
		}
	}
	if got := sale.Importances[0].Totals(); got != [4]int{} {
		t.Errorf("importance 1: got %v, want no calls", got)
	}
}

func TestThePictureOfASaleIsValidEvenIfItEndedAtOnce(t *testing.T) {
	for _, seconds := range []float64{0.1, 10} {
		var picture bytes.Buffer
		if err := saleReport(seconds).SaleSVG(&picture); err != nil {
			t.Fatal(err)
		}
		if text := picture.String(); strings.Contains(text, "NaN") || strings.Contains(text, "%!") {
			t.Errorf("%g s: %s", seconds, text)
		}
		for decoder := xml.NewDecoder(&picture); ; {
			if _, err := decoder.Token(); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatalf("%g s: %v", seconds, err)
			}
		}
	}
}

func TestThePageOfASaleShowsItsPictureAndPlanAsText(t *testing.T) {
	var page strings.Builder
	if err := saleReport(10).HTML(&page); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`class="sale"`, "s: &lt;the plan&gt;", "&lt;b&gt; dies", "step 1: a &amp; b", "400 calls a second at the peak"} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}
