package keeper

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
	"pentad.dev/pentad/unitization/keeper/link"
	"pentad.dev/pentad/unitization/permit"
)

const (
	// lookEvery is the time between two questions whether the database is open, and lookLimit the limit of one.
	lookEvery = 500 * time.Millisecond
	lookLimit = 2 * time.Second
	// maxSilence is the number of failed looks in a row after which the member no longer counts as the primary.
	maxSilence = 3
)

// The reasons why the keeper ends a running step.
var (
	errReplaced = errors.New("a newer order has replaced the step")
	errAgainst  = errors.New("the member is open against its order")
)

// member drives one member towards the Task in force. It is a link.Keeper.
//
// One goroutine, the worker, makes all calls of the driver that change something. So a step has really ended before the next one begins.
type member struct {
	db fence.Database
	// server is nil if something else manages the server.
	server  *server
	permits *permits
	journal *journal
	// lock locks the token file.
	lock func(context.Context) (tokenLock, error)
	// resolved is the path of the file by which an operator resolves stray writes.
	resolved string
	// startFile is the path of the file by which an administrator starts the server during a maintenance.
	startFile string
	// agent is the identity of the only caller that may bring a Task.
	agent   string
	log     *slog.Logger
	metrics metrics
	// remember leaves a note for the next keeper. It is nil if the fuse ends with this one.
	remember func(fuse.Note)
	// dialPeer connects to the keeper of another member. If it is nil, the member has no part in promises.
	dialPeer func(fence.Member) (peerClient, error)
	// wake and inspectNow have a value when the worker or the inspector should act.
	wake, inspectNow chan struct{}

	mu   sync.Mutex
	core core
	// stored is the mark on disk. synced says that this process wrote it, and so has seen its sync succeed.
	stored mark
	synced bool
	// launch is the result of the last Prepare that succeeded, and handed what the fuse has for the next keeper.
	launch fence.Launch
	handed handover
	// reloadFailure says why the last reload has failed, or is empty.
	reloadFailure string
	// era grows whenever a step may have changed the database. It shows that the answer to an earlier question is out of date.
	era uint64
	// job is what the worker does now, or nil.
	job *job
	// ends counts the attempts at the Task in force that have ended. failure is the error of the last one, and state its result.
	ends    uint64
	failure error
	state   fence.State
	// retry, restart and resave delay the next attempt at the step, at starting the server, and at writing the mark.
	retry, restart, resave schedule
	// down says why the server doesn't run, or why the driver has not accepted the database.
	down error
	// foreign is the server that somebody has started by hand, or nil.
	foreign *fence.ForeignServer
	// pause is the search for the Pause of the last opening.
	pause pauseSearch
	// refused is the last refusal in the audit log.
	refused string
	// silence counts the failed looks in a row. answered says that a look has succeeded since the keeper's start.
	silence  int
	answered bool
	stopping bool
	role     link.Role
	// changed is closed when an attempt ends, and roleChanged when the role changes.
	changed, roleChanged chan struct{}
	evidence             fence.Evidence
	inspected            time.Time
	rivals               rivals
	// inspectedEra is the era in which the driver began to gather the evidence.
	inspectedEra uint64

	peers []*peer
	// promised is the time of the member's last promise.
	promised permit.Instant
	health   health
	drift    drift
	// asideUntil is the time until which a failed primary reports no fence.
	asideUntil time.Time
}

// parts are what a member needs from outside.
type parts struct {
	core    core
	lock    func(context.Context) (tokenLock, error)
	journal *journal
	permits *permits
	// fuse and command are nil if something else manages the server.
	fuse    supervisor
	command []string
	// left is what the previous keeper under the same fuse has left. remember may be nil.
	left     fuse.State
	remember func(fuse.Note)
	dialPeer func(fence.Member) (peerClient, error)
	// build makes the driver. The Site lacks only its Folder.
	build           func(fence.Site) (fence.Database, error)
	resolved, agent string
	startFile       string
	log             *slog.Logger
	metrics         metrics
}

