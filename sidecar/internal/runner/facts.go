package runner

import (
	"time"

	"pentad.dev/pentad/internal/control/joblease"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/unitization/guard"
)

// leaseNotice is how long before the end of its lease a program gets SIGTERM.
const leaseNotice = 3 * time.Second

// limit says when a program must have ended. Its times are on the clock of system.SinceBoot. The zero limit never ends.
type limit struct {
	// end is the end of the lease or the permit, and notice how long before that the program gets SIGTERM.
	end, notice time.Duration
}

func (l limit) stopDue(now time.Duration) bool { return l.end != 0 && now >= l.end-l.notice }

func (l limit) killDue(now time.Duration) bool { return l.end != 0 && now >= l.end-l.notice/4 }

// timer returns when the kernel must end this process, if the program still runs. 0 is never.
func (l limit) timer() time.Duration { return l.end - l.notice/8 }

// earlier returns the limit that ends first.
func (l limit) earlier(other limit) limit {
	if l.end == 0 || other.end != 0 && other.end < l.end {
		return other
	}
	return l
}

// facts is what decides whether the program may run. With the zero facts, it may.
type facts struct {
	now   time.Duration
	limit limit
	// unknown says that the guard has no map yet, standby that other cells own the shards, and frozen that a switchover is moving them.
	unknown, standby, frozen bool
	// lost says why the program may not run, for any other cause.
	lost string
	// leaving says that this process was asked to stop.
	leaving bool
}

// cause returns why the program must not run, or an empty string.
func (f facts) cause() string {
	switch {
	case f.unknown:
		return "no relay has said which cell is active"
	case f.standby:
		return "another cell is active"
	case f.lost != "":
		return f.lost
	case f.frozen:
		return "a switchover is under way"
	case f.limit.stopDue(f.now):
		return "its lease or permit was not renewed"
	case f.leaving:
		return "pentad run was asked to stop"
	}
	return ""
}

// look gathers the facts. If the cell is active, the program counts as a write in progress from then on. lease may be nil.
func (r *Runner) look(lease *joblease.Run) facts {
	f := facts{now: system.SinceBoot()} // the clock is read first, so that no pause can move a limit past the permit's end
	if r.cfg.Guard == nil {
		return f
	}

	switch s := r.tenure.Renew(); {
	case !s.Known:
		f.unknown = true
	case s.Frozen:
		f.frozen = true
	case s.Expired:
		f.lost = "its permit has expired"
	case !s.Active:
		f.standby = true
	case s.Keep:
		r.permit = limit{}
		f.lost = r.cfg.Tokens.superseded(s.Left > 0)
	default:
		r.longest = max(r.longest, s.Left)
		r.permit = limit{end: f.now + guard.Usable(s.Left), notice: r.longest / 4}
	}

	f.limit = r.permit
	if lease != nil {
		f.limit = f.limit.earlier(limit{end: lease.End(), notice: leaseNotice})
	}
	return f
}
