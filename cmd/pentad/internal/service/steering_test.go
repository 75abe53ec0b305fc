package service

import (
	"strings"
	"testing"

	"pentad.dev/pentad/crds/answers"
)

func TestAServiceSaysWhichShiftSteersIt(t *testing.T) {
	s := orders()
	s.Steering = &answers.Steering{
		Shift: "sale", Drops: map[int32]float64{3: 0.1, 4: 100},
		Rows: map[string]map[string]float64{"*": {"sh-a": 100}, "hz-a": {"hz-a": 22.5, "sh-a": 77.5}},
	}
	var out strings.Builder
	if err := writeService(&out, s); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"shift:       sale chooses the center, before the policy; callers drop 100% of importance 4, 0.1% of importance 3: pentad shift explain sale\n",
		"hz-a           hz-a 22.5%, sh-a 77.5%\nother centers  sh-a 100%\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in\n%s", want, out.String())
		}
	}
}
