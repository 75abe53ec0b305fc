package removal_test

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/controllers/controllertest"
)

func TestObjectsGoAfterTenMinutesAndNoClusterIsForgotten(t *testing.T) {
	run(t, func(e *estate) {
		e.Must(e.delete(v1alpha1.KindApplication, "orders"))
		e.after(599*time.Second, 1)
		e.after(5*time.Second, 1, "a", "b")
		e.obey("a")
		e.restart()
		e.after(time.Hour, 1, "b")
		e.Must(e.delete(v1alpha1.KindCluster, "b"))
		e.after(5*time.Second, 0)
	})
}

func TestAReleaseInUseGoesOnlyWithItsApplication(t *testing.T) {
	run(t, func(e *estate) {
		e.restart()
		if r, ok := v1alpha1.Get[*v1alpha1.Release](e.View().Lookup(), "orders-1"); !ok || r.Status.Verdict != v1alpha1.ReleaseGood {
			e.Fatalf("got %+v, want a Good release", r)
		}
		if err := e.delete(v1alpha1.KindRelease, "orders-1"); err == nil || !strings.Contains(err.Error(), "runs this release") {
			e.Errorf("got %v, want a refusal", err)
		}
		e.Must(e.delete(v1alpha1.KindApplication, "orders"))
		if got := e.View().ApplicationBytes(); got != 0 {
			e.Errorf("%d bytes are left", got)
		}
	})
}

func TestARestoreStopsAConfirmedRemoval(t *testing.T) {
	run(t, func(e *estate) {
		e.Must(e.delete(v1alpha1.KindApplication, "orders"))
		e.confirm()
		e.after(0, 1, "a", "b")
		e.restart()
		e.Must(e.Reincarnate(time.Now(), controllertest.Server(), time.Second))
		e.after(time.Hour, 1)
		if got := e.removals()[0].Status.Message; !strings.Contains(got, "restored from a backup") {
			e.Errorf("got message %q", got)
		}
		e.confirm()
		e.after(0, 1, "a", "b")
		e.obey("a", "b")
		e.after(0, 0)
	})
}

func TestANewApplicationKeepsTheClustersThatItSelects(t *testing.T) {
	run(t, func(e *estate) {
		e.Must(e.delete(v1alpha1.KindApplication, "orders"))
		e.after(time.Hour, 1, "a", "b")
		e.declare(&v1alpha1.ClusterSelector{Names: []string{"a"}})
		e.after(5*time.Second, 1, "b")
		e.obey("a", "b")
		e.after(0, 0)
	})
}

func TestANewApplicationWithoutAPlacementKeepsEverything(t *testing.T) {
	run(t, func(e *estate) {
		e.Must(e.delete(v1alpha1.KindApplication, "orders"))
		e.declare(nil)
		e.after(time.Hour, 1)
	})
}

func TestASecondDeletionHasItsOwnTenMinutes(t *testing.T) {
	run(t, func(e *estate) {
		e.Must(e.delete(v1alpha1.KindApplication, "orders"))
		e.declare(&v1alpha1.ClusterSelector{})
		e.after(time.Hour, 1)
		e.Must(e.delete(v1alpha1.KindApplication, "orders"))
		e.after(9*time.Minute, 2)
		e.after(2*time.Minute, 2, "a", "a", "b", "b")
	})
}
