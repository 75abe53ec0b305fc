package application

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestAnOrderAsksAboutTheCanaryAndBelongsToItsKey(t *testing.T) {
	app := &v1alpha1.Application{}
	app.Name, app.UID = "orders", "u"
	app.Spec.Rollout.Checks = []v1alpha1.ShiftCheck{{}, {Query: "$release $track $cluster"}}
	a := v1alpha1.Assignment{Cluster: "a", Run: &v1alpha1.Variant{}, Canary: &v1alpha1.Variant{ReleaseRef: v1alpha1.ReleaseRef{Number: 7}}}
	hash := OrderOf(app, a).Hash()
	a.Query, a.Weight, app.Status.Incarnation = true, 5, "2"
	want := OrderOf(app, a)
	if len(want.Queries) != 1 || want.Queries[1] != "7 canary a" || want.Hash() != hash {
		t.Errorf("got %+v, want the canary's query and the same hash", want)
	}
	value, _ := json.Marshal(want)
	for key, valid := range map[string]bool{"a/orders": true, "b/orders": false, "a/other": false, "a/orders/u": false} {
		if got, err := DecodeOrder(key, value); (err == nil) != valid || valid && !reflect.DeepEqual(got, want) {
			t.Errorf("key %s: got %+v, %v", key, got, err)
		}
	}
}

// FuzzRecords checks that decoded records keep their limits.
func FuzzRecords(f *testing.F) {
	rnd := rand.New(rand.NewPCG(1, 2))
	for range 30 {
		report, _ := json.Marshal(Report{Run: &Outcome{Problems: slices.Repeat([]Problem{{Message: strings.Repeat("杭", rnd.IntN(700))}}, rnd.IntN(40))}})
		weights, _ := json.Marshal(Weights{"a": rnd.Int32N(200) - 50})
		finding := Finding{Problem: Problem{Message: strings.Repeat("杭", rnd.IntN(700))}}
		findings, _ := json.Marshal(Report{Run: &Outcome{Findings: slices.Repeat([]Finding{finding}, rnd.IntN(40))}})
		f.Add(findings)
		f.Add(report)
		f.Add(weights)
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		if w, _ := DecodeWeights("k", value); w["a"] < 0 || w["a"] > 100 {
			t.Errorf("got weights %v", w)
		}
		long := func(p Problem) bool { return len(p.Message) > MaxText || !utf8.ValidString(p.Message) }
		if r, _ := DecodeReport("k", value); r.Run != nil && (len(r.Run.Problems) > MaxProblems || slices.ContainsFunc(r.Run.Problems, long)) {
			t.Errorf("got problems %v", r.Run.Problems)
		}
		longFinding := func(f Finding) bool { return long(f.Problem) }
		r, _ := DecodeReport("k", value)
		if r.Run != nil && (len(r.Run.Findings) > MaxFindings || slices.ContainsFunc(r.Run.Findings, longFinding)) {
			t.Errorf("got findings %v", r.Run.Findings)
		}
	})
}
