package shed

import (
	"hash/maphash"
	"maps"
	"time"
)

const (
	// maxMethods bounds the methods whose usual latency a gate remembers.
	maxMethods = 1000
	// forgetAfter is the time without an answer after which a method loses its place in a full table.
	forgetAfter = time.Minute
	// The usual latency is a mean over usualOver answers. The first firstAnswers count also while requests wait.
	usualOver, firstAnswers = 500, 20
)

// methods knows the usual latency of each method.
type methods struct {
	// known has hashes as keys, so that long names take no memory.
	known map[uint64]*usual
	seed  maphash.Seed
	// others stands for every method that has no usual latency of its own: it is new, or the table is full.
	others usual
	swept  time.Duration
}

// usual is the mean logarithm of the latencies of a method.
type usual struct {
	mean    float64
	answers int
	seen    time.Duration
}

func newMethods() methods { return methods{known: map[uint64]*usual{}, seed: maphash.MakeSeed()} }

// compare returns by how much logLatency exceeds the usual value of the method. If calm, it also learns from it.
func (m *methods) compare(now time.Duration, method string, logLatency float64, calm bool) float64 {
	key := maphash.String(m.seed, method)
	u := m.known[key]
	if u == nil {
		// Names that occur only once, such as paths with user names, must show overload too.
		u = &m.others
		if m.makeRoom(now) {
			m.known[key] = &usual{mean: logLatency, answers: 1, seen: now}
		}
	}
	if u.answers == 0 {
		u.mean = logLatency
	}
	excess := logLatency - u.mean
	u.seen = now
	if calm || u.answers < firstAnswers {
		u.answers = min(u.answers+1, usualOver)
		u.mean += excess / float64(u.answers)
	}
	return excess
}

// makeRoom reports whether the table has room for another method.
func (m *methods) makeRoom(now time.Duration) bool {
	if len(m.known) >= maxMethods && now-m.swept >= forgetAfter {
		m.swept = now
		maps.DeleteFunc(m.known, func(_ uint64, u *usual) bool { return now-u.seen >= forgetAfter })
	}
	return len(m.known) < maxMethods
}
