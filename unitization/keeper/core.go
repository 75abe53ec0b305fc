package keeper

import (
	"errors"
	"fmt"
	"reflect"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/link"
)

var (
	// errNoClaim means that the order opens a member that may lack acknowledged writes.
	errNoClaim = errors.New("the keeper doesn't open this member")
	// errStray means that the member may have writes that no order allowed.
	errStray = errors.New("the member may have writes that no order allowed, probably because it was promoted by hand")
	// errUnvouched means that the member's data is right only if the keeper came too late for an aborted switchover.
	errUnvouched = errors.New("the keeper is new, and has missed an aborted switchover, so the database may be empty or an old copy")
	// errUnseen means that the keeper doesn't know yet whether its member was a primary.
	errUnseen = errors.New("the driver has not accepted the database yet")
)

// core decides what a member does, from its mark and the Task in force. It is pure, and has no lock.
type core struct {
	store, self, driver string
	// runsServer says that the keeper starts the server, which is then closed after each start.
	runsServer bool
	// elects says that the members share one log and elect their own leader. So no member has better data than another one.
	elects bool
	broken breakage

	mark mark
	// task is the newest Task since the keeper's start, or nil.
	task *fence.Task
	// holds says that the step of task has ended, and that nothing has undone it since.
	holds bool
	// empty says that the driver found the data folder empty when it last looked. The disk may just not be mounted, so the mark stays.
	empty bool
	// unfenced is the last Unfence whose call of Promote has succeeded.
	unfenced    markedOrder
	maintenance maintenance
}

// plan is what one attempt at a step does, after the mark is on disk.
type plan struct {
	// calls are the driver's methods, in order.
	calls      []fence.Action
	mayDiscard bool
	// refusal says why the step fails even if all calls succeed.
	refusal error
}

func opens(a fence.Action) bool { return a == fence.Open || a == fence.Unfence }

// accept makes a Task the one in force, or refuses it. It reports whether the Task is new.
func (c *core) accept(t fence.Task) (isNew bool, err error) {
	switch {
	case c.task != nil && reflect.DeepEqual(*c.task, t):
		return false, nil
	case t.Order.Store != c.store || t.Self != c.self:
		return false, fmt.Errorf("%w: it is for member %s of store %s, but this is member %s of store %s",
			link.ErrRefused, t.Self, t.Order.Store, c.self, c.store)
	case t.Driver != c.driver:
		return false, fmt.Errorf("%w: the Store names the driver %s, but the keeper's configuration has the block %s: make them the same",
			link.ErrRefused, t.Driver, c.driver)
	}
	if err := c.checkAge(marked(t.Order)); err != nil {
		return false, err
	}
	// A second Fence under the same token could end the connections of the member that catches up.
	c.holds = c.holds && (c.task.Action() == fence.Fence && t.Action() == fence.Fence && c.task.Order.Token == t.Order.Token || onlyMaintenance(*c.task, t))
	c.noteMaintenance(t)
	if c.task = &t; c.holds {
		c.mark.Order = marked(t.Order)
	}
	return true, nil
}

// checkAge returns an error if an order is older than the newest one, or contradicts it.
func (c *core) checkAge(o markedOrder) error {
	newest := c.mark.Order
	if c.task != nil {
		newest = marked(c.task.Order)
	} else if !c.mark.Ordered {
		return nil
	}
	switch {
	case o.Token < newest.Token && !c.broken.lowerToken.Active():
		return fmt.Errorf("%w: it has %d, and the order has %d", fence.ErrLowerToken, newest.Token, o.Token)
	case o.Token != newest.Token || o == newest:
		return nil
	case o.Token == 0 && c.mark.Claim != claimPrimary:
		return nil // the Store named the wrong primary, and was declared again
	case o.Step < newest.Step && !c.broken.earlierStep.Active():
		return fmt.Errorf("%w: %s is older than %s", link.ErrRefused, o, newest)
	case c.broken.otherPrimary.Active():
		return nil
	case o.UID != newest.UID || o.Step == newest.Step || o.Member != "" && newest.Member != "" && o.Member != newest.Member:
		return fmt.Errorf("%w: %s contradicts %s, which has the same token: only a switchover can name another primary", link.ErrRefused, o, newest)
	}
	return nil
}

// adopt records the role of the member when the driver first saw it. Later calls change nothing.
func (c *core) adopt(wasPrimary bool) {
	m := &c.mark
	if m.Claim != claimUnknown {
		return
	}
	m.Claim, m.Closed = claimNone, m.Closed || c.runsServer || !wasPrimary
	if wasPrimary {
		m.Claim, m.Wrote = claimAdopted, !c.elects
	}
}

