package eureka

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/cespare/xxhash/v2"
	"k8s.io/apimachinery/pkg/util/wait"

	"pentad.dev/pentad/agents/registry"
)

const (
	// readAllEvery finds the changes that the hash can't show, such as one instance in place of another (rule 15).
	readAllEvery = 5 * time.Minute
	// readAllAtMost spares the server while its deltas don't match, or are turned off.
	readAllAtMost = 10 * time.Second
	// patience is how often in a row a watch discards a list that disagrees with the delta. One of the two may be from an older cache.
	patience = 2
)

// Watch polls one server.
func (c *client) Watch(ctx context.Context, out registry.Observer) error {
	return c.servers.Watch(ctx, func(address string, started func()) error {
		w := &watch{client: c, address: address, out: out}
		if err := w.readAll(ctx); err != nil {
			return err
		}
		started()
		for {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-time.After(wait.Jitter(c.conn.Pace.Of(time.Duration(c.settings.PollSeconds)*time.Second), 0.1)):
			}
			if err := w.poll(ctx); err != nil {
				return err
			}
		}
	})
}

// watch is the state of one call of Watch.
type watch struct {
	*client
	address string
	out     registry.Observer

	table *table
	clock leaseClock
	// noDeltas is true if the server refuses deltas, or gives them no hash.
	noDeltas bool
	// applied is a checksum of the last delta that matched. The server repeats an answer until something changes.
	applied uint64
	// readAt is the time of the last request for all instances, and replacedAt is the last time when its answer was used.
	readAt, replacedAt time.Time
	discarded          int
}

func (w *watch) poll(ctx context.Context) error {
	due := time.Since(w.replacedAt) >= w.conn.Pace.Of(readAllEvery) && !w.faults.neverReadAll.Active()
	if !w.noDeltas {
		matched, err := w.readDelta(ctx)
		if err != nil || matched && !due {
			return err
		}
	}
	if time.Since(w.readAt) < w.conn.Pace.Of(readAllAtMost) {
		return nil
	}
	return w.readAll(ctx)
}

// readDelta reports the changes in the delta, if they lead to its hash.
func (w *watch) readDelta(ctx context.Context) (matched bool, err error) {
	body, err := w.do(ctx, http.MethodGet, w.address, pathDelta, nil)
	switch {
	case hasStatus(err, http.StatusForbidden):
		return false, nil
	case err != nil:
		return false, err
	}
	sum := xxhash.Sum64(body)
	if sum == w.applied {
		return true, nil
	}
	delta, err := decodeListing(body, w.settings.SecurePort)
	if err != nil {
		return false, err
	}
	changed, hash := w.table.changes(delta.records)
	if hash != delta.hash && !w.faults.ignoreHash.Active() {
		return false, nil
	}
	gone := w.table.left(changed)
	w.table.apply(changed)
	w.vips.note(changed, false)
	w.applied = sum
	// Additions come first, so that a service is not empty while its instances are replaced.
	for _, r := range changed {
		if !r.deleted {
			for name, instance := range r.services() {
				w.out.Put(name, instance)
			}
		}
	}
	for _, e := range gone {
		w.out.Delete(e.Service, e.ID)
	}
	return true, nil
}

// readAll reports all instances. It fails if the server seems to have lost instances, so that the reader waits for them (rule 11).
func (w *watch) readAll(ctx context.Context) error {
	all, delta, err := w.both(ctx, w.address)
	if err != nil {
		return err
	}
	w.readAt, w.noDeltas = time.Now(), !delta.hashed
	records, agree := merge(all, delta)
	next := newTable(records)
	if w.table != nil {
		if !agree && !w.noDeltas && w.discarded < patience {
			w.discarded++
			return nil
		}
		// Without deltas, every removal looks like a loss. Then only a large one counts.
		n := w.table.vanished(next, delta.records)
		if n > 0 && (!w.noDeltas || 3*n >= len(w.table.marks)) && !w.faults.trustEmpty.Active() {
			return fmt.Errorf("%d of %d instances are gone from %s, and no delta has deleted them: the server may have restarted",
				n, len(w.table.marks), w.address)
		}
	}
	w.table, w.replacedAt, w.applied, w.discarded = next, w.readAt, 0, 0
	services := map[string][]registry.Instance{}
	for _, r := range records {
		for name, instance := range r.services() {
			services[name] = append(services[name], instance)
		}
	}
	w.out.Whole(services, true)
	return w.checkLeases(ctx, records)
}

// both returns all instances, and then the delta. If the server has deltas turned off, the delta is empty and has no hash.
func (c *client) both(ctx context.Context, address string) (all, delta listing, err error) {
	if all, err = c.list(ctx, address, pathAll); err != nil {
		return all, delta, err
	}
	if delta, err = c.list(ctx, address, pathDelta); hasStatus(err, http.StatusForbidden) {
		err = nil
	}
	return all, delta, err
}
