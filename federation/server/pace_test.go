package server

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/process/suite"
)

// patient is how long these tests wait for something that takes a moment on an idle machine, since this one may be busy.
const patient = 5 * time.Minute

// quickStart is the longest time that an idle machine needs to create a server. With the race detector, it takes about
// five times as long.
const quickStart = 40 * time.Millisecond

// pace estimates the speed of the machine from the time it took to create the last servers. That includes the load of
// other processes.
var pace struct {
	mu     sync.Mutex
	starts []time.Duration
}

// started records how long it took to create a server.
func started(took time.Duration) {
	pace.mu.Lock()
	defer pace.mu.Unlock()
	pace.starts = append(pace.starts, took)
	pace.starts = pace.starts[max(0, len(pace.starts)-8):]
}

// slowness returns how many times slower the machine is than an idle one, at least 1.
func slowness() float64 {
	pace.mu.Lock()
	defer pace.mu.Unlock()
	if len(pace.starts) == 0 {
		if suite.RaceDetector {
			return 4
		}
		return 1
	}
	var all time.Duration
	for _, took := range pace.starts {
		all += took
	}
	return max(1, float64(all)/float64(len(pace.starts))/float64(quickStart))
}

// scaled extends a time that suffices on an idle machine by the slowness of this one, up to a limit.
func scaled(idle time.Duration) time.Duration {
	return time.Duration(float64(idle) * min(slowness(), 8))
}

// electionTimeout is short, since many tests wait for elections, but long enough that a busy machine doesn't hold one
// after the other.
func electionTimeout() *metav1.Duration {
	return &metav1.Duration{Duration: time.Duration(float64(300*time.Millisecond) * min(max(1, slowness()/2), 6)).Round(time.Millisecond)}
}

const (
	// probesEvery is the time between two probes. probesIn is the longest that a probe takes on an idle machine.
	probesEvery, probesIn = 20 * time.Millisecond, 20 * time.Millisecond
)

// hindrance measures how long this process had to wait for a processor or the disk, which no server can influence.
// Tests subtract that time before they check an upper bound.
type hindrance struct {
	mu     sync.Mutex
	looks  []look
	looked chan struct{} // closed and replaced after each probe
}

// look is one probe: a short sleep and a write to the disk.
type look struct{ from, to time.Time }

// hinders measures the machine until the test ends.
func hinders(t testing.TB) *hindrance {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "probe"))
	check(t, err)
	h := &hindrance{looked: make(chan struct{})}
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			from := time.Now()
			select {
			case <-end:
				return
			case <-time.After(probesEvery):
			}
			_, _ = file.WriteAt([]byte{1}, 0)
			_ = file.Sync()
			h.mu.Lock()
			h.looks = append(h.looks, look{from, time.Now()})
			close(h.looked)
			h.looked = make(chan struct{})
			h.mu.Unlock()
		}
	}()
	t.Cleanup(func() {
		close(end)
		<-ended
		_ = file.Close()
	})
	return h
}

// lost returns how much of the time between two moments was lost to the machine.
func (h *hindrance) lost(from, to time.Time) (lost time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for len(h.looks) == 0 || h.looks[len(h.looks)-1].to.Before(to) {
		looked := h.looked
		h.mu.Unlock()
		<-looked
		h.mu.Lock()
	}
	for _, l := range h.looks {
		if !l.to.Before(from) && !l.from.After(to) {
			lost += max(0, l.to.Sub(l.from)-probesEvery-probesIn)
		}
	}
	return lost
}