func newMember(p parts) (_ *member, err error) {
	m := &member{
		permits: p.permits, journal: p.journal, lock: p.lock, resolved: p.resolved, startFile: p.startFile, agent: p.agent, log: p.log, metrics: p.metrics,
		wake: make(chan struct{}, 1), inspectNow: make(chan struct{}, 1), changed: make(chan struct{}), roleChanged: make(chan struct{}),
		remember: p.remember, core: p.core, stored: p.core.mark, role: link.Role{Token: p.core.mark.Order.Token},
		retry:   schedule{pauses: backoff.Backoff{First: 50 * time.Millisecond, Longest: time.Second}},
		restart: schedule{pauses: backoff.Backoff{First: 100 * time.Millisecond, Longest: 5 * time.Second}},
		resave:  schedule{pauses: backoff.Backoff{First: time.Second, Longest: 5 * time.Second}},
	}
	if m.dialPeer = p.dialPeer; m.dialPeer != nil {
		m.promised = m.permits.clock.Now() // the previous keeper may have promised just before its end
	}
	site := fence.Site{Store: p.core.store, Member: p.core.self, Log: p.log}
	if m.core.runsServer = p.fuse != nil; m.core.runsServer {
		m.server = &server{fuse: p.fuse, command: p.command, permits: p.permits, prepare: m.prepare, ended: m.serverEnded}
		site.Command, site.Server = p.command, m.server
	}
	if m.db, err = p.build(site); err != nil {
		return nil, err
	}
	return m, m.resume(p.left)
}

// run drives the member until ctx ends. Then it stops the server.
func (m *member) run(ctx context.Context) (err error) {
	var all sync.WaitGroup
	all.Go(func() { m.work(ctx) })
	all.Go(func() { m.watch(ctx) })
	all.Go(func() { m.inspect(ctx) })
	all.Go(func() { m.journal.run(ctx) })
	if m.dialPeer != nil {
		all.Go(func() { m.watchPeers(ctx) })
	}
	if db, able := m.db.(fence.Prober); able && m.server != nil {
		all.Go(func() { m.probeServer(ctx, db) })
		all.Go(func() { m.probeDisks(ctx, db) })
	}
	<-ctx.Done()
	m.change(func() { m.stopping, m.core.holds = true, false })
	if m.server != nil { // this doesn't wait for the worker, because a driver may hang
		stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), fuse.StopLimit)
		defer cancel()
		err = m.server.shutDown(stopping, m.db)
	}
	all.Wait()
	m.db.Close()
	if err := m.journal.save(); err != nil {
		m.log.Warn("the times of the last switchover are lost", "error", err)
	}
	return err
}

// change runs f under the lock, and then brings the role and the handover up to date.
func (m *member) change(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	held := m.core.holds
	f()
	if held && !m.core.holds {
		signal(m.wake)
	}
	// An open primary keeps its role while it repeats its step for an edited Store, or for an Unfence.
	task := m.core.task
	open := task != nil && opens(task.Action()) && (m.core.holds || m.role.Open) && m.state.Open && m.silence < maxSilence && !m.stopping
	if role := (link.Role{Open: open, Token: m.stored.Order.Token}); role != m.role {
		m.role = role
		close(m.roleChanged)
		m.roleChanged = make(chan struct{})
	}
	m.handOver()
}

