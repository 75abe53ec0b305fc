package shift

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/shift"
)

func TestTheGuideShowsWhatExplainWritesForItsShift(t *testing.T) {
	guide, err := os.ReadFile("../../../../docs/guides/traffic/sale.md")
	if err != nil {
		t.Fatal(err)
	}
	_, manifest, _ := strings.Cut(string(guide), "kind: TrafficShift\n")
	manifest, _, _ = strings.Cut(manifest, "```")
	o := &v1alpha1.TrafficShift{}
	if err := yaml.UnmarshalStrict([]byte(manifest), o); err != nil {
		t.Fatal(err)
	}
	if v1alpha1.Default(o); len(v1alpha1.Validate(o)) > 0 {
		t.Fatal(v1alpha1.Validate(o).ToAggregate())
	}
	o.Status.Phase, o.Status.PlanHash = v1alpha1.ShiftPlanned, shift.Hash(&o.Spec, nil)
	catalog := &shift.Service{Demand: shift.Amounts{}, Highest: 40000, PerInstance: 120, Centers: map[string]shift.Center{}, Usual: shift.Table{}}
	for name, c := range map[string]shift.Center{
		"hz-a": {Region: "hangzhou", Ready: 200, Arriving: 10000}, "hz-b": {Region: "hangzhou", Ready: 200, Arriving: 10000},
		"sh-a": {Region: "shanghai", Ready: 225, Arriving: 8000}, "sh-b": {Region: "shanghai", Ready: 225, Arriving: 8000},
		"sz-a": {Region: "shenzhen", Ready: 190, Arriving: 4000},
	} {
		c.Warm = c.Ready
		catalog.Centers[name], catalog.Demand[name], catalog.Usual[name] = c, c.Arriving, shift.Amounts{name: 1}
	}
	found := shift.Explain(o, shift.Seen{
		Now: o.Starts().Add(-time.Hour), Services: map[string]*shift.Service{"catalog": catalog}, Checks: make([]shift.Verdict, len(o.Spec.Checks)),
	})
	// These come from the policy and from the agents, which only a server has.
	found.Services[0].Capacity = "120 calls/s for each instance, not measured"
	found.Checks[1].Answer, found.Checks[1].Why = "good", "the query gives 0.99 in sh-a, 0.99 in sh-b, 0.99 in sz-a"
	var out bytes.Buffer
	if err := writeShift(&out, &found); err != nil || !bytes.Contains(guide, out.Bytes()) {
		t.Errorf("docs/guides/traffic/sale.md must show this (%v):\n%s", err, &out)
	}
}

func TestTextsOfAgentsAndOperatorsCannotChangeTheTerminal(t *testing.T) {
	const text = "a\x1b[2J\nb"
	var out bytes.Buffer
	err := writeShift(&out, &answers.Shift{
		Message: text, Waits: text, TimeZone: text, Checks: []answers.ShiftCheck{{Check: text, Why: text}}, Problems: []answers.ShiftProblem{{Message: text}},
		Warnings: []string{text}, Services: []answers.ShiftService{{Centers: []answers.ShiftCenter{{Limit: text}}}},
	})
	if got := out.String(); err != nil || strings.Contains(got, "\x1b") || strings.Contains(got, "\nb") {
		t.Errorf("got %q, %v", got, err)
	}
}
