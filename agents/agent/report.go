package agent

import (
	"errors"
	"log/slog"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// errNoAnswer is reported for a source until it has answered.
var errNoAnswer = errors.New("the source has not answered yet: its last published content stays in force")

// maxError is the longest error text in a report, in bytes.
const maxError = 4096

// report is the state of one source in the cluster's feed of reports. It is written only when it changes.
type report struct {
	source string
	writer *writer // the writer of the feed of reports
	logger *slog.Logger

	mu sync.Mutex
	// read is the last error that the source passed to Problem. stopped is the reason why its last Run ended.
	read, stopped error
	answered      bool
	// counts has the result of tally for each existing record.
	counts    map[string]int
	services  int
	endpoints int
}

func (r *report) problem(err error) {
	r.change(func() { r.read = err })
}

func (r *report) ended(err error) {
	r.change(func() { r.stopped = err })
}

func (r *report) replaced(count map[string]int) {
	r.change(func() {
		r.answered, r.stopped = true, nil
		r.counts, r.services, r.endpoints = map[string]int{}, 0, 0
		r.add(count)
	})
}

func (r *report) applied(count map[string]int) {
	r.change(func() { r.add(count) })
}

func (r *report) add(count map[string]int) {
	for key, n := range count {
		if old, there := r.counts[key]; there {
			r.count(old, -1)
			delete(r.counts, key)
		}
		if n != gone {
			r.count(n, 1)
			r.counts[key] = n
		}
	}
}

func (r *report) count(n, sign int) {
	if n == aService {
		r.services += sign
	} else {
		r.endpoints += sign * n
	}
}

func (r *report) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
	change, err := r.record()
	if err == nil {
		err = r.writer.commit(change)
	}
	if err != nil && !errors.Is(err, feed.ErrNotWriter) {
		r.logger.Error("can't write the report about the source", "source", r.source, "error", err)
	}
}

// record returns the current report. The caller holds the lock.
func (r *report) record() (feed.Change, error) {
	message := &modelpb.SourceReport{
		Source: r.source, Services: uint32(r.services), Endpoints: uint32(r.endpoints), State: r.state(),
	}
	if err := r.trouble(); err != nil {
		text := strings.ReplaceAll(err.Error(), "\n", "; ") // other processes show it in a line
		message.Error = strings.ToValidUTF8(text[:min(len(text), maxError)], "")
	}
	value, err := model.Encode(message)
	return feed.Change{Kind: model.KindSourceReport, Key: r.source, Value: value}, err
}

func (r *report) trouble() error {
	switch {
	case r.read != nil || r.stopped != nil:
		return errors.Join(r.read, r.stopped)
	case !r.answered:
		return errNoAnswer
	}
	return nil
}

// state returns the state of the source for programs. trouble returns it for people.
func (r *report) state() modelpb.SourceState {
	switch {
	case !r.answered:
		return modelpb.SourceState_SOURCE_STATE_WAITING
	case r.stopped != nil || errors.Is(r.read, source.ErrLost):
		return modelpb.SourceState_SOURCE_STATE_LOST
	case r.read != nil:
		return modelpb.SourceState_SOURCE_STATE_REFUSED
	}
	return modelpb.SourceState_SOURCE_STATE_READ
}

// ReportStore writes the report about this cluster's member of a store to the feed of reports. Nil deletes it. An unchanged report
// is not written again. Any goroutine may call ReportStore. It fails with feed.ErrNotWriter until Run has begun the feed; then call
// it again.
func (a *Agent) ReportStore(store string, report *modelpb.StoreReport) error {
	if report != nil {
		report.Error = strings.ToValidUTF8(report.Error[:min(len(report.Error), maxError)], "")
	}
	return a.writeReport(model.KindStoreReport, store, report)
}

// ReportFindings writes the findings of a member's keeper to the feed of reports, as ReportStore does for its report. Below level 4 the feed
// doesn't have the record.
func (a *Agent) ReportFindings(store string, findings *modelpb.StoreFindings) error {
	return a.writeReport(model.KindStoreFindings, store, findings)
}

// ReportShift writes the report about a running shift to the feed of reports, as ReportStore does for a store. Below level 4 the feed
// doesn't have the record.
func (a *Agent) ReportShift(shift string, report *modelpb.ShiftReport) error {
	return a.writeReport(model.KindShiftReport, shift, report)
}

// ReportApplication writes an encoded application.Report to the feed of reports, as ReportStore does for a store. Relays don't get it.
func (a *Agent) ReportApplication(key string, report []byte) error {
	return a.reports.commit(feed.Change{Kind: application.KindReport, Key: key, Value: report})
}

// ReportJSON writes an encoded report about hooks, webhooks or Entries to the feed of reports, as ReportStore does for a store.
// Relays don't get it.
// Below the level of its kind, the feed doesn't have the record.
func (a *Agent) ReportJSON(kind, key string, report []byte) error {
	return a.reports.commit(feed.Change{Kind: kind, Key: key, Value: report})
}

// writeReport checks a report, and writes it to the feed of reports. A nil pointer deletes the record.
func (a *Agent) writeReport(kind, key string, report proto.Message) (err error) {
	change := feed.Change{Kind: kind, Key: key}
	if report.ProtoReflect().IsValid() {
		if change.Value, err = model.Encode(report); err != nil {
			return err
		}
		if err := model.Check(kind, key, change.Value); err != nil {
			return err
		}
	}
	return a.reports.commit(change)
}
