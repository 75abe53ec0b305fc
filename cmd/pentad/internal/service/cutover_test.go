package service

import (
	"strings"
	"testing"

	"pentad.dev/pentad/crds/answers"
)

func TestAServiceSaysHowFarItsCutoverIs(t *testing.T) {
	s := orders()
	s.Cutovers = []answers.Cutover{{
		Registry: "legacy", Percent: 30, Port: "grpc", Inside: answers.Instances{Ready: 6, Total: 6}, Outside: answers.Instances{Ready: 2, Total: 3},
		Results: []answers.CutoverResult{{Center: "hz-a", Percent: 30}, {Center: "sh-a", Why: "no instance outside the registry is ready in sh-a"}},
	}}
	var out strings.Builder
	if err := writeService(&out, s); err != nil {
		t.Fatal(err)
	}
	const want = `
cutover:     30% of the calls to port grpc should go to instances outside Registry legacy
instances:   6 of 6 are ready inside, 2 of 3 outside

CALLERS IN  GO OUTSIDE  WHY
hz-a        30%
sh-a        0%          no instance outside the registry is ready in sh-a
`
	if !strings.Contains(out.String(), want) {
		t.Errorf("%q is missing in\n%s", want, out.String())
	}
}
