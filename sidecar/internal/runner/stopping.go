package runner

import "time"

// readsEndWithin is how long a freeze waits for requests that are declared as reads.
const readsEndWithin = 2 * time.Second

// stage is how far a program is on its way to the end.
type stage int

const (
	running stage = iota
	// draining means that the program gets no new requests.
	draining
	// terminated means that it has got SIGTERM, and killed that it has got SIGKILL.
	terminated
	killed
)

// work says what is in progress at the program.
type work struct {
	writes, requests bool
	// callers says that callers may still send requests to an instance that is leaving.
	callers bool
}

// stopping decides when a program is drained, stopped and killed. It does no I/O.
type stopping struct {
	// timeout is the time between SIGTERM and SIGKILL.
	timeout time.Duration
	stage   stage
	// since is when the stage has begun.
	since time.Duration
}

// advance goes on by at most one stage, and reports whether it did.
func (s *stopping) advance(f facts, w work) bool {
	next := s.stage
	switch s.stage {
	case running:
		if f.cause() != "" {
			next = draining
		}
	case draining:
		if f.cause() == "" {
			next = running // the switchover was rolled back
		} else if !s.mayDrain(f, w) {
			next = terminated
		}
	case terminated:
		if f.now-s.since >= s.timeout || f.limit.killDue(f.now) {
			next = killed
		}
	case killed:
	}

	if next == s.stage {
		return false
	}
	s.stage, s.since = next, f.now
	return true
}

// mayDrain reports whether SIGTERM should wait for requests. In a freeze it waits for writes without a limit of its own: the servers roll
// a planned switchover back, and a Disaster soon makes another cell active.
func (s *stopping) mayDrain(f facts, w work) bool {
	switch {
	case f.standby || f.unknown || f.lost != "" || f.limit.stopDue(f.now):
		return false
	case f.leaving:
		return w.callers
	}
	return w.writes || w.requests && f.now-s.since < readsEndWithin
}
