package agent

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/entry"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/hook"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/internal/foundation/storehook"
)

const (
	// maxRounds is how often a reader may be ahead of a writer within roundsIn before the writer stops. Once is normal after a lost
	// disk. If it happens again and again, another agent with the same identity writes the feed.
	maxRounds = 5
	roundsIn  = time.Minute
)

// ErrOutbid stops an agent if another agent writes the same feeds.
var ErrOutbid = errors.New("another agent writes this cluster's feeds")

// writer is the only writer of one feed. Its lock orders commits and new incarnations. So no commit is lost between the reading of
// the whole set and the incarnation that begins with it.
type writer struct {
	log          *feed.Log
	incarnations *incarnations
	logger       *slog.Logger
	// givesWay is Config.GivesWay.
	givesWay func() bool

	mu     sync.Mutex
	begun  bool
	rounds []time.Time
	// level is the estate's level. If it is too low for some fields of a record, the feed has the record without them, and full has
	// the complete value.
	level uint32
	full  map[recordID][]byte
}

// recordID names a record of a feed.
type recordID struct{ kind, key string }

// replace sets the whole content of the feed. The first call begins an incarnation with it (rules 2 and 3). Later calls commit the
// differences.
func (w *writer) replace(whole []feed.Change) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	trimmed, full, err := w.trim(whole)
	if err != nil {
		return err
	}
	if !w.begun {
		trimmed = slices.DeleteFunc(trimmed, func(c feed.Change) bool { return c.Value == nil })
		err = w.begin(trimmed)
	} else {
		named := make(map[recordID]bool, len(whole))
		for _, c := range whole {
			named[recordID{c.Kind, c.Key}] = true
		}
		for r := range w.log.All() {
			if !named[recordID{r.Kind, r.Key}] {
				trimmed = append(trimmed, feed.Change{Kind: r.Kind, Key: r.Key})
			}
		}
		_, err = w.log.Commit(trimmed...)
	}
	if err == nil {
		w.full = full
	}
	return err
}

// commit writes changes to the feed. The log ignores records that have not changed.
func (w *writer) commit(changes ...feed.Change) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	trimmed, full, err := w.trim(changes)
	if err != nil {
		return err
	}
	if _, err := w.log.Commit(trimmed...); err != nil {
		return err
	}
	for _, c := range changes {
		delete(w.full, recordID{c.Kind, c.Key})
	}
	maps.Copy(w.full, full)
	return nil
}

// trim removes from records what needs a higher level than the estate's. It also returns the complete values of these records.
func (w *writer) trim(changes []feed.Change) (trimmed []feed.Change, full map[recordID][]byte, err error) {
	trimmed, full = slices.Clone(changes), map[recordID][]byte{}
	for i, c := range changes {
		if trimmed[i].Value, err = model.Trim(w.level, c.Kind, c.Value); err != nil {
			return nil, nil, err
		}
		if w.level < v1alpha1.RecoveriesLevel && (c.Kind == hook.KindReport || c.Kind == entry.KindReport) {
			trimmed[i].Value = nil
		}
		if w.level < storehook.Level && c.Kind == storehook.KindReport {
			trimmed[i].Value = nil
		}
		if !bytes.Equal(trimmed[i].Value, c.Value) {
			full[recordID{c.Kind, c.Key}] = c.Value
		}
	}
	return trimmed, full, nil
}

// setLevel writes all records again for another level of the estate.
func (w *writer) setLevel(level uint32) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	was := w.level
	w.level = level
	if !w.begun {
		return nil
	}
	var whole []feed.Change
	for r := range w.log.All() {
		if _, less := w.full[recordID{r.Kind, r.Key}]; !less {
			whole = append(whole, feed.Change{Kind: r.Kind, Key: r.Key, Value: r.Value})
		}
	}
	for id, value := range w.full {
		whole = append(whole, feed.Change{Kind: id.kind, Key: id.key, Value: value})
	}
	trimmed, full, err := w.trim(whole)
	if err == nil {
		_, err = w.log.Commit(trimmed...)
	}
	if err != nil {
		w.level = was
		return err
	}
	w.full = full
	return nil
}

// ahead follows rule 4. A reader has a higher position than this writer, so it would ignore this writer for ever. Therefore the
// feed begins again above that position. This is safe because this process has locked the data folder since before its first write.
func (w *writer) ahead(stated feed.Position) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.begun || !w.log.Position().Before(stated) {
		return nil // not begun: begin reads the position from the log's Highest. Not above: an earlier call has handled it
	}
	now := time.Now()
	if stated.Incarnation == w.log.Position().Incarnation {
		// The position is from this run: the feed was removed with its Cluster, which is declared again. There is no other writer.
		return w.begin(w.whole())
	}
	if w.givesWay != nil && w.givesWay() {
		return fmt.Errorf("feed %s: %w: another replica has taken over, and began it at %s", w.log.ID(), ErrOutbid, stated)
	}
	w.rounds = slices.DeleteFunc(w.rounds, func(t time.Time) bool { return now.Sub(t) > roundsIn })
	if len(w.rounds) == maxRounds {
		return fmt.Errorf("feed %s: %w: readers were ahead %d times within %s, now at %s; stop one of the agents, "+
			"or configure another cluster for it", w.log.ID(), ErrOutbid, maxRounds, roundsIn, stated)
	}
	w.rounds = append(w.rounds, now)
	w.logger.Warn("a reader is ahead of this agent: the feed begins again with a higher incarnation",
		"feed", w.log.ID(), "position", w.log.Position().String(), "stated", stated.String())
	return w.begin(w.whole())
}

// whole returns the content of the feed. The caller holds the lock.
func (w *writer) whole() (whole []feed.Change) {
	for r := range w.log.All() {
		whole = append(whole, feed.Change{Kind: r.Kind, Key: r.Key, Value: r.Value})
	}
	return whole
}

// beginLower begins the feed again with a lower incarnation, because readers refuse the current one, from a time when the clock was
// ahead.
func (w *writer) beginLower() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.begun {
		return nil
	}
	w.incarnations.forget(w.log.ID())
	position, err := w.log.BeginAgain(w.incarnations.next(w.log.ID(), 0), w.whole())
	w.logger.Info("feed begun", "feed", w.log.ID(), "position", position.String(), "records", w.log.Len())
	return err
}

// begin begins a new incarnation with the whole set. The caller holds the lock.
func (w *writer) begin(whole []feed.Change) error {
	for {
		incarnation := w.incarnations.next(w.log.ID(), w.log.Highest().Incarnation)
		position, err := w.log.Begin(incarnation, whole)
		if errors.Is(err, feed.ErrPosition) && w.log.Highest().Incarnation >= incarnation {
			if w.incarnations.broken.reuseIncarnation.Active() {
				return err
			}
			continue // meanwhile, a reader reported a higher position
		}
		if err != nil {
			return err
		}
		w.begun = true
		w.logger.Info("feed begun", "feed", w.log.ID(), "position", position.String(), "records", w.log.Len())
		return nil
	}
}
