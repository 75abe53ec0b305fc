package keeper

import (
	"fmt"
	"time"
)

const (
	// leastHang is the shortest time after which a server or a disk without an answer counts as hung.
	leastHang = 10 * time.Second
	// forgetAfter is how long a server must work until its next fault counts as a first one again.
	forgetAfter = time.Minute
)

// health decides whether a member has failed (STORE-62). It is pure.
type health struct {
	// first and last are the times of the server's faults that belong together, and fault is the last one.
	first, last time.Time
	fault       error
	// relapsed says that the server has worked between two of these faults.
	relapsed bool
	// works is the time since which the member has been open and has answered, or zero.
	works time.Time
	// answered says that the running server has answered since its start. Until then it may be recovering.
	answered bool
	// silent and diskFails measure how long the probes of the server and of the disk have failed.
	silent, diskFails silence
	diskError         error
}

// noteFault records a crash, a failed start, a failed opening, or a restart because of a hang.
func (h *health) noteFault(err error, now time.Time) {
	if h.first.IsZero() {
		h.first, h.relapsed = now, false
	} else if !h.works.IsZero() {
		h.relapsed = true
	}
	h.last = now
	h.fault = err
	h.works = time.Time{}
}

// noteEnd records that the server has ended, or may be recovering.
func (h *health) noteEnd() {
	h.answered = false
	h.silent = silence{}
}

// noteWorking records that the open server has answered.
func (h *health) noteWorking(now time.Time) {
	if h.works.IsZero() {
		h.works = now
	}
	if now.Sub(h.works) >= forgetAfter {
		h.first, h.last, h.fault = time.Time{}, time.Time{}, nil
	}
}

// hangs reports whether the server needs a restart.
func (h *health) hangs(after time.Duration) bool { return h.silent.lasted >= max(after, leastHang) }

// failure says why the member has failed, or returns nil. A server in a crash loop works for moments, so it stays failed
// until it has had a stable run. One that works for the first time after its faults has been repaired.
func (h *health) failure(after time.Duration, now time.Time) error {
	patience := after
	if !isDiskFault(h.diskError) {
		patience = max(after, leastHang)
	}
	if h.diskFails.lasted >= patience {
		return fmt.Errorf("its disk takes no writes: %w", h.diskError)
	}

	stable := !h.works.IsZero() && (!h.relapsed || now.Sub(h.works) >= stableRun)
	if h.fault != nil && h.last.Sub(h.first) >= after && !stable {
		return fmt.Errorf("its server fails again after a restart: %w", h.fault)
	}
	return nil
}
