package issuing

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// heldFor is how long after a confirmation no other process gets the identity. Holders confirm every 5 seconds.
	heldFor = 20 * time.Second
	// reportedFor is how long the status shows a problem of an identity after it was last seen.
	reportedFor = 30 * time.Second
)

// holders records which process last confirmed each identity at this server, and recent problems. It is kept in memory only.
type holders struct {
	mu       sync.Mutex
	last     map[string]holder
	reported map[string]identityProblem
}

type holder struct {
	// process confirmed last, and previous is the other process before it; 0: unknown.
	process, previous uint64
	address           string
	at                time.Time
}

type identityProblem struct {
	text string
	at   time.Time
}

func newHolders() *holders {
	return &holders{last: map[string]holder{}, reported: map[string]identityProblem{}}
}

// confirm records the holder of an identity. A process that returns after another one has confirmed reveals a clone.
func (h *holders) confirm(identity string, process uint64, address string, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	last := h.last[identity]
	if process != 0 && process != last.process {
		if process == last.previous {
			h.reported[identity] = identityProblem{fmt.Sprintf("two processes use the identity %s, at %s and %s: "+
				"if one runs in a copy of the cluster, stop it", identity, min(address, last.address), max(address, last.address)), now}
		}
		last.previous, last.process = last.process, process
	}
	last.address, last.at = address, now
	h.last[identity] = last
}

// of returns the address of an identity's holder, or "" if it has none.
func (h *holders) of(identity string, now time.Time) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if last := h.last[identity]; now.Sub(last.at) < heldFor {
		return last.address
	}
	return ""
}

// report replaces the problem of an identity. An empty text removes it.
func (h *holders) report(identity, text string, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reported[identity] = identityProblem{text, now}
}

// problems returns the recent problems, sorted, and forgets what is old.
func (h *holders) problems(now time.Time) (texts []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.last, func(_ string, last holder) bool { return now.Sub(last.at) > heldFor })
	maps.DeleteFunc(h.reported, func(_ string, p identityProblem) bool { return p.text == "" || now.Sub(p.at) > reportedFor })
	for _, p := range h.reported {
		texts = append(texts, p.text)
	}
	slices.Sort(texts)
	return texts
}
