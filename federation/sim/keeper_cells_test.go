package sim

import (
	"context"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
)

// cellCenters are the centers of the unit with isolation Keep. The first one is active at the start.
var cellCenters = []string{"hz-a", "sh-a"}

func keptUsers() *v1alpha1.Unitization {
	return &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: v1alpha1.UnitizationSpec{
		Shards:    1,
		Isolation: v1alpha1.IsolationKeep,
		Guard:     true,
		Permit:    v1alpha1.PermitTerms{Duration: &metav1.Duration{Duration: permitT}},
		Services:  []v1alpha1.ServiceBinding{{Name: "orders", Type: v1alpha1.UnitGlobal}},
		Units: []v1alpha1.Unit{{
			Name: "all", Type: v1alpha1.UnitGlobal, Store: "db",
			Cells: []v1alpha1.Cell{{Center: cellCenters[0]}, {Center: cellCenters[1], Standby: true}},
		}},
	}}
}

// newCell adds a relay, and a workload that asks its guard to admit a write at each beat. It returns the relay.
func (k *keepers) newCell(center string) feed.Peer {
	k.newRelay(center)

	k.addProgram("work."+center, regions[center], func(p *endpoint, _ string) (func(context.Context) error, error) {
		g, err := k.newGuard("all", center, p)

		return func(ctx context.Context) error {
			var asking sync.WaitGroup
			defer asking.Wait()

			asking.Go(func() {
				await(ctx, beatEvery, func() bool {
					if d := g.Check("/sample/Write", []string{"0"}); d.Reason == "" {
						d.Release()
						k.locked(func() { k.admitted = time.Now() })
					}
					return false
				})
			})
			return g.Run(ctx)
		}, err
	})
	return k.relayPeer(center)
}
