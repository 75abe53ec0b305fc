package postgres

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// lsn is a place in the WAL.
type lsn uint64

func (l lsn) String() string { return fmt.Sprintf("%X/%X", uint64(l)>>32, uint32(l)) }

func parseLSN(text string) (lsn, error) {
	left, right, _ := strings.Cut(text, "/")
	high, errHigh := strconv.ParseUint(left, 16, 32)
	low, errLow := strconv.ParseUint(right, 16, 32)
	if errHigh != nil || errLow != nil {
		return 0, fmt.Errorf("%.40q is no place in the WAL", text)
	}
	return lsn(high<<32 | low), nil
}

// Scan reads a pg_lsn. NULL is 0.
func (l *lsn) Scan(value any) (err error) {
	*l = 0
	if value != nil {
		*l, err = parseLSN(fmt.Sprintf("%s", value))
	}
	return err
}

// span is the part of the WAL that was written on one timeline. It ends where the next span begins.
type span struct {
	timeline uint32
	begin    lsn
}

// parseHistory returns the spans that lead to a timeline, from its history file. Each line has a parent timeline, and the place where it ended.
func parseHistory(timeline uint32, content string) ([]span, error) {
	var spans []span
	var begin lsn
	for line := range strings.Lines(content) {
		words := append(strings.Fields(line), "", "")
		if words[0] == "" || words[0][0] == '#' {
			continue
		}
		parent, errParent := strconv.ParseUint(words[0], 10, 32)
		end, errEnd := parseLSN(words[1])
		if errParent != nil || errEnd != nil || uint32(parent) >= timeline || len(spans) > 0 && uint32(parent) <= spans[len(spans)-1].timeline {
			return nil, fmt.Errorf("the history of timeline %d has the wrong line %.80q", timeline, line)
		}
		// After a recovery to an earlier point, a timeline ends before it began.
		for i := range spans {
			spans[i].begin = min(spans[i].begin, end)
		}
		spans, begin = append(spans, span{uint32(parent), min(begin, end)}), end
	}
	return append(spans, span{timeline, begin}), nil
}

// opening is a row of pentad.token: the promotion of a member under a token.
type opening struct {
	token    uint64
	timeline uint32
}

// wal describes the WAL of one member.
type wal struct {
	// spans has at least one element. The last one may begin after end, if a standby has not replayed that far.
	spans []span
	// openings are sorted by token.
	openings []opening
	// oldest is the start of the first segment on disk.
	oldest, end lsn
	segmentSize lsn
}

// lastOpening returns the newest row, or zero.
func (w *wal) lastOpening() opening {
	if len(w.openings) == 0 {
		return opening{}
	}
	return w.openings[len(w.openings)-1]
}

// token returns the newest token.
func (w *wal) token() uint64 { return w.lastOpening().token }

func (w *wal) hasToken(token uint64) bool {
	return slices.ContainsFunc(w.openings, func(o opening) bool { return o.token == token })
}

func (w *wal) timeline() uint32 { return w.spans[len(w.spans)-1].timeline }

// endOf returns the end of the member's WAL in the span with an index.
func (w *wal) endOf(i int) lsn {
	if i+1 < len(w.spans) {
		return min(w.spans[i+1].begin, w.end)
	}
	return w.end
}

// endOn returns the end of the member's WAL on a timeline, or 0 if its history lacks that timeline.
func (w *wal) endOn(timeline uint32) lsn {
	if i := slices.IndexFunc(w.spans, func(s span) bool { return s.timeline == timeline }); i >= 0 {
		return w.endOf(i)
	}
	return 0
}

func (w *wal) segmentStart(at lsn) lsn { return at - at%w.segmentSize }

func (w *wal) segmentName(timeline uint32, at lsn) string {
	return fmt.Sprintf("%08X%08X%08X", timeline, uint64(at)>>32, uint64(uint32(at))/uint64(w.segmentSize))
}

// fileOf returns the name of the segment that has a place. The first segment of a timeline starts with a copy of its parent's last one, so the
// newest timeline has it all.
func (w *wal) fileOf(at lsn) string {
	timeline := w.spans[0].timeline
	for _, s := range w.spans {
		if s.begin < w.end && w.segmentStart(s.begin) <= at {
			timeline = s.timeline
		}
	}
	return w.segmentName(timeline, at)
}

// sample is how many bytes of two members' WAL are compared. A timeline starts with a record that has the time of the promotion and a checksum.
const sample = 96

// comparison is the result of comparing bytes of two members' WAL.
type comparison int

const (
	unreadable comparison = iota // a segment is gone
	equal
	different
)

// relation says how a member's WAL relates to the WAL of a source.
type relation struct {
	// fork is the end of what both have.
	fork lsn
	// follows says that the member has nothing else, and can stream from the source.
	follows bool
	// twins says that both have used one number for different timelines. pg_rewind then finds a wrong fork, or none.
	twins bool
}

// relate compares the WAL of a member with the WAL of a source.
//
// Two members that are promoted apart get the same timeline, often at the same place (rule 4 of stores). So a timeline counts as shared only if
// both have a row of pentad.token from it or from a later one. Otherwise compare is asked for the timeline's first bytes.
func relate(own, source *wal, compare func(from, to lsn) comparison) relation {
	var proved uint32
	for _, o := range own.openings {
		if slices.Contains(source.openings, o) {
			proved = max(proved, o.timeline)
		}
	}
	shared := func(i int) bool {
		s, end := own.spans[i], min(own.endOf(i), source.endOf(i))
		if i == 0 || s.timeline <= proved || end <= s.begin {
			return true
		}
		if result := compare(s.begin, min(end, s.begin+sample, own.segmentStart(s.begin)+own.segmentSize)); result != unreadable {
			return result == equal
		}
		// The timeline is old. It is in doubt only if one side alone has a row from it.
		return !slices.ContainsFunc(slices.Concat(own.openings, source.openings), func(o opening) bool { return o.timeline == s.timeline })
	}
	var r relation
	n := 0
	for ; n < min(len(own.spans), len(source.spans)) && own.spans[n] == source.spans[n] && shared(n); n++ {
		r.fork = min(own.endOf(n), source.endOf(n))
	}
	r.follows = n == len(own.spans) && own.end <= r.fork
	r.twins = slices.ContainsFunc(own.spans[n:], func(a span) bool {
		return slices.ContainsFunc(source.spans[n:], func(b span) bool { return a.timeline == b.timeline })
	})
	return r
}

// incomplete returns why the WAL of a former primary can't be all that it wrote, or an empty string.
func incomplete(own, source *wal, fork lsn, noted notes) string {
	last := len(own.spans) - 1
	switch {
	case noted.Replaced:
		return "a backup has replaced the data directory before its WAL was compared with the new primary's"
	case noted.overtaken(own):
		return "the member has replayed WAL of a later primary before the two were compared"
	case noted.stale(own) != "":
		return noted.stale(own)
	// No standby gets more of a timeline than its primary has flushed.
	case fork == own.end && last < len(source.spans) && own.spans[last] == source.spans[last] && source.endOf(last) > own.end:
		return fmt.Sprintf("the member's WAL ends at %s, before WAL that the new primary has from it, so its data directory is an older copy", own.end)
	}
	return ""
}
