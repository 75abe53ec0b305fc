package audit

import (
	"fmt"
	"slices"
)

// Origin says what kind of evidence a Source is.
type Origin int

// The origins of records.
const (
	State Origin = iota // a server's replicated state
	Files               // a server's files
	Copy                // a file that is kept elsewhere
)

// Source is one list of lines, in the order in which they are stored.
type Source struct {
	Name    string `json:"name"`
	Records int    `json:"records"`
	First   uint64 `json:"first"`
	Last    uint64 `json:"last"`

	verifier  *Verifier
	origin    Origin
	positions []Position
	// newest is the highest position of an intact record.
	newest Position
}

// Source begins a list. The caller adds its lines, and then calls End.
func (v *Verifier) Source(name string, origin Origin) *Source {
	if v.links == nil {
		v.links = map[Position]link{}
	}
	s := &Source{Name: name, verifier: v, origin: origin}
	v.report.Sources = append(v.report.Sources, s)
	return s
}

// Add checks the next line by itself, against the line before it, and against the other sources.
func (s *Source) Add(line string) {
	v := s.verifier
	r, err := Parse(line)
	s.Records++
	if err != nil {
		v.found("changed: %s, line %d: %v", s.Name, s.Records, err)
		if r.Sequence == s.Last+1 { // it isn't missing too
			s.positions, s.Last = append(s.positions, r.Position), r.Sequence
		}
		return
	}
	if n := len(s.positions); n > 0 && r.Compare(s.positions[n-1]) <= 0 {
		v.found("reordered: %s: record %d comes after record %d", s.Name, r.Sequence, s.Last)
	}
	s.positions, s.Last = append(s.positions, r.Position), r.Sequence
	if r.Compare(s.newest) > 0 {
		s.newest = r.Position
	}
	l, known := v.links[r.Position]
	if !known {
		l = link{Position: r.Position, hash: r.Hash, previous: r.Previous, restore: r.Verb == Restore, source: s}
	} else if l.hash != r.Hash {
		v.found("changed: record %d differs between %s and %s", r.Sequence, l.source.Name, s.Name)
	}
	l.copied = l.copied || s.origin == Copy
	v.links[r.Position] = l
}

// End looks for gaps. The source must reach from sequence first to last; 0 means that this end isn't known.
func (s *Source) End(first, last uint64) {
	missing := func(from, to uint64) {
		if from > 0 && from <= to {
			s.verifier.found("missing: %s: %s", s.Name, span(from, to))
		}
	}
	slices.SortFunc(s.positions, Position.Compare)
	var previous Position
	var highest uint64
	for i, p := range s.positions {
		switch {
		case i == 0:
			s.First = p.Sequence
			missing(first, p.Sequence-1)
		case p.Incarnation == previous.Incarnation:
			missing(previous.Sequence+1, p.Sequence-1)
		case s.verifier.links[p].restore:
			missing(highest+1, p.Sequence-1)
		default:
			s.verifier.found("missing: %s: the restore before record %d", s.Name, p.Sequence)
		}
		previous, highest = p, max(highest, p.Sequence)
	}
	s.Last, s.positions = previous.Sequence, nil
	missing(max(first, highest+1), last)
}

func span(from, to uint64) string {
	if from == to {
		return fmt.Sprintf("record %d", from)
	}
	return fmt.Sprintf("records %d to %d", from, to)
}
