package v1alpha1

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestWarnings(t *testing.T) {
	owned := center("hz-c", "hangzhou", CenterFull)
	owned.OwnerReferences = []metav1.OwnerReference{{Name: "x"}}
	ended := &Switchover{ObjectMeta: metav1.ObjectMeta{Name: "drill"}, Status: SwitchoverStatus{
		Phase: PhaseDone, History: []PhaseTime{{Phase: PhaseDone, Time: metav1.NewMicroTime(time.Unix(1_800_000_000, 0))}},
	}}
	services := []string{"orders", "assets"}
	for name, tt := range map[string]struct {
		object, old Object
		want        string // empty: no warning
	}{
		"a region that is there":       {center("hz-c", "hangzhou", CenterFull), nil, ""},
		"a region mistyped":            {center("hz-c", "hangzou", CenterFull), nil, `spec.region: "hangzou" is not known yet: did you mean "hangzhou"?`},
		"a new region":                 {center("bj-a", "beijing", CenterFull), nil, ""},
		"a service mistyped":           {policy("asets"), nil, `did you mean "assets"?`},
		"letters swapped":              {policy("odrers"), nil, `did you mean "orders"?`},
		"a new service":                {policy("payments"), nil, ""},
		"a short name":                 {policy("os"), nil, ""},
		"an owner":                     {owned, nil, "metadata.ownerReferences: has no effect"},
		"an owner that was there":      {owned, owned, ""},
		"a switchover that has ended":  {ended, ended, `"drill" ended at 2027-01-15 08:00:00 UTC (Done), and each runs once`},
		"a switchover that is new yet": {ended, nil, ""},
		"a drill":                      {switchover(SwitchoverDrill, baseline), nil, "spec.mode: Drill moves the writers"},
		"a dry run of a drill":         {switchover(SwitchoverDrill, baseline, func(s *SwitchoverSpec) { s.DryRun = true }), nil, ""},
	} {
		if got := strings.Join(Warnings(tt.object, tt.old, estate(), services), "; "); (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
}

func TestAlikeFindsNamesWithinTwoEdits(t *testing.T) {
	known := []string{"rodesr", "ordersxyz", "ord", "xrdxrx", "ders", "oxrderx", "odrers", "order", "borders", "Orders", ""}
	if got, want := strings.Join(Alike("orders", known), " "), "Orders borders odrers order ders oxrderx rodesr"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := strings.Join(Alike("cart", []string{"ca", "carts", "cxrx"}), " "); got != "carts" {
		t.Errorf("got %q, want only one edit for a short name", got)
	}
}