// begin records the order in force in the mark, and plans its step. at is the position of the member's data, or nil if that is unknown.
func (c *core) begin(at *fence.Position) plan {
	t, m := *c.task, &c.mark
	if o := marked(t.Order); !m.Ordered || o != m.Order {
		m.Late = m.Late || !m.Ordered && o.Token > 0 && opens(t.Action())
		m.Ordered, m.Order, m.Done = true, o, false
	}
	switch action := t.Action(); {
	case opens(action):
		return c.planOpen(t, at)
	case action == fence.Follow:
		return c.planFollow(t)
	case m.Stray:
		// Its position must not count, or the new primary could catch up from it.
		return plan{calls: c.fenceFirst(), refusal: errStray}
	default:
		// The target of a switchover may be an old primary that has not rejoined yet.
		return plan{calls: []fence.Action{action}, mayDiscard: action == fence.CatchUp}
	}
}

// fenceFirst puts a Fence before the calls, unless the member is closed for certain. That stops the replication of stray writes.
func (c *core) fenceFirst(calls ...fence.Action) []fence.Action {
	if c.mark.Closed || c.empty {
		return calls
	}
	return append([]fence.Action{fence.Fence}, calls...)
}

func (c *core) planOpen(t fence.Task, at *fence.Position) plan {
	if err := c.checkClaim(t, at); err != nil && !c.broken.noClaim.Active() {
		if c.mark.Claim == claimNone { // the Follow that took the claim may have been cut off before it closed the member
			return plan{calls: c.fenceFirst(), refusal: err}
		}
		return plan{refusal: err}
	}
	m := &c.mark
	m.Claim, m.Closed = claimPrimary, false
	m.clearStray()
	m.Wrote, m.WroteUnder = true, t.Order.Token
	// Promote closes the member, so a later attempt must not repeat it.
	if t.Action() == fence.Unfence && !m.Done && c.unfenced != m.Order {
		return plan{calls: []fence.Action{fence.Promote, fence.Open}}
	}
	return plan{calls: []fence.Action{fence.Open}}
}

// checkClaim returns an error unless the member has the store's newest data, as far as the keeper can know.
func (c *core) checkClaim(t fence.Task, at *fence.Position) error {
	const elsewhere = "move the store to a member with the right data by a switchover"
	switch m := c.mark; {
	case c.elects || m.Claim == claimPrimary:
		return nil
	case m.Claim == claimUnknown:
		return errUnseen
	case m.Claim == claimNone && t.Order.Token == 0:
		return fmt.Errorf("%w: the Store names %s as its primary, but that member is a standby: "+
			"delete the Store, and declare it again with the real primary in spec.primary", errNoClaim, c.self)
	case m.Claim == claimNone:
		return fmt.Errorf("%w: it is a standby, and no order has promoted it: %s", errNoClaim, elsewhere)
	case m.Late && at == nil:
		return fmt.Errorf("%w yet: the keeper is new, and can't read the token in the database", errNoClaim)
	case m.Late && t.Action() == fence.Unfence && at.Epoch != t.Order.Token:
		return fmt.Errorf("%w: %w", errNoClaim, errUnvouched)
	case m.Late && at.Epoch != t.Order.Token:
		return fmt.Errorf("%w: the keeper is new, and the database has the token %d instead of %d, so it may be empty or an old copy: %s",
			errNoClaim, at.Epoch, t.Order.Token, elsewhere)
	}
	return nil
}

func (c *core) planFollow(t fence.Task) plan {
	m := &c.mark
	if t.Order.Token == 0 && !c.elects && !c.empty {
		switch m.Claim {
		case claimUnknown:
			return plan{refusal: errUnseen}
		case claimAdopted:
			return plan{refusal: fmt.Errorf("the Store names %s as its primary, but %s is a primary: "+
				"delete the Store and declare it again with the right spec.primary, or make this member a standby and empty the keeper's dataDir", t.Order.Member, c.self)}
		}
	}
	if !c.broken.claimSurvives.Active() {
		m.Claim = claimNone
	}
	if m.Stray && m.StrayIn == t.Order.UID && !c.broken.discardsStray.Active() {
		return plan{calls: c.fenceFirst(fence.Follow)}
	}
	return plan{calls: []fence.Action{fence.Follow}, mayDiscard: t.Order.Token > 0 || m.Resolved || c.broken.discardsUnderZero.Active()}
}

// called records that a call of the step of t has succeeded, and that the member is open or closed after it.
func (c *core) called(t fence.Task, call fence.Action, open bool) {
	m := &c.mark
	switch {
	case t.Action() == fence.Unfence && call == fence.Promote:
		c.unfenced = m.Order
	case open || call == fence.Open:
	case call == fence.Follow:
		if m.Closed = true; c.rejoins(t.Order) {
			m.Wrote, m.WroteUnder = false, 0
		}
		m.clearStray()
	case call == fence.Promote:
		m.Closed, m.Claim = true, claimPrimary
	default:
		m.Closed = true
	}
}

