package audit

import (
	"slices"
	"sort"
	"strings"
)

// MaxTrail is how many bytes of records the replicated state keeps. It must be the same on every replica.
const MaxTrail = 16 << 20

// MaxSearch is how many records one search may ask for.
const MaxSearch = 1000

// Trail holds the newest records. A copy keeps the records of its moment, provided that only the newest copy is appended to.
type Trail struct {
	lines []string
	size  int
	last  Record
}

// Load returns the Trail with these lines. It checks only the last one, from which the chain continues.
func Load(lines []string) (t Trail, err error) {
	t.lines = slices.Clip(lines)
	for _, line := range lines {
		t.size += len(line)
	}
	if len(lines) > 0 {
		t.last, err = Parse(lines[len(lines)-1])
	}
	return t, err
}

// Append gives a record its sequence and hashes, and returns the trail that ends with it.
func (t Trail) Append(r Record) Trail {
	r.Sequence, r.Previous = t.last.Sequence+1, t.last.Hash
	line := r.seal()
	t.lines, t.size, t.last = append(t.lines, line), t.size+len(line), r
	for t.size > MaxTrail {
		t.lines, t.size = t.lines[1:], t.size-len(t.lines[0])
	}
	return t
}

// Last returns the newest record, or the zero Record.
func (t Trail) Last() Record { return t.last }

// Oldest returns the sequence of the oldest record, or 1 if there is none.
func (t Trail) Oldest() uint64 { return t.last.Sequence + 1 - uint64(len(t.lines)) }

// Lines returns all lines, oldest first. The caller must not change them.
func (t Trail) Lines() []string { return t.lines }

// After returns the Lines after a cursor.
func (t Trail) After(cursor Position) []string {
	return t.lines[sort.Search(len(t.lines), func(i int) bool {
		r, _ := Parse(t.lines[i])
		return r.After(cursor)
	}):]
}

// Search returns up to limit lines that contain text, newest first. Unless before is 0, their sequences are below it.
func (t Trail) Search(text string, onlyBreakGlass bool, before, limit uint64) (found []string, more bool) {
	for i, line := range slices.Backward(t.lines) {
		if before > 0 && t.Oldest()+uint64(i) >= before || !strings.Contains(line, text) {
			continue
		}
		if onlyBreakGlass && !strings.Contains(line, `,"breakGlass":"`) { // inside a value, the quotes would be escaped
			continue
		}
		if uint64(len(found)) == limit {
			return found, true
		}
		found = append(found, line)
	}
	return found, false
}
