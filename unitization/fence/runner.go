package fence

import (
	"errors"
	"fmt"
	"time"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/process/planted"
)

// RunnerConfig configures a Runner. All times are durations on the caller's monotonic clock.
type RunnerConfig struct {
	Store, Member string
	// Timeout limits each call.
	Timeout time.Duration
	// Pause is the time before a failed call is repeated. It doubles each time, up to Longest.
	Pause, Longest time.Duration
	// Recheck is the time between calls while there is nothing else to do.
	Recheck time.Duration
	// Keeper says that the member has a keeper. It then also gets the orders for other members (Order.At), and the order in force is
	// repeated instead of Status. Only the answer to a step shows that the step has ended, because a keeper stores the token first.
	Keeper bool
}

// Defaults of a RunnerConfig's zero fields.
const (
	DefaultTimeout = 2 * time.Second
	defaultPause   = 50 * time.Millisecond
	defaultLongest = time.Second
	defaultRecheck = 2 * time.Second
)

// breakage is a set of rules that a test breaks on purpose.
type breakage struct {
	// lateCounts accepts the answer to a call for an older order.
	lateCounts planted.Fault
	// trusts accepts every answer as proof that the order was carried out.
	trusts planted.Fault
	// waitsForEver does not limit calls.
	waitsForEver planted.Fault
	// finishesFirst lets a running call end before it starts a new order.
	finishesFirst planted.Fault
	// statusCounts accepts a keeper's Status as proof that a step has ended.
	statusCounts planted.Fault
	// followerReports reports an order that was for another member.
	followerReports planted.Fault
	// underWayFails treats a step that is under way as a failure.
	underWayFails planted.Fault
}

// Runner is the pure core that carries out the orders of one store at one member. Its owner calls Ordered when the order in force
// changes, Next after each event and when its Wait has passed, and Answered with the result of each call. It has no lock.
type Runner struct {
	cfg    RunnerConfig
	broken breakage

	// order is the order in force, or nil if there is none for this member.
	order *Order
	// obeyed is the last order that the member has carried out.
	obeyed *Order
	// asked says that the member's state was requested since the start, with or without an answer.
	asked bool
	// holds says that the member has carried out the order in force, as far as is known.
	holds bool
	// reported is the state in the report.
	reported State
	err      error
	// last is the last state that the member reported. before is the last state before the order in force, and was the last state
	// before the last order that was carried out. Zero means unknown.
	last, before, was State
	// answered says that last is known.
	answered bool
	// skipStatus says that the next call of a keeper is the step, although the member's state is unknown.
	skipStatus bool
	// progress describes the step that is under way.
	progress string
	// again says that the next call must begin without a pause.
	again bool

	running  *Attempt
	began    time.Duration
	next     time.Duration
	failures int
	ids      uint64
}

// Attempt is a call that the owner must make.
type Attempt struct {
	// ID identifies the call in Answered.
	ID      uint64
	Action  Action
	Request Request
	// Timeout limits the call.
	Timeout time.Duration
	order   *Order
}

// Do says what the owner must do next.
type Do struct {
	// Cancel ends the running call, because its answer no longer counts.
	Cancel bool
	// Call is the call to begin, after Cancel. It is nil if there is none.
	Call *Attempt
	// Wait is the longest time before the owner must call Next again.
	Wait time.Duration
}

// Report is the agent's report on the member.
type Report struct {
	Store  string `json:"store"`
	Member string `json:"member"`
	// Action, UID and Step belong to the last order that was carried out. Action is Status if there was none since the start.
	Action Action `json:"action"`
	UID    string `json:"switchoverUID,omitempty"`
	Step   int    `json:"step,omitempty"`
	// Token and Position are the member's values after it carried out the order.
	Token    uint64   `json:"token,string"`
	Position Position `json:"position"`
	// Primary says that the member was the primary before it carried out a Fence, and Before is the token that it had then. They
	// are known only if its state was requested since the start.
	Primary bool   `json:"primary,omitempty"`
	Before  uint64 `json:"before,string,omitempty"`
	// Error says why the order in force has not been carried out yet.
	Error string `json:"error,omitempty"`
}

// NewRunner sets defaults for zero fields.
func NewRunner(cfg RunnerConfig) *Runner {
	for _, d := range []struct {
		field *time.Duration
		value time.Duration
	}{
		{&cfg.Timeout, DefaultTimeout}, {&cfg.Pause, defaultPause}, {&cfg.Longest, defaultLongest},
		{&cfg.Recheck, defaultRecheck},
	} {
		if *d.field <= 0 {
			*d.field = d.value
		}
	}
	return &Runner{cfg: cfg}
}

// Ordered sets the order in force, or nil if there is none. Repeating it has no effect.
func (r *Runner) Ordered(o *Order, now time.Duration) {
	if o != nil && !o.For(r.cfg.Member) && !r.cfg.Keeper {
		o = nil
	}
	if r.order == o || r.order != nil && o != nil && *r.order == *o {
		return
	}
	r.order, r.before = o, r.last
	r.holds, r.err, r.progress, r.failures, r.next = false, nil, "", 0, now
}

// Recheck schedules the next call at once, or after the running one. The owner calls it when the member or its Task may have changed.
func (r *Runner) Recheck() { r.again = true }

