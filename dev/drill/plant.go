package drill

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/internal/foundation/system"
)

// The planted faults are real faults that the drill does not record, to show that its verdict finds them.

// stumble pauses one relay after another for a moment, until over returns true.
func (d *Drill) stumble(ctx context.Context, over func() bool) error {
	for !over() {
		for _, name := range d.site.Supervisor().Names(dev.RoleRelay) {
			d.site.Supervisor().Signal(name, system.SIGSTOP)
			err := pause(ctx, 400*time.Millisecond)
			d.site.Supervisor().Signal(name, system.SIGCONT)
			if err == nil {
				err = pause(ctx, 400*time.Millisecond)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// starve empties the registry files of a service for some seconds, without recording it.
func (d *Drill) starve(ctx context.Context) error {
	service := d.plainServices()[0]
	for _, put := range []bool{false, true} {
		for _, place := range d.fullPlaces() {
			instances, err := d.site.Instances(place.Center)
			if err != nil {
				return err
			}
			for _, in := range instances {
				switch {
				case in.Service != service:
				case put:
					_, err = d.site.Registry(place.Center).Put(in, dev.Ready)
				default:
					_, err = d.site.Registry(place.Center).Remove(in)
				}
				if err != nil {
					return err
				}
			}
		}
		if err := pause(ctx, 2*d.cfg.Bounds.Starved); err != nil {
			return err
		}
	}
	return nil
}

// plantSlowElection pauses servers, so that there is no majority after the leader's death, and resumes them later.
func (d *Drill) plantSlowElection(leader string) (undo func()) {
	if d.cfg.Plant != PlantWrite {
		return func() {}
	}
	var paused []string
	servers := d.running(dev.RoleServer)
	for _, name := range servers {
		if name != leader && len(servers)-1-len(paused) > len(d.site.Estate().Places())/2 {
			d.site.Supervisor().Signal(name, system.SIGSTOP)
			paused = append(paused, name)
		}
	}
	later := time.AfterFunc(d.cfg.Bounds.Write+time.Second, func() {
		for _, name := range paused {
			d.site.Supervisor().Signal(name, system.SIGCONT)
		}
	})
	return func() { later.Stop(); later.Reset(0) }
}

// plantBeforeComparison causes the faults that the final comparison must find.
func (d *Drill) plantBeforeComparison(ctx context.Context) error {
	switch d.cfg.Plant {
	case PlantLost:
		return d.client.ServicePolicies().Delete(ctx, writerName(0), metav1.DeleteOptions{})
	case PlantUnequal:
		relays := d.site.Supervisor().Names(dev.RoleRelay)
		d.site.Supervisor().Signal(relays[len(relays)-1], system.SIGSTOP)
		return d.toggle(ctx, d.fullPlaces()[:1], times(1))
	}
	return nil
}