// rejoins reports whether a former primary that has followed under an order has had its last chance to compare its log. The drivers for
// Patroni and etcd neither compare nor change data until the new primary is open.
func (c *core) rejoins(o fence.Order) bool { return c.runsServer || opens(o.Action) }

// finish records that the step of t has ended. It returns an error if the member's state doesn't fit the order.
func (c *core) finish(t *fence.Task, open bool, at fence.Position) error {
	if c.mark.Stray { // the member was opened while the step ran
		return errStray
	}
	if err := c.obeyed(c.state(open, at), t.Order.Position); err != nil {
		return err
	}
	c.mark.Done, c.holds = true, c.task == t
	c.maintenance.requested = c.maintenance.requested && !c.holds
	return nil
}

// nothingLost returns what a driver's proof that the primary lacks nothing says about the member's time as the primary. It returns false if
// there was no such time. The proof covers the data that the member has now, and an operator may have replaced that by a copy.
func (c *core) nothingLost(proved fence.Loss) (loss fence.Loss, wrote bool) {
	loss = fence.Loss{Token: c.mark.WroteUnder, Bytes: proved.Bytes, Saved: proved.Saved, Compared: true}
	if c.empty || proved.Token > loss.Token {
		loss.Uncounted = "the old primary's data was replaced before it was compared"
	}
	return loss, c.mark.Wrote
}

// mayLose returns an error unless Follow may remove writes. A member that has followed the primary under this order can have other
// writes only if it was opened against the order, maybe while no keeper ran.
func (c *core) mayLose(p plan) error {
	m := &c.mark
	switch {
	case (m.Done || m.Stray && m.StrayIn == m.Order.UID) && !c.broken.discardsStray.Active():
		m.setStray(m.Order.UID)
		return errStray
	case !p.mayDiscard:
		return errors.New("the member has writes that the primary lacks, and no switchover has decided that they may be removed")
	}
	return nil
}

// observe records whether the member is open now. If it is open against its order, the keeper must end the running step, and halt the server.
func (c *core) observe(open bool) (against bool) {
	m := &c.mark
	switch {
	case !open:
		c.holds = c.holds && (!opens(c.task.Action()) || c.broken.staysObeyed.Active())
		return false
	case c.broken.blind.Active():
		return false
	case c.elects: // all writes are in the one log, so the step is only repeated
		c.holds = c.holds && !m.Closed
		return false
	case m.Closed || m.Stray && c.runsServer:
		uid := m.Order.UID
		if c.task != nil {
			uid = c.task.Order.UID
		}
		m.setStray(uid)
		m.Closed, c.holds = false, false
		return true
	}
	// The primary of an earlier keeper must wait for a server's word that it still is the primary.
	return c.task == nil && c.runsServer
}

// resolve records an operator's decision that the order in force applies to the member's data as it is. It returns what that means,
// or an empty string if there is nothing to decide.
func (c *core) resolve() string {
	switch m := &c.mark; {
	case m.Stray:
		m.clearStray()
		m.Resolved, m.Done = true, false
		return "the order in force now applies to the stray writes"
	case m.Late && m.Claim == claimAdopted && c.action() == fence.Unfence:
		m.Late = false
		return "the member counts as the primary that the aborted switchover has left in place"
	}
	return ""
}

// action returns what the order in the mark means for this member. Without an order, the member is like a follower.
func (c *core) action() fence.Action {
	if !c.mark.Ordered {
		return fence.Follow
	}
	return fence.Order{Action: c.mark.Order.Action, Member: c.mark.Order.Member}.At(c.self)
}

func (c *core) state(open bool, at fence.Position) fence.State {
	claimed := c.mark.Claim == claimPrimary && (opens(c.action()) || c.action() == fence.Promote)
	return fence.State{Token: c.mark.Order.Token, Position: at, Open: open, Primary: claimed}
}

// obeyed returns nil if a state fits the order in the mark. reach is the position of a CatchUp.
func (c *core) obeyed(s fence.State, reach fence.Position) error {
	return fence.Order{Action: c.action(), Token: c.mark.Order.Token, Position: reach}.Obeyed(s)
}

// status returns the member's state. It returns fence.ErrUnderWay if that state would look like the end of a step that has not ended.
func (c *core) status(open bool, at fence.Position) (fence.State, error) {
	s := c.state(open, at)
	ended := c.holds && c.mark.Order == marked(c.task.Order)
	if !ended && c.obeyed(s, fence.Position{}) == nil && !c.broken.reportsEarly.Active() {
		return fence.State{}, fence.ErrUnderWay
	}
	return s, nil
}
