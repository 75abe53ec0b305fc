package load

import (
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"pentad.dev/pentad/federation/feed"
)

// Report has the calls of one data plane to one target since its last report.
type Report struct {
	Service string
	Target  Target
	Counts  Counts
	Period  Period
}

// Writer counts the reports of one relay's data planes, and writes the relay's load feed. Any goroutine may call its methods.
type Writer struct {
	log     *feed.Log
	started time.Time

	mu    sync.Mutex
	meter *meter

	// writing guards the fields below. Reports don't wait for it.
	writing sync.Mutex
	// records has the content of the feed, for a new incarnation.
	records map[[2]string][]byte
}

// NewWriter returns a Writer that calculates rates for steps of the given length, which must be above 0. It leaves the feed
// without a position until the first call of Write.
func NewWriter(log *feed.Log, step time.Duration) *Writer {
	return &Writer{log: log, started: time.Now(), meter: newMeter(step), records: map[[2]string][]byte{}}
}

// Add counts reports. The caller must limit services and targets, because each takes memory for some minutes.
func (w *Writer) Add(reports []Report) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Since(w.started)
	for _, r := range reports {
		w.meter.add(r.Service, r.Target, r.Counts, now, r.Period)
	}
}

// Next returns the time until the present step ends. Call Write then.
func (w *Writer) Next() time.Duration { return w.meter.step - time.Since(w.started)%w.meter.step }

// Write writes the status and all changed figures in one commit. If nothing has changed, it makes no commit.
func (w *Writer) Write(s Status) error { return w.write(s, w.meter.changes) }

// WriteEarly writes the status and the totals of some services before the step ends.
func (w *Writer) WriteEarly(s Status, services []string) error {
	return w.write(s, func(now time.Duration) map[string]calls { return w.meter.early(services, now) })
}

func (w *Writer) write(s Status, figures func(now time.Duration) map[string]calls) error {
	w.writing.Lock()
	defer w.writing.Unlock()
	w.mu.Lock()
	changed := figures(time.Since(w.started))
	w.mu.Unlock()
	changes, err := changesOf(s, changed)
	if err != nil {
		return err
	}
	for _, c := range changes {
		if key := [2]string{c.Kind, c.Key}; c.Value == nil {
			delete(w.records, key)
		} else {
			w.records[key] = c.Value
		}
	}
	// If a server has removed the feed, it asks for a higher position.
	if at, highest := w.log.Position(), w.log.Highest(); at.IsZero() || at.Before(highest) {
		var whole []feed.Change
		for key, value := range w.records {
			whole = append(whole, feed.Change{Kind: key[0], Key: key[1], Value: value})
		}
		_, err = w.log.Begin(feed.NextIncarnation(time.Now().UnixMilli(), at.Incarnation, highest.Incarnation, rand.Uint64()), whole)
		return err
	}
	_, err = w.log.Commit(changes...)
	return err
}

func changesOf(s Status, changed map[string]calls) ([]feed.Change, error) {
	status, err := encodeStatus(s)
	changes := []feed.Change{{Kind: kindRelay, Key: kindRelay, Value: status}}
	for service, c := range changed {
		change := feed.Change{Kind: kindService, Key: service}
		if len(c.rows) > 0 {
			var failed error
			change.Value, failed = encodeCalls(c)
			err = errors.Join(err, failed)
		}
		changes = append(changes, change)
	}
	return changes, err
}
