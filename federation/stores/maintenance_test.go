package stores

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
)

func requested(center string) edit {
	return func(e *Evidence) {
		e.Store.Spec.Maintenance = append(e.Store.Spec.Maintenance, v1alpha1.MemberMaintenance{Center: center, Since: metav1.NewTime(start)})
	}
}

func confirms(center string, since time.Time) edit {
	return at(center, func(m *Member) {
		m.Findings.Checks = append(m.Findings.Checks, &modelpb.StoreCheck{
			Name: fence.CheckMaintenance, Light: modelpb.StoreLight_STORE_LIGHT_RED, Finding: fence.ConfirmMaintenance(since), Remedy: "end it",
		})
	})
}

func maintained(center string) edit {
	return func(e *Evidence) {
		requested(center)(e)
		confirms(center, start)(e)
	}
}

func TestAMaintenanceIsConfirmedOnlyByItsKeeper(t *testing.T) {
	const unconfirmed = v1alpha1.ReasonMaintenanceUnconfirmed
	later := func(e *Evidence) { e.Now = start.Add(v1alpha1.LongMaintenance + time.Second) }
	for name, c := range map[string]struct {
		edits         []edit
		state, reason string
	}{
		"none":              {nil, "", v1alpha1.ReasonNoMaintenance},
		"requested":         {[]edit{requested("b")}, answers.MaintenanceRequested, unconfirmed},
		"confirmed":         {[]edit{maintained("b")}, answers.MaintenanceConfirmed, v1alpha1.ReasonMaintenance},
		"an earlier one":    {[]edit{requested("b"), confirms("b", start.Add(-time.Minute))}, answers.MaintenanceRequested, unconfirmed},
		"a silent agent":    {[]edit{maintained("b"), dead("b")}, answers.MaintenanceUnknown, unconfirmed},
		"a released keeper": {[]edit{requested("b"), fails("b", fence.CheckKeeper)}, answers.MaintenanceUnsupported, unconfirmed},
		"ending":            {[]edit{confirms("b", start)}, answers.MaintenanceEnding, unconfirmed},
		"forgotten":         {[]edit{maintained("b"), later}, answers.MaintenanceConfirmed, v1alpha1.ReasonLongMaintenance},
	} {
		store, got := State(evidence(c.edits...)), ""
		if m := store.Members[1].Maintenance; m != nil {
			got = m.State
		}
		if reason := MaintenanceCondition(store).Reason; got != c.state || reason != c.reason {
			t.Errorf("%s: got %q and %s, want %q and %s", name, got, reason, c.state, c.reason)
		}
	}
}

func TestThePrecheckOfAMoveDuringAMaintenance(t *testing.T) {
	const red, yellow = answers.Red, answers.Yellow
	stopped := fails("b", fence.CheckServer)
	for name, c := range map[string]struct {
		edits                   []edit
		planned, disaster, says string
	}{
		"only requested":     {[]edit{requested("b")}, red, yellow, "has not confirmed"},
		"another member":     {[]edit{maintained("c")}, yellow, yellow, ""},
		"all members":        {[]edit{maintained("a"), maintained("b"), maintained("c")}, red, yellow, ""},
		"a dead primary":     {[]edit{maintained("a"), dead("a")}, red, yellow, "the end of its permit proves nothing"},
		"a stopped target":   {[]edit{maintained("b"), stopped, dead("a")}, red, yellow, "it is unknown how far it is behind"},
		"started by hand":    {[]edit{maintained("b"), fails("b", fence.CheckForeign)}, red, yellow, ""},
		"it can't start":     {[]edit{requested("b"), stopped}, red, red, ""},
		"nobody starts etcd": {[]edit{withEtcd, maintained("b"), stopped}, red, red, ""},
		"the only survivor":  {[]edit{maintained("b"), stopped, dead("a"), dead("c")}, red, red, "--without-standby"},
	} {
		e := evidence(c.edits...)
		planned, disaster := precheck(e, v1alpha1.SwitchoverPlanned, "b"), precheck(e, v1alpha1.SwitchoverDisaster, "b")
		if planned.Light != c.planned || disaster.Light != c.disaster || !strings.Contains(fmt.Sprint(disaster.Checks), c.says) {
			t.Errorf("%s: got %s and %+v, want %s, and %s with %q", name, notGreen(t, planned.Checks), disaster, c.planned, c.disaster, c.says)
		}
	}
}