// Carry implements link.Keeper.
func (m *member) Carry(ctx context.Context, t fence.Task) (_ fence.State, err error) {
	var holds bool
	var ends uint64
	m.change(func() {
		err = m.accept(t)
		holds, ends = m.core.holds, m.ends
	})
	if err != nil {
		return fence.State{}, err
	}
	if holds { // the database may have closed since the last look
		if _, _, err := m.look(ctx); err != nil {
			return fence.State{}, fmt.Errorf("the database doesn't answer: %w", err)
		}
	}
	for {
		m.mu.Lock()
		inForce := m.core.task.Order == t.Order
		holds, state, failure, changed := m.core.holds, m.state, m.failure, m.changed
		ended, busy := m.ends != ends, m.job != nil && m.job.task != nil
		if err := m.heldOff(); err != nil {
			failure, ended = err, true
		}
		m.mu.Unlock()
		switch {
		case !inForce:
			return fence.State{}, fmt.Errorf("%w: %w", link.ErrRefused, errReplaced)
		case holds:
			return state, nil
		case failure != nil && (ended || ctx.Err() != nil && !busy):
			return fence.State{}, failure
		case ctx.Err() != nil:
			return fence.State{}, fence.ErrUnderWay
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// accept passes a Task to the core, and writes the decision to the audit log. The caller holds the lock.
func (m *member) accept(t fence.Task) error {
	before := m.core.task
	isNew, err := m.core.accept(t)
	audit := func(decision, reason string) {
		m.log.Info("audit", "caller", m.agent, "request", marked(t.Order).String(), "switchover", t.Order.Switchover,
			"decision", decision, "reason", reason)
		m.metrics.orders.WithLabelValues(decision).Inc()
	}
	if err != nil && err.Error() != m.refused { // the agent repeats its Task every second
		m.refused = err.Error()
		audit("refused", m.refused)
	}
	if err != nil {
		return err
	}
	if m.refused = ""; !isNew {
		return nil
	}
	audit("accepted", "it is the newest order, and means "+t.Action().String()+" for this member")
	m.renewProbes(before)
	m.failure = nil
	m.retry.reset()
	if m.job != nil && m.job.yields {
		m.job.cancel(errReplaced)
	}
	m.announce()
	signal(m.wake)
	return nil
}

// announce wakes the calls of Carry that wait. The caller holds the lock.
func (m *member) announce() {
	close(m.changed)
	m.changed = make(chan struct{})
}

// Status implements link.Keeper.
func (m *member) Status(ctx context.Context) (fence.State, error) {
	m.mu.Lock()
	era := m.era
	m.mu.Unlock()
	open, at, err := m.look(ctx)
	if err != nil {
		return fence.State{}, fmt.Errorf("the database doesn't answer: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.era != era && m.core.holds { // a step has ended meanwhile
		return m.state, nil
	}
	return m.core.status(open, at)
}

// Role implements link.Keeper.
func (m *member) Role() (link.Role, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.role, m.roleChanged
}

// Doing implements link.Keeper.
func (m *member) Doing() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.doing()
}

func (m *member) doing() string {
	if m.job == nil || m.core.holds {
		return ""
	}
	text := m.job.describe(time.Now())
	if m.failure != nil {
		text += "; the last attempt failed: " + m.failure.Error()
	}
	return text
}

// watch looks at the database until ctx ends.
func (m *member) watch(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-time.After(lookEvery):
			_, _, _ = m.look(ctx) // the check "server" shows why a database doesn't answer
			m.lookOutside(ctx)
			m.lookForDrift(ctx)
		}
	}
}

// look asks the database whether it is open. If the member is open against its order, look halts the server. Where something else manages
// the server, the worker's next step closes it.
func (m *member) look(ctx context.Context) (open bool, at fence.Position, err error) {
	m.mu.Lock()
	era := m.era
	m.mu.Unlock()
	asking, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	open, at, err = m.db.Status(asking)
	against := false
	m.change(func() {
		switch {
		case m.era != era || err != nil && ctx.Err() != nil:
		case err != nil:
			m.silence++
		default:
			if m.core.holds && m.state.Open && !open { // PostgreSQL restarts by itself after the crash of a backend
				m.noteFault(errors.New("it has closed without an order"))
			}
			m.silence, m.answered, m.state.Open, m.state.Position = 0, true, open, at
			if against = m.core.observe(open); against && m.job != nil && m.job.yields {
				m.job.cancel(errAgainst)
			}
		}
	})
	if against {
		m.log.Error("the database is open without an order, so the keeper closes it", "position", at.String())
		m.halt(ctx)
		signal(m.wake)
	}
	return open, at, err
}

// halt ends the server's commits at once, even if ctx has ended. The worker starts the server again, closed.
func (m *member) halt(ctx context.Context) {
	if m.server == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepLimit)
	defer cancel()
	if err := m.server.halt(ctx); err != nil {
		m.log.Error("can't halt the server", "error", err)
	}
}

// prepare calls the driver's Prepare, and records whether the member was a primary.
func (m *member) prepare(ctx context.Context) (fence.Launch, error) {
	if err := m.allowStart(ctx); err != nil {
		return fence.Launch{}, err
	}
	launch, err := m.db.Prepare(ctx)
	m.change(func() {
		if m.core.empty = errors.Is(err, fence.ErrNoData); err != nil {
			return
		}
		m.core.adopt(launch.WasPrimary)
		m.launch, m.down = launch, nil
		if m.server != nil { // a new server has carried out no order
			m.era++
			m.core.holds, m.state.Open, m.evidence.Admission = false, false, fence.Admission{}
		}
	})
	return launch, err
}

// serverEnded records the end of the server's process.
func (m *member) serverEnded(started time.Time, exit fuse.Exit) {
	m.change(func() {
		m.era++
		m.core.holds, m.state.Open = false, false
		m.health.noteEnd()
		if exit.Stopped {
			return
		}
		if m.down = exit.Err; m.down == nil {
			m.down = errors.New("the server has ended without an error")
		}
		if !errors.Is(exit.Err, fuse.ErrExpired) {
			m.noteFault(m.down)
		}
		if m.core.restartsAfter(exit.Err) {
			m.log.Warn("the server has ended, and the keeper starts it again, closed", "error", m.down)
		} else {
			m.log.Info("the server has ended, and stays stopped during the maintenance", "error", m.down)
		}
		if now := time.Now(); now.Sub(started) > stableRun {
			m.restart.reset()
		} else {
			m.restart.failed(now)
		}
		// A step that has started the server itself sees the failure, and may repair the data folder.
		if j := m.job; j != nil && j.task != nil && (started.Before(j.began) || opens(j.task.Action())) {
			j.cancel(m.down)
		}
	})
	signal(m.wake)
}
