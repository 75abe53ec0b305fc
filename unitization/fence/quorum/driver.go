package quorum

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"pentad.dev/pentad/process/planted"
	"pentad.dev/pentad/unitization/fence"
)

const (
	// openingWithin limits the wait for the primary's keeper. The step then reports what it waits for, and the keeper repeats it.
	openingWithin = 10 * time.Second
	// pollEvery is the time between two reads of the key during that wait.
	pollEvery = 25 * time.Millisecond
)

// Driver is the fence.Database for one member of an etcd cluster.
type Driver struct {
	cfg                Config
	store, member, key string
	etcd               *client
	log                *slog.Logger
	broken             breakage
}

// breakage is a set of rules that a test breaks on purpose.
type breakage struct {
	// ignoresToken carries out an order although the key has a higher token.
	ignoresToken planted.Fault
	// writesBlindly writes the key without comparing its revision.
	writesBlindly planted.Fault
	// readsLocally answers from the member's own copy, without a quorum.
	readsLocally planted.Fault
	// keepsRole revokes the permission of the writers' role, but doesn't delete the role.
	keepsRole planted.Fault
}

var _ fence.Database = (*Driver)(nil)

// New returns a driver. It doesn't connect yet, so etcd may start later.
func New(cfg Config, site fence.Site) (*Driver, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	etcd, err := dial(cfg.Endpoint, cfg.Login)
	if err != nil {
		return nil, err
	}
	return &Driver{
		cfg: cfg, store: site.Store, member: site.Member, key: cmp.Or(cfg.Key, keyFolder+site.Store), etcd: etcd, log: cmp.Or(site.Log, slog.Default()),
	}, nil
}

// Close implements fence.Database.
func (d *Driver) Close() { d.etcd.close() }

// Prepare lets the keeper open every member, because each has all data. The key refuses a second member under the same token.
func (d *Driver) Prepare(context.Context) (fence.Launch, error) {
	return fence.Launch{WasPrimary: true}, nil
}

// Status reports the member as open only if the key names it. A member without a quorum returns an error.
func (d *Driver) Status(ctx context.Context) (bool, fence.Position, error) {
	e, err := d.read(ctx)
	if err != nil {
		return false, fence.Position{}, err
	}
	return e.Member == d.member && (e.State == closing || e.State == open && !d.lacksRole(e.record)), e.position(), nil
}

// lacksRole reports whether the store was opened before writers were configured.
func (d *Driver) lacksRole(r record) bool { return d.cfg.Writers != nil && r.Role == "" }

// Fence closes the store at all members.
func (d *Driver) Fence(ctx context.Context, step fence.Step) error {
	_, err := d.fence(ctx, step)
	return err
}

func (d *Driver) fence(ctx context.Context, step fence.Step) (entry, error) {
	e, err := d.shut(ctx, step)
	if err == nil && e.State != closed {
		return e, fmt.Errorf("%w: a later order with the token %d has opened the store", fence.ErrLowerToken, e.Token)
	}
	return e, err
}

// CatchUp has nothing to copy: a member answers a linearizable read only after it has applied all earlier writes.
func (d *Driver) CatchUp(ctx context.Context, step fence.Step) error {
	e, err := d.fence(ctx, step)
	if err == nil && e.position().Compare(step.Order.Position) < 0 {
		return fmt.Errorf("the fence is at %s here, but another member reported %s: check that all keepers use one etcd cluster and one key",
			e.position(), step.Order.Position)
	}
	return err
}

// Promote stores the token, and tries to make the member the leader. The store works with any leader, so a failed move is only logged.
func (d *Driver) Promote(ctx context.Context, step fence.Step) error {
	e, err := d.shut(ctx, step)
	if err != nil {
		return err
	}
	if e.State != closed {
		return d.checkNamed(e, d.member)
	}
	step.Doing("move the leader", "")
	if err := d.moveLeader(ctx); err != nil {
		d.log.Warn("etcd's leader stays at another member, so writes take longer", "error", err)
	}
	return ctx.Err()
}

