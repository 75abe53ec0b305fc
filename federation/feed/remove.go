package feed

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"slices"
)

// ErrRemoved means that the log was removed from its set.
var ErrRemoved = errors.New("feed was removed")

// Remove deletes a feed permanently, in memory and on the disk. Its cursors return one empty reset, and the whole set
// if the feed comes back. Watches report the feed as changed, and Get no longer finds it. Streams close it at both
// ends.
//
// The removed content doesn't come back. A small file keeps the position up to which this process showed the feed.
// Copies at or below that position are no longer accepted, even if other processes still hold one. If a writer
// publishes the feed again, it learns of that position as of any later one (rule 4), and begins above it. The owner
// must make sure that the feed isn't accepted while its old writer goes on, by FollowerConfig.Want and
// ServiceConfig.Authorize. Otherwise the feed comes back at once, above that position.
//
// An error means that the disk failed. The feed is then gone from memory, but may come back after a restart, until
// another call of Remove succeeds. Removing an unknown feed is no error. A feed that was added with Add is only taken
// out of the set.
func (s *Set) Remove(id ID) error { return s.remove(id, true) }

// Forget frees what a set in memory keeps of a removed feed. Older copies of the feed are then accepted again, and its cursors
// no longer continue with its next log. It is for sets whose feeds get new names all the time.
func (s *Set) Forget(id ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.removed, id)
	delete(s.readers, id)
}

// discard removes a copy without keeping its position. So whatever the writer sends next is accepted.
func (s *Set) discard(id ID) error { return s.remove(id, false) }

func (s *Set) remove(id ID, marked bool) error {
	s.mu.Lock()
	l, volatile := s.logs[id], s.volatile[id]
	delete(s.logs, id)
	delete(s.volatile, id)
	ended := s.removed[id]
	if l != nil {
		if r := s.readers[id]; r != nil {
			l.adopt(r)
		}
		s.readers[id] = l
		if known := l.markRemoved(); marked && !volatile && ended.Before(known) {
			ended = known
			s.removed[id] = known
		}
	}
	s.mu.Unlock()
	if l != nil {
		l.notifyRemoved()
	}
	if volatile || s.dir == "" {
		return nil
	}
	s.saving <- struct{}{}
	defer func() { <-s.saving }()
	delete(s.saved, id)
	if err := s.persistRemoval(id, ended); err != nil {
		return fmt.Errorf("remove feed %s: %w", id, err)
	}
	return nil
}

// Ended returns the feeds that were removed and haven't come back, sorted.
func (s *Set) Ended() []ID {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var ids []ID
	for id := range s.removed {
		if s.logs[id] == nil {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// ended returns the position up to which a feed was removed, or zero if it never was.
func (s *Set) ended(id ID) Position {
	if s.opts.broken.has(removalForgotten) {
		return Position{}
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.removed[id]
}

// markRemoved prevents all further changes of the log. It returns the position up to which the log was shown.
func (l *Log) markRemoved() Position {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.removed, l.role = true, copied
	l.table = newTable() // a caller that still has the log sees an empty one
	return l.pos
}

// notifyRemoved notifies the readers of a removed log.
func (l *Log) notifyRemoved() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.notify(moved | homed)
}

// Removed reports whether the log was removed from its set permanently.
func (l *Log) Removed() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.removed
}

// beginAbove makes a new log begin above the position up to which the feed was removed.
func (l *Log) beginAbove(ended Position) {
	if !ended.IsZero() {
		l.ended, l.highest = ended, Position{Incarnation: ended.Incarnation, Seq: ended.Seq + 1}
	}
}

// removedSuffix is the extension of the files that keep the position up to which a feed was removed.
const removedSuffix = ".removed"

// persistRemoval makes a removal permanent: it writes the removal's mark, and then deletes the snapshot. The caller has
// filled s.saving.
func (s *Set) persistRemoval(id ID, ended Position) error {
	if !ended.IsZero() {
		err := replaceFile(s.opts.FS, s.path(id, removedSuffix), func(w io.Writer) error {
			return writeRemoval(w, id, ended)
		})
		if err := errors.Join(err, s.opts.FS.SyncDir(s.dir)); err != nil {
			return err
		}
	}
	if err := s.opts.FS.Remove(s.path(id, snapshotSuffix)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return s.deleteJournal(id)
}

// deleteRemovalMark deletes the mark of a removal once there is a snapshot above it. The caller has filled s.saving.
func (s *Set) deleteRemovalMark(l *Log) error {
	s.mu.Lock()
	ended, marked := s.removed[l.id]
	marked = marked && s.logs[l.id] == l && ended.Before(l.Position())
	s.mu.Unlock()
	if !marked {
		return nil
	}
	path := s.path(l.id, removedSuffix)
	if err := s.opts.FS.SyncDir(s.dir); err != nil {
		return err
	}
	if err := s.opts.FS.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.logs[l.id] == l {
		delete(s.removed, l.id)
	}
	return nil
}

// loadRemoval reads the mark of a removal.
func (s *Set) loadRemoval(path, name string) error {
	f, err := s.opts.FS.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	id, ended, err := readRemoval(f)
	if err != nil {
		return err
	}
	if named, err := url.PathUnescape(name); err != nil || ID(named) != id {
		return fmt.Errorf("%w: it belongs to feed %s, not to the one that its name says", ErrCorrupt, id)
	}
	s.removed[id] = ended
	return nil
}

// finishRemovals completes removals that were interrupted after the mark was written.
func (s *Set) finishRemovals() error {
	for id, ended := range s.removed {
		if l := s.logs[id]; l != nil && !ended.Before(l.pos) {
			delete(s.logs, id)
			delete(s.saved, id)
			if err := s.persistRemoval(id, Position{}); err != nil {
				return fmt.Errorf("feeds: remove feed %s: %w", id, err)
			}
		}
	}
	return nil
}
