package keeper

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
)

// errMaintenance means that the keeper leaves the database to its administrator.
var errMaintenance = errors.New("the member is in maintenance")

// maintenance is what the core remembers about a maintenance besides the mark (rule 45 of stores).
type maintenance struct {
	// requested says that the administrator has asked the keeper to start the server, and to carry out the order once.
	requested bool
	// disaster is the UID of the Disaster whose orders are carried out in spite of the maintenance, or empty.
	disaster string
}

func (c *core) inMaintenance() bool { return c.mark.Maintenance != 0 }

// noteMaintenance records what a new Task says about maintenance.
func (c *core) noteMaintenance(t fence.Task) {
	m := &c.mark
	if t.Maintenance.IsZero() {
		m.Maintenance, c.maintenance = 0, maintenance{}
		return
	}
	m.Maintenance, m.Manual = t.Maintenance.Unix(), c.runsServer
	if t.Urgent { // a later Task of the same Disaster may be signed after its end
		c.maintenance.disaster = t.Order.UID
	}
}

// onlyMaintenance reports whether a Task in maintenance asks for the same step as the one before it.
func onlyMaintenance(before, t fence.Task) bool {
	before.Maintenance, before.Urgent, before.Planned = t.Maintenance, t.Urgent, t.Planned
	return !t.Maintenance.IsZero() && reflect.DeepEqual(before, t)
}

// inCharge reports whether the keeper does all that its order needs. In maintenance, it does so only for a Disaster, whose last order counts
// until the member has carried it out once.
func (c *core) inCharge() bool {
	switch t := c.task; {
	case !c.inMaintenance():
		return true
	case t == nil || c.maintenance.disaster == "" || c.maintenance.disaster != t.Order.UID:
		return false
	default:
		return !opens(t.Order.Action) || !c.mark.Done || c.mark.Order != marked(t.Order)
	}
}

// mayStart reports whether the keeper may start the server. Where something else manages the server, a start only looks at it.
func (c *core) mayStart() bool { return c.inCharge() || c.maintenance.requested || !c.runsServer }

// restartsAfter records why the server has ended, and reports whether the keeper starts it again. In maintenance, a crash looks like an
// administrator's stop. But a server that was halted for lack of a permit must return with the next one.
func (c *core) restartsAfter(cause error) bool {
	c.maintenance.requested = c.inMaintenance() && errors.Is(cause, fuse.ErrExpired)
	return c.mayStart()
}

// mayStep reports whether the keeper may make an attempt at the Task in force. runs says that the keeper's own server runs, and open that it
// accepts writes.
func (c *core) mayStep(runs, open bool) bool {
	switch {
	case c.inCharge():
		return true
	case c.runsServer && !runs:
		return false
	case c.maintenance.requested:
		return true
	case opens(c.task.Action()): // the step sets the fuse, and gives the member its role, for example after a restart of the keeper
		return open
	}
	// The member may be open, but the order names another primary.
	return !c.elects && !c.mark.Closed && (c.task.Order.Token > 0 || c.mark.Stray)
}

// restrict takes from a plan what a maintenance forbids.
func (c *core) restrict(p plan) plan {
	switch {
	case c.inCharge():
		return p
	case opens(c.task.Action()):
		if c.task.Action() == fence.Unfence { // it closes a primary that has missed the Fence, so the keeper must finish it
			c.maintenance.disaster = c.task.Order.UID
		}
		return p
	case c.maintenance.requested:
		p.mayDiscard = false
		return p
	}
	return plan{calls: c.fenceFirst(), refusal: errMaintenance}
}

// mayStep is core.mayStep for the member's present state. The caller holds the lock.
func (m *member) mayStep() bool {
	return m.core.mayStep(m.server != nil && m.server.PID() != 0, m.state.Open)
}

// heldOff returns an error if a maintenance keeps the member from carrying out the Task in force. The caller holds the lock.
func (m *member) heldOff() error {
	if m.core.task == nil || m.core.holds || m.mayStep() || m.core.maintenance.requested || m.job != nil && m.job.task != nil {
		return nil
	}
	return fmt.Errorf("%w, so the keeper doesn't carry out %s", errMaintenance, m.core.task.Action())
}

// allowStart returns an error if a maintenance forbids a start of the server. For a Disaster, it halts a server that was started by hand,
// because the keeper can neither restart nor open that one.
func (m *member) allowStart(ctx context.Context) error {
	m.mu.Lock()
	may, urgent := m.core.mayStart(), m.core.inMaintenance() && m.core.inCharge()
	m.mu.Unlock()
	if !may {
		return fmt.Errorf("%w, so the keeper doesn't start the server", errMaintenance)
	}
	if !urgent {
		return nil
	}
	server, found := m.findForeign(ctx, fence.Task{})
	if !found || server.Halt == nil {
		return nil
	}
	m.log.Warn("a Disaster needs this member, so the keeper halts the server that was started by hand", "pid", server.PID)
	return errors.Join(fmt.Errorf("process %d, which was started by hand, has not ended yet", server.PID), server.Halt())
}

