package relay

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/unitization/permit/permitpb"
)

// abilities remembers what each guard reports about load tests. The zero value is ready to use. It is safe for concurrent use.
type abilities struct {
	mu sync.Mutex
	// streams has the last request on each open stream, by the stream's first message.
	streams map[*permitpb.Open]lastAsk
}

type lastAsk struct {
	at       time.Time
	loadTest string
}

func (a *abilities) note(open *permitpb.Open, ask *permitpb.Ask) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.streams == nil {
		a.streams = map[*permitpb.Open]lastAsk{}
	}
	a.streams[open] = lastAsk{time.Now(), ask.GetLoadTest()}
}

func (a *abilities) forget(open *permitpb.Open) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.streams, open)
}

// list returns the guards, sorted. A silent guard confirms nothing, but one that doesn't check marks is listed while its stream is open.
func (a *abilities) list() []load.Guards {
	a.mu.Lock()
	defer a.mu.Unlock()
	groups := map[load.Guards]load.Guards{}
	for open, ask := range a.streams {
		if open.GetMarksFor() != "" && time.Since(ask.at) > guardSilence {
			continue
		}
		for _, cell := range open.GetCells() {
			key := load.Guards{Cell: cell, MarksFor: fmt.Sprintf("%.253s", open.GetMarksFor()), LoadTest: fmt.Sprintf("%.64s", ask.loadTest)}
			g := cmp.Or(groups[key], key)
			if name := fmt.Sprintf("%.64s", open.GetName()); g.Count == 0 || name < g.First {
				g.First = name
			}
			g.Count++
			groups[key] = g
		}
	}
	return slices.SortedFunc(maps.Values(groups), func(a, b load.Guards) int {
		return cmp.Or(cmp.Compare(a.Cell, b.Cell), cmp.Compare(a.MarksFor, b.MarksFor), cmp.Compare(a.LoadTest, b.LoadTest))
	})
}