// Open names this member in the key, and lets the writers write.
func (d *Driver) Open(ctx context.Context, step fence.Step) error {
	token, role := step.Order.Token, ""
	for {
		e, err := d.shut(ctx, step)
		if err == nil && e.State != closed {
			err = d.checkNamed(e, d.member)
		}
		if err != nil {
			return err
		}
		next := record{Token: token, State: open, Member: d.member, Epoch: token}
		switch {
		case d.lacksRole(e.record):
			// The role must exist before the key names it. Then every later fence finds and deletes it.
			if role == "" {
				if role, err = d.addRole(ctx, token); err != nil {
					return err
				}
			}
			next.State, next.Role = opening, role
		case e.State == opening:
			step.Doing("grant", "")
			if err := d.grant(ctx, e.Role); err != nil {
				return err
			}
			next.Role = e.Role
		case e.State == open:
			return nil
		}
		step.Doing("open", "")
		if err := d.replace(ctx, e, next); err != nil {
			return err
		}
	}
}

// Follow closes the store if an earlier order has opened it for this member. etcd does all copying itself, and discards nothing.
//
// Only the target's keeper writes the target's name into the key. So when this member reads that name, both members share one log, and the
// target lacks nothing. A member that was split off, for example by --force-new-cluster, never reads it.
func (d *Driver) Follow(ctx context.Context, step fence.Step) error {
	order := step.Order
	e, err := d.readFor(ctx, order.Token)
	if err == nil && e.Member == d.member {
		e, err = d.shut(ctx, step)
	}
	if err == nil && order.Action != fence.Promote && order.Token > 0 {
		e, err = d.awaitOpening(ctx, step)
	}
	if err != nil || !e.openedUnder(order.Token) {
		return err
	}
	if err := d.checkNamed(e, order.Member); err != nil {
		return err
	}
	return step.Lost(fence.Loss{})
}

// awaitOpening returns the key when a keeper has begun to open the store under the step's token.
func (d *Driver) awaitOpening(ctx context.Context, step fence.Step) (entry, error) {
	for deadline := time.Now().Add(openingWithin); ; {
		e, err := d.readFor(ctx, step.Order.Token)
		if err != nil || e.openedUnder(step.Order.Token) {
			return e, err
		}
		if time.Now().After(deadline) {
			return e, fmt.Errorf("%s has not opened the key %q in this member's cluster: check its keeper, and that all keepers use one etcd cluster and one key",
				step.Order.Member, d.key)
		}
		step.Doing("wait for the primary", "")
		select {
		case <-ctx.Done():
			return e, context.Cause(ctx)
		case <-time.After(pollEvery):
		}
	}
}

// Pause returns false, because etcd's log has no times.
func (d *Driver) Pause(context.Context, uint64) (fence.Pause, bool, error) {
	return fence.Pause{}, false, nil
}

// shut ends the writes of all earlier tokens. It returns the key when that is closed under the step's token, or already opened under it.
func (d *Driver) shut(ctx context.Context, step fence.Step) (entry, error) {
	token := step.Order.Token
	for {
		e, err := d.readFor(ctx, token)
		if err != nil || e.Token == token && e.State != closing {
			return e, err
		}
		next := record{Token: token, State: closed, Epoch: min(e.Epoch, token)}
		switch {
		case e.Role == "":
		case e.Token != token:
			next.State, next.Member, next.Role = closing, e.Member, e.Role
		default:
			step.Doing("revoke", "")
			if err := d.deleteRoles(ctx, token); err != nil {
				return entry{}, err
			}
		}
		step.Doing("close", "")
		if err := d.replace(ctx, e, next); err != nil {
			return entry{}, err
		}
	}
}

// checkNamed returns an error if the key is open for another member than the one that the order names.
func (d *Driver) checkNamed(e entry, member string) error {
	if e.Member == member {
		return nil
	}
	return fmt.Errorf("the key %q is open for %s under the token %d, but the order names %s: declare %s as the primary, and move it by a switchover",
		d.key, e.Member, e.Token, member, e.Member)
}