// findForeign asks the driver for a server that the keeper has not started.
func (m *member) findForeign(ctx context.Context, task fence.Task) (fence.ForeignServer, bool) {
	lookout, able := m.db.(fence.Lookout)
	if !able || m.server == nil || m.server.PID() != 0 {
		return fence.ForeignServer{}, false
	}
	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	return lookout.Foreign(ctx, task)
}

// readStartRequest removes the file by which an administrator asks for a start, and passes the request on. It also removes a file that comes
// outside a maintenance, so that the file can't start the server in a later one.
func (m *member) readStartRequest() {
	if os.Remove(m.startFile) == nil {
		m.requestStart()
	}
}

func (m *member) requestStart() {
	m.change(func() {
		decision, reason := "refused", "the member is not in maintenance"
		if m.core.inMaintenance() {
			decision, reason = "accepted", "the keeper starts the server if it is stopped, and carries out the order once"
			m.core.maintenance.requested, m.core.holds = true, false
			m.restart.reset()
			m.retry.reset()
		}
		m.log.Info("audit", "caller", m.startFile, "request", "start", "decision", decision, "reason", reason)
	})
}

// lookOutside looks for a server that was started by hand, and halts it if it accepts writes (rule 46 of stores). It does so only from the
// start of a maintenance until the member has carried out an order after its end. So it spares the server of a database that is being adopted.
func (m *member) lookOutside(ctx context.Context) {
	var task fence.Task
	m.mu.Lock()
	era, manual := m.era, m.core.mark.Manual
	if m.core.task != nil {
		task = *m.core.task
	}
	m.mu.Unlock()
	var server fence.ForeignServer
	found := false
	if manual {
		server, found = m.findForeign(ctx, task)
	}
	halt := false
	m.change(func() {
		switch {
		case !found || m.server.PID() != 0:
			m.foreign = nil
			if m.core.mark.Manual && !m.core.inMaintenance() && m.core.holds {
				m.core.mark.Manual = false
			}
		case m.era == era: // otherwise it may have been the keeper's own server
			m.foreign = &server
			if halt = server.Open && server.Halt != nil; halt {
				m.core.observe(true)
			}
		}
	})
	if !halt {
		return
	}
	m.log.Error("a server that was started by hand accepts writes, so the keeper halts it: create the start file instead",
		"pid", server.PID, "file", m.startFile)
	if err := server.Halt(); err != nil {
		m.log.Error("can't halt the server that was started by hand", "pid", server.PID, "error", err)
	}
}

// maintenanceSince returns the start of the maintenance, once it is on disk. The worker writes it between two jobs, so no earlier step still
// runs then. The caller holds the lock.
func (m *member) maintenanceSince() time.Time {
	if !m.core.inMaintenance() || m.stored.Maintenance != m.core.mark.Maintenance {
		return time.Time{}
	}
	return time.Unix(m.stored.Maintenance, 0).UTC()
}

// maintenanceChecks returns the check that confirms a maintenance, and the check of a foreign server. The caller holds the lock.
func (m *member) maintenanceChecks() (checks []fence.Check) {
	if since := m.maintenanceSince(); !since.IsZero() {
		check := fence.Check{
			Name: fence.CheckMaintenance, Light: fence.Red, Finding: fence.ConfirmMaintenance(since),
			Remedy: fmt.Sprintf("end it with `pentad store maintenance end %s --member %s`", m.core.store, m.core.self),
		}
		switch {
		case m.core.inCharge():
			check.Finding += ", but the keeper carries out the orders of a Disaster"
		case m.server != nil && m.server.PID() == 0:
			check.Finding += ", and the keeper leaves its server stopped"
			check.Remedy += ", or create the file " + m.startFile + " on its machine to start the server"
		case m.heldOff() != nil:
			check.Remedy += ", or create the file " + m.startFile + " on its machine to have the order carried out once"
		}
		checks = append(checks, check)
	}
	if f := m.foreign; f != nil {
		check := fence.Check{
			Name: fence.CheckForeign, Light: fence.Red, Finding: fmt.Sprintf("process %d runs a server that the keeper has not started", f.PID),
			Remedy: "stop that server: until then, the keeper can't start its own",
		}
		if f.PID == 0 {
			check.Finding = "a server with another data directory answers at the member's address"
		}
		if f.Open {
			check.Finding += ", and it accepts writes"
		}
		checks = append(checks, check)
	}
	return checks
}
