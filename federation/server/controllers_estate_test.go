package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/model"
)

func TestTheLeaderRunsShiftsAndRegistriesBelowAndAtLevel5(t *testing.T) {
	t.Parallel()
	for _, level := range []uint32{4, 5} {
		t.Run(fmt.Sprint(level), func(t *testing.T) {
			t.Parallel()
			e := layEstate(t, 1)
			e.configs[0].adjust.Intent = func(c *intent.Config) { c.Level = level }
			e.start(0)
			comes(t, "the level", func() error {
				if got := e.servers[0].machine.Level(); got != level {
					return fmt.Errorf("level %d", got)
				}
				return nil
			})
			c, ctx := e.operator(0), t.Context()
			named := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Name: name} }
			create(t, c.Centers(), center("hz-a", "r1"))
			create(t, c.Clusters(), &v1alpha1.Cluster{ObjectMeta: named("vm"), Spec: v1alpha1.ClusterSpec{Center: "hz-a"}})
			create(t, c.Registries().Resource, &v1alpha1.Registry{ObjectMeta: named("old"), Spec: v1alpha1.RegistrySpec{
				Type: v1alpha1.RegistryEureka, Addresses: []string{"eureka.example:8761"},
				Import: &v1alpha1.RegistryImport{Clusters: []v1alpha1.RegistryCluster{{Name: "vm"}}},
			}})
			create(t, c.ServicePolicies(), &v1alpha1.ServicePolicy{ObjectMeta: named("search"), Spec: v1alpha1.ServicePolicySpec{
				Service: "search", Capacity: &v1alpha1.Capacity{CallsPerInstance: 100},
			}})
			create(t, c.TrafficShifts().Resource, &v1alpha1.TrafficShift{ObjectMeta: named("sale"), Spec: v1alpha1.TrafficShiftSpec{
				End: time.Now().Add(time.Hour).UTC().Format(time.RFC3339), Weights: map[string]int32{"hz-a": 100},
				Services: []v1alpha1.ShiftService{{Name: "search", Peak: 10}},
				Checks:   []v1alpha1.ShiftCheck{{Query: "paid", Min: &v1alpha1.Decimal{Text: "1"}}},
			}})
			if _, tried := e.servers[0].machine.Feed().Get(model.KindShift, "sale"); tried != (level == 5) {
				t.Errorf("agents get the query before the approval: %v, want that only at level 5", tried)
			}
			plan, err := c.TrafficShifts().Explain(ctx, "sale")
			if err != nil {
				t.Fatal(err)
			}
			if got, err := c.TrafficShifts().Approve(ctx, "sale", plan.PlanHash); err != nil || got.Status.ApprovedBy == "" {
				t.Fatalf("got %+v, %v, want an approver", got, err)
			}
			reaches := func(kind, phase string) {
				t.Helper()
				comes(t, kind+" in phase "+phase, func() error {
					if got := e.servers[0].phases(); got[[2]string{kind, phase}] != 1 {
						return fmt.Errorf("phases: %v", got)
					}
					return nil
				})
			}
			reaches(v1alpha1.KindTrafficShift, string(v1alpha1.ShiftPreparing))
			_, err = c.TrafficShifts().Extend(ctx, "sale", v1alpha1.ShiftProposal{Peaks: map[string]int64{"search": 20}})
			if level == 5 && err != nil || level == 4 && !strings.Contains(fmt.Sprint(err), "level 5") {
				t.Errorf("an extension: got %v, want it to need level 5", err)
			}
			if _, err := c.TrafficShifts().Decide(ctx, "sale", v1alpha1.ShiftEnd, v1alpha1.ShiftDecision{Force: true}); err != nil {
				t.Fatal(err)
			}
			reaches(v1alpha1.KindTrafficShift, string(v1alpha1.ShiftDone))
			e.told(0, "sale", string(v1alpha1.ShiftDone), 1)
			reaches(v1alpha1.KindRegistry, answers.RegistrySilent)
			if got, err := c.Registries().Get(ctx, "old", metav1.GetOptions{}); err != nil ||
				!meta.IsStatusConditionFalse(got.Status.Conditions, v1alpha1.ConditionImported) {
				t.Errorf("got %+v, %v, want Imported to be False", got, err)
			}
		})
	}
}
