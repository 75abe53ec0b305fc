package nacos

import (
	"context"
	"net"
	"strconv"
	"time"

	"pentad.dev/pentad/agents/registry"
)

// view holds the result of the last read of a service. Nacos identifies an instance only by its address, so a write could replace another
// program's instance. The sink checks the view first (rule 19).
type view struct {
	at      time.Time
	holders map[string]holder
}

// holder is the owner of an address. Both flags are false if the address is free.
type holder struct {
	own, other bool
	// shape is that of the sink's own entry.
	shape shape
	// at is the time of the read.
	at time.Time
}

// look returns the owner of an entry's address. The answer may be as old as maxAge.
func (c *client) look(ctx context.Context, entry registry.Entry, maxAge time.Duration) (holder, error) {
	if c.faults.overwriteOthers.Active() {
		return holder{}, nil
	}
	c.mu.Lock()
	v := c.views[entry.Service]
	c.mu.Unlock()
	if now := time.Now(); now.Sub(v.at) >= c.conn.Pace.Of(maxAge) {
		instances, err := c.Read(ctx, entry.Service)
		if err != nil {
			return holder{}, err
		}
		v = view{at: now, holders: holdersOf(instances, c.conn.Self)}
		c.attempts.saw(entry.Service, v.holders)
		c.remember(entry.Service, v)
	}
	found := v.holders[addressOf(entry.Instance)]
	found.at = v.at
	return found, nil
}

// holdersOf returns the owner of each address. If an address is listed twice, the sink's own entry counts. The other instance then belongs
// to a gRPC connection, and writes by HTTP don't touch it.
func holdersOf(instances []registry.Instance, self string) map[string]holder {
	holders := map[string]holder{}
	for _, instance := range instances {
		if address := addressOf(instance); instance.Origin.WrittenBy(self) {
			holders[address] = holder{own: true, shape: shapeOf(instance)}
		} else if !holders[address].own {
			holders[address] = holder{other: true}
		}
	}
	return holders
}

func addressOf(i registry.Instance) string { return net.JoinHostPort(i.Host, strconv.Itoa(i.Port)) }

// remember keeps a view. It drops all views once a minute, so that the views of deleted services don't stay.
func (c *client) remember(service string, v view) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.viewsSince) > time.Minute {
		c.views, c.viewsSince = map[string]view{}, time.Now()
	}
	c.views[service] = v
}
