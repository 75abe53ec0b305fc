package audit

import (
	"fmt"
	"maps"
	"slices"
)

// maxFindings limits a Report. A rewritten chain has a finding for each record.
const maxFindings = 50

// Report is the result of a verification.
type Report struct {
	Sources []*Source `json:"sources"`
	// Findings lists changed, missing and reordered records. MoreFindings counts the ones that are left out.
	Findings     []string `json:"findings,omitempty"`
	MoreFindings int      `json:"moreFindings,omitempty"`
	// Unknown lists the checks that could not be made.
	Unknown []string `json:"unknown,omitempty"`
	// Proved and Head are empty if there are findings. NotProved lists what the given evidence can't show.
	Proved    []string `json:"proved,omitempty"`
	NotProved []string `json:"notProved,omitempty"`
	Head      string   `json:"head,omitempty"`
}

// Verifier merges sources into one chain. The zero value is ready to use.
type Verifier struct {
	// Noted has the sequences and hashes of records that somebody noted earlier.
	Noted []Record
	// Restores has the incarnations of the restores that are known to have undone records.
	Restores []uint
	// Current says that the leader's state was read after all copies and files, so no true record is newer.
	Current bool

	links  map[Position]link
	report Report
}

// link is what a Verifier keeps of a record.
type link struct {
	Position
	hash, previous  string
	restore, copied bool
	source          *Source
}

func (v *Verifier) found(format string, args ...any) {
	if len(v.report.Findings) == maxFindings {
		v.report.MoreFindings++
		return
	}
	add(&v.report.Findings, format, args...)
}

func add(list *[]string, format string, args ...any) {
	*list = append(*list, fmt.Sprintf(format, args...))
}

// Unknown records that a check could not be made.
func (v *Verifier) Unknown(format string, args ...any) { add(&v.report.Unknown, format, args...) }

// Report checks the merged records. Call it once, after the last source.
func (v *Verifier) Report() Report {
	chain := v.chain()
	witnessed := v.witnessed(chain)
	v.checkEnd()
	r := &v.report
	if len(r.Findings) > 0 {
		return *r
	}
	if len(chain) == 0 {
		v.Unknown("no source has a record; the trail begins with the first change at level %d", Level)
		return *r
	}
	first, head := chain[len(chain)-1].Sequence, chain[0]
	r.Head = Record{Position: head.Position, Hash: head.hash}.Head()
	add(&r.Proved, "the chain of %s is unbroken, and the sources agree where they overlap", span(first, head.Sequence))
	if first > 1 {
		add(&r.NotProved, "anything about %s, which no source has: give an older export with --copy", span(1, first-1))
	}
	if v.Current {
		add(&r.Proved, "the chain reaches the leader's newest record")
	} else {
		add(&r.NotProved, "that record %d is the last one: no leader confirmed it", head.Sequence)
	}
	if witnessed > 0 {
		add(&r.Proved, "up to record %d, the chain matches your --copy or --head", witnessed)
	}
	if witnessed < head.Sequence {
		add(&r.NotProved, "that nobody with control of all sources rewrote %s: no independent --copy or --head reaches that far",
			span(max(first, witnessed+1), head.Sequence))
	}
	add(&r.NotProved, "that nobody with control of all sources removed records after record %d", head.Sequence)
	return *r
}

// chain checks the link between each two records. It returns the records that lead to the newest one, newest first.
func (v *Verifier) chain() (chain []link) {
	rest := slices.SortedFunc(maps.Values(v.links), func(a, b link) int { return b.Compare(a.Position) })
	for i, l := range rest {
		if i+1 == len(rest) || l.restore {
			continue
		}
		if before := rest[i+1]; before.Sequence+1 < l.Sequence {
			v.found("missing: no source has %s intact", span(before.Sequence+1, l.Sequence-1))
		} else if before.Sequence+1 != l.Sequence || before.hash != l.previous {
			v.found("changed: record %d in %s does not follow record %d in %s", l.Sequence, l.source.Name, before.Sequence, before.source.Name)
		}
	}
	for len(rest) > 0 {
		l := rest[0]
		chain, rest = append(chain, l), rest[1:]
		if l.restore {
			rest = v.skipUndone(l, rest)
		}
	}
	return chain
}

// skipUndone returns the older records from the one at which a restore continues the chain.
func (v *Verifier) skipUndone(restore link, older []link) []link {
	n := slices.IndexFunc(older, func(l link) bool { return l.hash == restore.previous && l.Sequence+1 == restore.Sequence })
	if n < 0 {
		if slices.ContainsFunc(older, func(l link) bool { return l.Sequence < restore.Sequence }) {
			v.found("missing: no source has the record %d from which the restore continues", restore.Sequence-1)
			return nil
		}
		n = len(older)
	}
	add(&v.report.NotProved, "that the sources have all records between the restore in record %d and its backup", restore.Sequence)
	if n > 0 && !slices.Contains(v.Restores, uint(restore.Incarnation)) {
		v.Unknown("a restore undid %s in %s: if you know of that restore, add --accept-restore %d",
			span(older[n-1].Sequence, older[0].Sequence), older[0].source.Name, restore.Incarnation)
	}
	return older[n:]
}

// witnessed checks the noted heads, and returns the highest sequence for which there is independent evidence.
func (v *Verifier) witnessed(chain []link) (sequence uint64) {
	hasServer := slices.ContainsFunc(v.report.Sources, func(s *Source) bool { return s.origin == State })
	if i := slices.IndexFunc(chain, func(l link) bool { return l.copied }); i >= 0 && hasServer {
		sequence = min(chain[i].Sequence, v.newestState().Sequence)
	}
	for _, noted := range v.Noted {
		i := slices.IndexFunc(chain, func(l link) bool { return l.Sequence == noted.Sequence })
		switch {
		case i >= 0 && chain[i].hash == noted.Hash:
			sequence = max(sequence, noted.Sequence)
		case i >= 0:
			v.found("changed: record %d has another hash than --head: the trail was rewritten, or restored from an older backup", noted.Sequence)
		case len(chain) > 0 && noted.Sequence < chain[len(chain)-1].Sequence, hasServer && !v.Current:
			v.Unknown("record %d of --head is outside of what could be read: give an export with --copy", noted.Sequence)
		default:
			v.found("missing: no source has record %d, which --head names", noted.Sequence)
		}
	}
	return sequence
}

func (v *Verifier) newestState() (newest Position) {
	for _, s := range v.report.Sources {
		if s.origin == State && s.newest.Compare(newest) > 0 {
			newest = s.newest
		}
	}
	return newest
}

// checkEnd compares the end of each source with the end of the servers' state.
func (v *Verifier) checkEnd() {
	end := v.newestState()
	for _, s := range v.report.Sources {
		switch order := s.newest.Compare(end); {
		case order > 0 && v.Current:
			v.found("missing: the servers' trail ends at record %d, but there is a later record %d in %s", end.Sequence, s.newest.Sequence, s.Name)
		case order < 0 && s.origin == Copy:
			add(&v.report.NotProved, "that %s is complete: it ends at record %d, before the servers' record %d", s.Name, s.Last, end.Sequence)
		}
	}
}
