package outage

import (
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestACertainOutageContinuesOnlyARecentDoubt(t *testing.T) {
	for doubted, want := range map[time.Duration]time.Duration{10 * time.Second: 10 * time.Second, time.Hour: 0} {
		e, w := newEstate(), Watcher{}
		e.facts.Drivers["db"] = "the webhook doesn't answer"
		w.Look(e.facts)

		e.facts.Now = start.Add(doubted)
		e.db.Status.State = v1alpha1.StoreClosed

		found := w.Look(e.facts).List
		if len(found) == 0 {
			t.Fatal("got no outage")
		}
		for _, o := range found {
			if got := e.facts.Now.Sub(o.Since); o.Unknown || got != want {
				t.Errorf("after a doubt of %s: %+v has lasted %s, want %s", doubted, o, got, want)
			}
		}
	}
}
