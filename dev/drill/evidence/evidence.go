// Package evidence collects what the oracle judges about units: the records of the sample's clients, guards and stores, and the ownership
// maps of the API.
package evidence

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/dev/sample/ledger"
	"pentad.dev/pentad/dev/sample/record"
)

// retryAfter is the pause after a failed request to the API.
const retryAfter = 50 * time.Millisecond

// AddOrders adds the requests that are writes.
func AddOrders(u *oracle.UnitHistory, requests []record.Request) {
	for _, r := range requests {
		if r.WriteID == "" {
			continue
		}
		u.Orders = append(u.Orders, oracle.Order{
			Client: r.Client, ID: r.WriteID, Unitization: r.Unitization, Shard: r.Shard, Start: r.Start, End: r.End,
			Acknowledged: r.OK(), Unknown: r.Unknown(), Reason: r.Reason, Refused: r.Refused, Readdressed: r.Readdressed,
		})
	}
}

// AddGuards adds the guards' journals in a directory.
func AddGuards(u *oracle.UnitHistory, dir string) error {
	journals, err := record.ReadJournals(dir)
	if err != nil {
		return err
	}

	for _, entries := range journals {
		for _, e := range entries {
			switch e.What {
			case record.Admitted:
				u.Admitted = append(u.Admitted, oracle.Admission{
					At: e.At, Guard: e.Guard, Cell: e.Cell, Unitization: e.Unitization, Shard: e.Shard, Since: e.Since, ID: e.WriteID,
				})
			case record.Door:
				u.Doors = append(u.Doors, oracle.Door{
					At: e.At, Guard: e.Guard, Cell: e.Cell, Unitization: e.Unitization, From: e.From, To: e.To, Since: e.Since,
					Open: e.Open,
				})
			}
		}
	}
	return nil
}

// AddMember adds the log and the events of a store's member, which must have stopped.
func AddMember(u *oracle.UnitHistory, unitization, member string, l sample.Ledger) error {
	entries, err := ledger.ReadLog(l.Dir)
	if err != nil {
		return fmt.Errorf("store %s, member %s: %w", l.Store, member, err)
	}

	// The other members have most entries too.
	type place struct{ token, index uint64 }
	taken := map[place]bool{}
	for _, e := range u.Stored {
		if e.Store == l.Store {
			taken[place{e.Token, e.Index}] = true
		}
	}

	log := oracle.StoreLog{Store: l.Store, Member: member}
	for _, e := range entries {
		if e.ID == "" {
			continue
		}
		stored := oracle.Stored{
			At: e.AcceptedAt, Store: l.Store, By: e.AcceptedBy, Token: e.Token, Index: e.Index,
			Unitization: unitization, Shard: e.Shard, ID: e.ID,
		}
		log.Entries = append(log.Entries, stored)
		if !taken[place{e.Token, e.Index}] {
			u.Stored = append(u.Stored, stored)
		}
	}
	u.Logs = append(u.Logs, log)

	return addDoors(u, member, l)
}

// addDoors adds from when to when a member took writes.
func addDoors(u *oracle.UnitHistory, member string, l sample.Ledger) error {
	events, err := ledger.ReadEvents(l.Dir)
	for _, e := range events {
		if e.What == ledger.Opened || e.What == ledger.Closed {
			u.Doors = append(u.Doors, oracle.Door{
				At: e.At, Store: l.Store, Member: member, Since: e.Token, Open: e.What == ledger.Opened,
			})
		}
	}
	return err
}

// WatchMaps calls add with each new version of the ownership maps, until ctx ends.
func WatchMaps(ctx context.Context, c *client.Client, add func(oracle.OwnershipMap)) {
	epochs := map[string]uint64{}
	note := func(u *v1alpha1.Unitization) {
		if m := mapOf(u); m.Epoch > epochs[u.Name] {
			epochs[u.Name] = m.Epoch
			add(m)
		}
	}

	for ctx.Err() == nil {
		if err := follow(ctx, c, note); err != nil {
			select {
			case <-ctx.Done():
			case <-time.After(retryAfter):
			}
		}
	}
}

// follow lists the Unitizations, and reports their changes until the watch ends.
func follow(ctx context.Context, c *client.Client, note func(*v1alpha1.Unitization)) error {
	list, err := c.Unitizations().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for i := range list.Items {
		note(&list.Items[i])
	}

	watch, err := c.Unitizations().Watch(ctx, metav1.ListOptions{ResourceVersion: list.ResourceVersion})
	if err != nil {
		return err
	}
	defer watch.Stop()

	for event := range watch.ResultChan() {
		if u, ok := event.Object.(*v1alpha1.Unitization); ok {
			note(u)
		}
	}
	return nil
}

func mapOf(u *v1alpha1.Unitization) oracle.OwnershipMap {
	m := oracle.OwnershipMap{At: record.Now(), Unitization: u.Name, Epoch: number(u.Status.Epoch)}
	for _, r := range u.Status.Ranges {
		m.Ranges = append(m.Ranges, oracle.OwnedRange{
			From: int(r.From), To: int(r.To), Cells: slices.Clone(r.Cells), Frozen: r.State == v1alpha1.RangeFrozen,
			Since: number(r.Since),
		})
	}
	return m
}

func number(decimal string) uint64 {
	n, _ := strconv.ParseUint(decimal, 10, 64) // empty: not set yet
	return n
}
