package load

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"pentad.dev/pentad/federation/feed"
)

// A load feed also has one record with the problems of its relay, as a JSON array. Older relays don't write it, and older servers skip it.
const kindProblems = "problems"

const (
	// OmissionsLevel is the level from which relays set Problem.LoadTestRefused and Problem.IgnoredShift.
	OmissionsLevel = 6
	// MaxProblems limits the problems that one relay reports.
	MaxProblems = 200
	// maxMessage limits the message of a problem, in bytes. With it, the record fits into a feed however JSON escapes it.
	maxMessage = 512
)

// Problem is something that a relay can't give its data planes.
type Problem struct {
	// Service is empty if the problem concerns no single service.
	Service string `json:"service,omitempty"`
	// Reason is a reason of the condition Served.
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// LoadTestRefused means that the routes leave out the load test. IgnoredShift names a TrafficShift that they leave out.
	LoadTestRefused bool   `json:"loadTestRefused,omitempty"`
	IgnoredShift    string `json:"ignoredShift,omitempty"`
}

// SetProblems replaces the problems in the feed. Put the worst first, because those after MaxProblems are only counted.
func (w *Writer) SetProblems(all []Problem) error { return w.setJSON(kindProblems, bounded(all)) }

// setJSON replaces the only record of a kind.
func (w *Writer) setJSON(kind string, content any) error {
	value, err := json.Marshal(content)
	if err != nil {
		return err
	}
	w.writing.Lock()
	defer w.writing.Unlock()
	w.records[[2]string{kind, kind}] = value
	if at := w.log.Position(); at.IsZero() || at.Before(w.log.Highest()) {
		return nil // the next Write begins the feed
	}
	_, err = w.log.Commit(feed.Change{Kind: kind, Key: kind, Value: value})
	return err
}

// bounded returns a copy of problems within the limits. Messages quote data planes and end up in terminals, so they lose control characters.
func bounded(all []Problem) []Problem {
	out := append([]Problem{}, all[:min(len(all), MaxProblems)]...)
	if last := MaxProblems - 1; len(all) > MaxProblems {
		out[last] = Problem{Reason: all[last].Reason, Message: fmt.Sprintf("%d more problems: see the relay's /status", len(all)-last)}
	}
	line := func(text string, limit int) string {
		return strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text[:min(len(text), limit)], ""), unicode.IsControl), " ")
	}
	for i, p := range out {
		out[i] = Problem{
			Service:         line(p.Service, maxName),
			Reason:          line(p.Reason, maxName),
			Message:         line(p.Message, maxMessage),
			LoadTestRefused: p.LoadTestRefused,
			IgnoredShift:    line(p.IgnoredShift, maxName),
		}
	}
	return out
}

// Problems returns the problems of each relay that reports them, by CLUSTER/NAME. A relay without problems has an empty entry. A relay has
// no entry if its feed is gone, or has no readable report.
func (r *Reader) Problems() map[string][]Problem {
	all := map[string][]Problem{}
	for _, id := range r.set.IDs() {
		relay, valid := RelayOf(id)
		log, held := r.set.Get(id)
		if !valid || !held {
			continue
		}
		var reported []Problem
		if record, ok := log.Get(kindProblems, kindProblems); ok && json.Unmarshal(record.Value, &reported) == nil {
			all[relay] = slices.Concat(all[relay], bounded(reported)) // replicas share a name
		}
	}
	return all
}
