package drill

import (
	"context"
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/dev/drill/evidence"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample/record"
)

// owners reads from the API, before the estate is stopped, which member of each store takes writes, and which Unitization the store
// belongs to.
func (d *Drill) owners(ctx context.Context) error {
	d.primaries, d.unitizationOf = map[string]string{}, map[string]string{}
	return d.persist(ctx, electionIn, func(ctx context.Context) error {
		stores, err := d.client.Stores().List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		for _, s := range stores.Items {
			d.primaries[s.Name] = s.Status.Primary
		}
		unitizations, err := d.client.Unitizations().List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		for _, u := range unitizations.Items {
			for _, unit := range u.Spec.Units {
				if unit.Store != "" {
					d.unitizationOf[unit.Store] = u.Name
				}
			}
		}
		return nil
	})
}

// unitHistory combines the records of clients, guards and stores, after all of them have stopped.
func (d *Drill) unitHistory(requests []record.Request) (*oracle.UnitHistory, error) {
	u := d.recorder.units()
	u.Primaries = d.primaries
	evidence.AddOrders(u, requests)
	return u, errors.Join(evidence.AddGuards(u, d.site.Records()), d.readStores(u), d.readShop(u))
}

// readStores reads the logs and events of every member of every store.
func (d *Drill) readStores(u *oracle.UnitHistory) error {
	for _, p := range d.fullPlaces() {
		sample, err := d.site.Sample(p.Center)
		if err != nil {
			return err
		}
		for _, l := range sample.Ledgers {
			if err := evidence.AddMember(u, d.unitizationOf[l.Store], p.Center, l); err != nil {
				return err
			}
		}
	}
	return nil
}
