//go:build e2e

package versions

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/sample/ledger"
	"pentad.dev/pentad/dev/sample/record"
)

// calls are what the load generators record: calls as users see them, after the SDK's retries.
type calls struct {
	e       *estate
	records *record.Follower
	// written are the acknowledged writes.
	written map[string]bool
}

func follow(e *estate) *calls {
	c := &calls{e: e, records: record.Follow(e.site.Records()), written: map[string]bool{}}
	e.Cleanup(func() { _ = c.records.Close() })
	return c
}

// read visits the calls that were recorded since the last time.
func (c *calls) read(visit func(record.Request)) {
	c.e.Helper()
	readers, err := c.records.Readers()
	c.e.must(err)
	for _, r := range readers {
		requests, _, err := r.Next()
		c.e.must(err)
		for _, call := range requests {
			if call.OK() && call.WriteID != "" {
				c.written[call.WriteID] = true
			}
			visit(call)
		}
	}
}

// goOn waits until the client of each center has a new write acknowledged.
func (c *calls) goOn() {
	c.e.Helper()
	from, clients := record.Now(), map[string]bool{}
	c.e.until("all clients write", func(context.Context) error {
		c.read(func(call record.Request) {
			if call.OK() && call.WriteID != "" && call.Start > from {
				clients[call.Client] = true
			}
		})
		if len(clients) < len(c.e.centers()) {
			return fmt.Errorf("only these have written: %v", clients)
		}
		return nil
	})
}

// allGood fails the test if a call has failed since the last read. It returns the number of calls.
func (c *calls) allGood(during string) (ended int) {
	c.e.Helper()
	slowest, excused := time.Duration(0), 0
	c.read(func(call record.Request) {
		ended++
		slowest = max(slowest, call.End.Sub(call.Start))
		switch {
		case call.OK():
		case c.e.machine.lost(call.Start, call.End) > excuses:
			excused++
		default:
			c.e.Errorf("while %s: a call from %s to %s failed at %d after %s: %s %s %s", during, call.Client, call.Service,
				call.Start, call.End.Sub(call.Start), call.Code, call.Reason, call.Error)
		}
	})
	c.e.Logf("%d calls, the slowest took %s; %d failed while the machine stood still", ended, slowest.Round(time.Millisecond), excused)
	return ended
}

// eachWriteIsStoredOnce compares the acknowledged writes with what the stores' primaries hold, when nothing runs any more.
func (c *calls) eachWriteIsStoredOnce(primaries map[string]string) {
	c.e.Helper()
	stored := map[string]int{}
	for store, center := range primaries {
		entries, err := ledger.ReadLog(c.e.site.Ledger(store, center))
		c.e.must(err)
		for _, entry := range entries {
			stored[entry.ID]++
		}
	}
	for id := range c.written {
		if stored[id] != 1 {
			c.e.Errorf("write %s was acknowledged, and is stored %d times", id, stored[id])
		}
	}
	if len(c.written) == 0 {
		c.e.Error("no write was acknowledged")
	}
	c.e.Logf("%d acknowledged writes are each stored once", len(c.written))
}

// primaries are the members of stores that take writes.
func (e *estate) primaries() map[string]string {
	e.Helper()
	primaries := map[string]string{}
	e.until("list the stores", func(ctx context.Context) error {
		stores, err := e.client().Stores().List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		for _, s := range stores.Items {
			primaries[s.Name] = s.Status.Primary
		}
		if len(primaries) != len(e.site.Estate().Stores) {
			return fmt.Errorf("got %v", primaries)
		}
		return nil
	})
	return primaries
}

// stopWorkloads stops all but the servers, clients first, and returns the primaries of the stores.
func (e *estate) stopWorkloads() map[string]string {
	e.Helper()
	primaries := e.primaries()
	for _, role := range []dev.Role{dev.RoleLoad, dev.RoleSample, dev.RoleAgent, dev.RoleRelay} {
		e.site.Supervisor().Stop(e.site.Supervisor().Names(role)...)
	}
	return primaries
}
