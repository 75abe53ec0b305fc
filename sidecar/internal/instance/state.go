package instance

import (
	"errors"
	"time"
)

const (
	// startsWithin is how long an instance that has waited for its turn stays Ready while its program starts. Callers must send it the
	// requests that it should hold.
	startsWithin = 2 * time.Minute
	// failuresInARow is the number of failed checks after which a program that has served counts as unhealthy.
	failuresInARow = 3
)

// phase is where the program is in its life.
type phase int

const (
	// unknown means that the instance doesn't know yet whether it is its turn.
	unknown phase = iota
	waiting
	// starting lasts until the first health check passes.
	starting
	serving
	// gone means that the program has exited by itself.
	gone
)

// state is what an Instance knows about its program. It does no I/O.
type state struct {
	phase phase
	// starts counts the starts of the program, and since is the time of the last.
	starts int
	since  time.Time
	// waited says that the instance has waited for its turn before that start.
	waited bool
	// holder is the address of the instance that runs the program instead. unreachable is a holder that has refused a connection.
	holder, unreachable string
	// paused keeps requests from the program, and leaving says that the instance is about to stop.
	paused, leaving bool
	// failures counts the failed checks in a row, and problem describes the last.
	failures int
	problem  string
	// failed says that the last start has not led to a healthy program.
	failed bool
}

func (s *state) wait(holder string) {
	s.phase, s.holder, s.unreachable, s.paused = waiting, holder, "", false
}

func (s *state) start(now time.Time) {
	*s = state{phase: starting, starts: s.starts + 1, since: now, waited: s.phase == waiting, leaving: s.leaving, failed: s.failed}
}

// checked records the result of a health check. blameless says that the program's stores were not open.
func (s *state) checked(err error, blameless bool, now time.Time) {
	if err == nil {
		s.phase, s.failures, s.problem, s.failed = serving, 0, "", false
		return
	}

	s.failures, s.problem = min(s.failures+1, failuresInARow), err.Error()
	s.failed = s.failed || s.phase == starting && !blameless && now.Sub(s.since) > startsWithin
}

func (s state) runs() bool { return s.phase == starting || s.phase == serving }

// forwardTo returns the address of another instance that should get the requests, or an empty string.
func (s state) forwardTo() string {
	if s.phase != waiting || s.holder == s.unreachable {
		return ""
	}
	return s.holder
}

// serving returns why the program must get no request, or nil. One that has served goes on when its checks fail: callers then come only if
// they have no healthy instance.
func (s state) serving() error {
	switch {
	case s.paused:
		return errors.New("the program is about to stop")
	case s.phase == starting:
		return errors.New("the program is starting")
	case s.phase != serving:
		return errors.New("the program doesn't run")
	}
	return nil
}

// healthy returns why the instance must not count as ready, or nil.
func (s state) healthy(now time.Time) error {
	switch {
	case s.leaving || s.phase == gone:
		return errors.New("the instance is stopping")
	case s.phase == unknown:
		return errors.New("no relay has said which cell is active")
	case s.phase == waiting && s.failed:
		return errors.New("the program's last start has failed: repair it, and restart pentad run")
	case s.phase == starting && (!s.waited || s.failed || now.Sub(s.since) > startsWithin):
		return errors.New("the program has not passed its health check yet: " + s.problem)
	case s.phase == serving && s.failures == failuresInARow:
		return errors.New("the program fails its health check: " + s.problem)
	}
	return nil
}