// Next returns what to do next.
func (r *Runner) Next(now time.Duration) Do {
	var do Do
	if r.running != nil {
		switch late := now - r.began; {
		case r.running.order != r.order && !r.broken.finishesFirst.Active():
			do.Cancel, r.running = true, nil
		case late >= r.cfg.Timeout && !r.broken.waitsForEver.Active():
			do.Cancel = true
			r.end(fmt.Errorf("%s: %w, within %s", r.running.Action, ErrTimeout, r.cfg.Timeout), now)
		default:
			do.Wait = r.cfg.Timeout - late
			return do
		}
	}
	if now < r.next && !r.again {
		do.Wait = r.next - now
		return do
	}
	r.ids++
	call := &Attempt{
		ID: r.ids, Action: Status, Timeout: r.cfg.Timeout, order: r.order,
		Request: Request{Store: r.cfg.Store, Member: r.cfg.Member},
	}
	if o := r.order; o != nil {
		call.Request = Request{
			Store: o.Store, Member: r.cfg.Member, Token: o.Token, Switchover: o.UID, Step: o.Step, Position: o.Position,
		}
		if r.stepIsNext() {
			call.Action = o.At(r.cfg.Member)
		}
	}
	r.running, r.began, r.again = call, now, false
	do.Call, do.Wait = call, r.cfg.Timeout
	return do
}

// stepIsNext reports whether the next call carries out the order in force. Otherwise it is Status.
func (r *Runner) stepIsNext() bool {
	if r.cfg.Keeper {
		return r.answered || r.skipStatus
	}
	return r.asked && !r.holds
}

// Answered records the result of a call. The result is dropped if the call was given up, or was made for another order than the one
// in force.
func (r *Runner) Answered(id uint64, s State, err error, now time.Duration) {
	current := r.running != nil && r.running.ID == id && r.running.order == r.order
	if !current && !r.broken.lateCounts.Active() {
		if r.running != nil && r.running.ID == id {
			r.running = nil
		}
		return
	}
	action := Status
	if r.running != nil {
		action = r.running.Action
	}
	if err == nil {
		if action == Status && r.order != nil && !r.holds && s.Token < r.order.Token {
			r.before = s
		}
		r.last, r.answered = s, true
	}
	switch {
	case !r.cfg.Keeper || r.order == nil:
	case action == Status && !r.broken.statusCounts.Active():
		if err == nil {
			r.note(s)
		}
		r.notYet(now)
		return
	case errors.Is(err, ErrUnderWay) && !r.broken.underWayFails.Active():
		// The next call joins the step. It waits only if the keeper answered at once, so that the two don't spin.
		r.running, r.progress, r.next = nil, err.Error(), max(now, r.began+r.cfg.Pause)
		return
	}
	if err == nil && r.order != nil {
		mine := *r.order
		mine.Action = mine.At(r.cfg.Member)
		err = mine.Obeyed(s)
		if r.broken.trusts.Active() {
			err = nil
		}
		if err != nil && action == Status {
			r.notYet(now)
			return
		}
	}
	if err != nil {
		r.end(fmt.Errorf("%s: %w", action, err), now)
		return
	}
	r.good(s)
	r.end(nil, now)
}

// good records the state of a member that has carried out the order in force, if there is one. The report keeps the first state
// after the order, so that it does not change with each write. It never names an order for another member, or the standing order,
// which belongs to no switchover.
func (r *Runner) good(s State) {
	if o := r.order; o == nil || o.Token == 0 || !o.For(r.cfg.Member) && !r.broken.followerReports.Active() {
		r.note(s)
		r.holds = o != nil
		return
	}
	if !r.holds && r.obeyed != r.order {
		r.obeyed, r.reported, r.was = r.order, s, r.before
	}
	r.holds = true
}

// note puts a state into the report, as long as the report names no order.
func (r *Runner) note(s State) {
	if r.obeyed == nil && (!r.asked || s.Token != r.reported.Token) {
		r.reported = s
	}
}

// notYet records that a member has not carried out the order in force, and schedules the call for it at once.
func (r *Runner) notYet(now time.Duration) {
	r.running, r.asked, r.skipStatus, r.holds, r.next = nil, true, true, false, now
}

// end records the end of a call.
func (r *Runner) end(err error, now time.Duration) {
	r.skipStatus = r.running != nil && r.running.Action == Status && r.order != nil
	r.running, r.asked, r.progress = nil, true, ""
	if err == nil {
		r.err, r.failures, r.next = nil, 0, now+r.cfg.Recheck
		return
	}
	r.err = err
	pause := backoff.After(r.failures, r.cfg.Pause, r.cfg.Longest)
	if errors.Is(err, ErrLowerToken) {
		pause = r.cfg.Longest // only a new order can succeed
	}
	r.failures++
	r.next = now + pause
}

// Report returns the present report on the member.
func (r *Runner) Report() Report {
	report := Report{Store: r.cfg.Store, Member: r.cfg.Member, Token: r.reported.Token, Position: r.reported.Position}
	if r.obeyed != nil {
		report.Action, report.UID, report.Step = r.obeyed.Action, r.obeyed.UID, r.obeyed.Step
		if r.obeyed.Action == Fence {
			report.Primary, report.Before = r.was.Primary, r.was.Token
		}
	}
	if r.err != nil {
		report.Error = r.err.Error()
	}
	return report
}

// Progress describes the step that a keeper is working on. It is empty if no step is under way.
func (r *Runner) Progress() string { return r.progress }

// Done reports whether the member has carried out the order in force.
func (r *Runner) Done() bool { return r.holds && r.err == nil }

// Known reports whether the member's state was requested since the start. Before that, Report is empty.
func (r *Runner) Known() bool { return r.asked }
