package ledger

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/stream"
)

// Config is the configuration of a Member.
type Config struct {
	// Store is the name of the Store, and Member the name of this member, which is its center.
	Store, Member string
	// Listener serves applications and the other members by gRPC, WebhookListener the agent's orders by HTTP. The member owns both
	// once New has returned without an error.
	Listener, WebhookListener net.Listener
	// Dir is the member's own directory.
	Dir string
	// Peers are the other members.
	Peers []Peer
	// Agents grant the permit, in order of preference. They are the agents of this member's center.
	Agents []stream.Peer
	// TLS is for the gRPC listener; nil: plain text.
	TLS *tls.Config
	// Dial opens connections to members and agents; nil: TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Clock measures how long permits are valid; nil: permit.SystemClock.
	Clock permit.Clock
	// Now returns the time for entries and events; nil: record.Now.
	Now func() record.Time
	// Asynchronous plants a fault for drills: the member acknowledges a write as soon as the primary alone has it on disk, like a
	// store that replicates asynchronously but is declared as synchronous.
	Asynchronous bool
	// NoSync leaves entries and tokens in the kernel's cache. They then survive the death of the process, but not of the machine.
	NoSync bool
	// Log may be nil.
	Log *slog.Logger

	// gate replaces the permit in tests.
	gate   func() (token uint64, named bool)
	broken breakage
}

// Peer is another member.
type Peer struct {
	Member string
	// Address is host:port of its Listener.
	Address string
	// TLS nil means plain text.
	TLS *tls.Config
}

// Validate reports every wrong field.
func (c Config) Validate() error {
	var errs []error
	for _, required := range []struct {
		field   string
		missing bool
	}{
		{"store", c.Store == ""}, {"member", c.Member == ""}, {"dir", c.Dir == ""}, {"listener", c.Listener == nil},
		{"webhookListener", c.WebhookListener == nil}, {"agents", len(c.Agents) == 0 && c.gate == nil},
	} {
		if required.missing {
			errs = append(errs, fmt.Errorf("ledger: %s: must not be empty", required.field))
		}
	}
	seen := map[string]bool{c.Member: true}
	for i, p := range c.Peers {
		if p.Member == "" || p.Address == "" {
			errs = append(errs, fmt.Errorf("ledger: peers[%d]: member %q, address %q: both are required",
				i, p.Member, p.Address))
		}
		if seen[p.Member] {
			errs = append(errs, fmt.Errorf("ledger: peers[%d].member: %q occurs twice", i, p.Member))
		}
		seen[p.Member] = true
	}
	return errors.Join(errs...)
}
