package drill

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample/record"
)

// fieldManager identifies the drill in the API.
const fieldManager = "pentad-drill"

const (
	// writers is the number of objects that are written all the time. Each has its own writer, so that one that waits for a dead
	// server does not delay the others.
	writers = 3
	// writeTimeout limits a write, including the client's retries.
	writeTimeout = 500 * time.Millisecond
	// writeRoundTrips extends that limit over distance: to the leader and to a majority, for a read and for the write.
	writeRoundTrips = 4
	// quickPause is the pause between the writes of one writer while the drill waits for a new leader. See also writePauseFor.
	quickPause = 20 * time.Millisecond
)

// writerName returns the name of a writer's object. It is a policy for a service that does not exist.
func writerName(i int) string { return fmt.Sprintf("drill-writer-%d", i) }

// writer writes one object again and again with different specs, and records each result.
type writer struct {
	name     string
	client   *client.Client
	recorder *recorder
	pause    time.Duration
	quick    *atomic.Bool
}

// newWriter returns a writer. Each one prefers another server.
func (d *Drill) newWriter(i int) (*writer, error) {
	addresses := d.site.API()
	first := i % len(addresses)
	timeout := writeTimeout + writeRoundTrips*d.cfg.Distance.Longest()
	c, err := d.site.Client(timeout, append(addresses[first:len(addresses):len(addresses)], addresses[:first]...)...)
	return &writer{name: writerName(i), client: c, recorder: d.recorder, pause: d.writePause, quick: &d.quickWrites}, err
}

// run writes until ctx ends.
func (w *writer) run(ctx context.Context) error {
	defer w.client.Close()
	for n := 1; ; n++ {
		w.write(ctx, n)
		pause := w.pause
		if w.quick.Load() {
			pause = quickPause
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
	}
}

// write makes one attempt. It continues after the end of the drill, because its result would otherwise be unknown.
func (w *writer) write(ctx context.Context, n int) {
	out := oracle.Write{Name: w.name, Begin: record.Now()}
	policy, err := w.client.ServicePolicies().Apply(context.WithoutCancel(ctx), writerPolicy(w.name, n), applyOptions())
	out.End = record.Now()
	if err != nil {
		out.Error = err.Error()
	} else {
		out.Acknowledged, out.Generation = true, policy.Generation
	}
	w.recorder.wrote(out)
}

// writerPolicy returns a policy whose spec differs from the previous one.
func writerPolicy(name string, n int) *v1alpha1.ServicePolicy {
	return &v1alpha1.ServicePolicy{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: v1alpha1.ServicePolicySpec{
			Service:  name,
			Timeouts: &v1alpha1.Timeouts{Request: &metav1.Duration{Duration: time.Second + time.Duration(n)*time.Millisecond}},
		},
	}
}

func applyOptions() metav1.ApplyOptions {
	return metav1.ApplyOptions{FieldManager: fieldManager, Force: true}
}

// finals returns the writers' objects as each server shows them.
func (d *Drill) finals(ctx context.Context) (map[string]map[string]oracle.Object, error) {
	finals := map[string]map[string]oracle.Object{}
	for i, address := range d.site.API() {
		c, err := d.site.Client(statusTimeout, address)
		if err != nil {
			return nil, err
		}
		list, err := c.ServicePolicies().List(ctx, metav1.ListOptions{})
		c.Close()
		if err != nil {
			return nil, fmt.Errorf("server %s: %w", address, err)
		}
		objects := map[string]oracle.Object{}
		for _, p := range list.Items {
			objects[p.Name] = oracle.Object{Generation: p.Generation}
		}
		finals[d.site.Estate().Places()[i].Center] = objects
	}
	return finals, nil
}
