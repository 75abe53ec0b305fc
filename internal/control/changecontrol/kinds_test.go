package changecontrol

import (
	"slices"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

// missing returns the fields that a kind must set, but doesn't.
func missing(kind string, r rules) (fields []string) {
	actions := v1alpha1.Describe(kind).Decisions()

	if r.writePasses == nil {
		fields = append(fields, "writePasses")
	}
	if len(actions) > 0 && r.decisionPasses == nil {
		fields = append(fields, "decisionPasses")
	}
	if actions[approve] != nil && r.subject == nil {
		fields = append(fields, "subject")
	}
	if actions[approve] != nil && r.command == nil {
		fields = append(fields, "command")
	}
	return fields
}

func TestEveryKindDescribesItsApprovalsAndFreezes(t *testing.T) {
	for _, kind := range v1alpha1.Kinds() {
		if fields := missing(kind, kinds[kind]); len(fields) > 0 {
			t.Errorf("the rules of %s in kinds.go lack %v: see docs/contributing/kinds.md", kind, fields)
		}
	}
}

func TestAKindWithoutRulesIsFound(t *testing.T) {
	want := []string{"writePasses", "decisionPasses", "subject", "command"}
	if got := missing(v1alpha1.KindLoadTest, rules{}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestApprovalsAreRecordedInTheStatus(t *testing.T) {
	for _, kind := range v1alpha1.Kinds() {
		object := v1alpha1.New(kind)
		Verdict{Approvals: []v1alpha1.Approval{{By: "alice"}}}.Record(object)

		got := !v1alpha1.StatusEqual(object, v1alpha1.New(kind))
		if want := v1alpha1.Describe(kind).Decisions()[approve] != nil; got != want {
			t.Errorf("%s: recorded is %v, want %v", kind, got, want)
		}
	}
}
