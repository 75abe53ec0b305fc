package feed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
)

// snapshotSuffix is the extension of snapshots in a set's directory. The rest of the file name is the feed's escaped
// name.
const snapshotSuffix = ".feed"

// load reads the snapshots in the set's directory. It renames the files that it can't read completely.
func (s *Set) load() error {
	if err := s.opts.FS.MkdirAll(s.dir); err != nil {
		return fmt.Errorf("feeds: %w", err)
	}
	names, err := s.opts.FS.ReadDir(s.dir)
	if err != nil {
		return fmt.Errorf("feeds: %w", err)
	}
	slices.Sort(names) // a snapshot comes before its journal
	for _, file := range names {
		path := filepath.Join(s.dir, file)
		var err error
		if name, ok := strings.CutSuffix(file, snapshotSuffix); ok {
			err = s.loadSnapshot(path, name)
		} else if name, ok := strings.CutSuffix(file, journalSuffix); ok {
			err = s.loadJournal(path, name)
		} else if name, ok := strings.CutSuffix(file, removedSuffix); ok {
			err = s.loadRemoval(path, name)
		} else if strings.HasSuffix(file, snapshotSuffix+newSuffix) || strings.HasSuffix(file, removedSuffix+newSuffix) {
			err = s.opts.FS.Remove(path) // left over from an interrupted save
		}
		if errors.Is(err, ErrCorrupt) {
			aside := path + ".corrupt"
			if moved := s.opts.FS.Rename(path, aside); moved != nil {
				return fmt.Errorf("feeds: %s: %w; and it cannot be renamed: %w", path, err, moved)
			}
			s.opts.Log.Error("a damaged file was set aside: its feed starts empty", "path", aside, "error", err)
		} else if err != nil {
			return fmt.Errorf("feeds: %s: %w", path, err)
		}
	}
	return s.finishRemovals()
}

func (s *Set) loadSnapshot(path, name string) error {
	f, err := s.opts.FS.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	d := &onDisk{sum: xxhash.New()}
	l, err := readSnapshot(io.TeeReader(f, d), s.opts)
	if err != nil {
		return err
	}
	if id, err := url.PathUnescape(name); err != nil || ID(id) != l.id {
		return fmt.Errorf("%w: it contains feed %s, not the one that its name says", ErrCorrupt, l.id)
	}
	l.observer = s.observe
	d.log, d.stored = l, l.stored()
	s.logs[l.id], s.saved[l.id] = l, d
	return nil
}

// path returns the path of one of a feed's files.
func (s *Set) path(id ID, suffix string) string {
	return filepath.Join(s.dir, url.PathEscape(string(id))+suffix)
}

// saveMode says where a save may put changes.
type saveMode bool

const (
	toJournal  saveMode = false // if they fit
	toSnapshot saveMode = true
)

// save writes what the disk lacks of a log. The caller has filled s.saving.
func (s *Set) save(l *Log, mode saveMode) error {
	if d := s.saved[l.id]; d != nil && d.log == l {
		if !d.journal && d.stored == l.stored() {
			return nil
		}
		if mode == toJournal {
			if done, err := s.extendJournal(d); done || err != nil {
				return err
			}
		}
	}
	return s.saveSnapshot(l)
}

// saveSnapshot replaces the feed's snapshot in one step: after a crash either the old or the new one is there.
func (s *Set) saveSnapshot(l *Log) error {
	old, d := s.saved[l.id], &onDisk{log: l, sum: xxhash.New()}
	if old != nil {
		old.room = 0 // after a failure, it is unknown which snapshot a journal would continue
	}
	err := replaceFile(s.opts.FS, s.path(l.id, snapshotSuffix), func(w io.Writer) (err error) {
		d.stored, err = l.writeSnapshot(io.MultiWriter(w, d))
		return err
	})
	if err == nil && old != nil && old.journal {
		err = s.deleteJournal(l.id)
	}
	if err == nil {
		err = s.deleteRemovalMark(l)
	}
	if err == nil {
		s.saved[l.id] = d
	}
	return err
}

// newSuffix is the extension of a file that is being written.
const newSuffix = ".new"

// replaceFile writes a file next to path, syncs it, and renames it. The caller must sync the directory.
func replaceFile(fs FS, path string, write func(io.Writer) error) (err error) {
	f, err := fs.Create(path + newSuffix)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, fs.Remove(path+newSuffix))
		}
	}()
	if err := errors.Join(write(f), f.Sync(), f.Close()); err != nil {
		return err
	}
	return fs.Rename(path+newSuffix, path)
}

// Save writes the feed's snapshot now. A writer calls it before it uses a new incarnation.
func (s *Set) Save(id ID) error {
	if s.dir == "" {
		return nil
	}
	_, err := s.saveOne(id, toSnapshot)
	return errors.Join(err, s.opts.FS.SyncDir(s.dir))
}

// saveOne saves a feed, and reports whether it has a journal now.
func (s *Set) saveOne(id ID, mode saveMode) (bool, error) {
	s.saving <- struct{}{} // before the feed is looked up, because a feed that is removed meanwhile must not be written again
	defer func() { <-s.saving }()
	s.mu.RLock()
	l, volatile := s.logs[id], s.volatile[id]
	s.mu.RUnlock()
	if l == nil || volatile || l.Position().IsZero() {
		return false, nil
	}
	if err := s.save(l, mode); err != nil {
		return false, fmt.Errorf("save feed %s: %w", id, err)
	}
	return s.saved[id].journal, nil
}

// Run saves the changes of feeds until ctx is done, and then leaves a complete snapshot of each feed. It logs a failed
// save and tries again. It returns the error of the last save.
func (s *Set) Run(ctx context.Context) error {
	watch := s.watch(moved | labelled)
	defer watch.Close()
	if s.dir == "" {
		<-ctx.Done()
		return nil
	}
	d := saver{set: s, dirty: map[ID]bool{}}
	pause := time.NewTimer(0)
	defer pause.Stop()
	for {
		select {
		case <-ctx.Done():
			d.note(watch.Changed())
			return d.saveAll(toSnapshot)
		case <-pause.C:
		}
		select {
		case <-ctx.Done():
			d.note(watch.Changed())
			return d.saveAll(toSnapshot)
		case <-watch.C():
		case <-d.retry():
		}
		began := time.Now()
		d.note(watch.Changed())
		if err := d.saveAll(toJournal); err != nil {
			s.opts.Log.Error("cannot save feeds: trying again", "error", err)
		}
		// Saving may take at most a twentieth of the time, even if the feeds are large.
		pause.Reset(max(s.opts.SaveInterval, 20*time.Since(began)))
	}
}

type saver struct {
	set   *Set
	dirty map[ID]bool // the feeds whose snapshots are behind
}

func (d *saver) note(ids []ID) {
	for _, id := range ids {
		d.dirty[id] = true
	}
}

func (d *saver) saveAll(mode saveMode) error {
	var errs []error
	for id := range d.dirty {
		if journal, err := d.set.saveOne(id, mode); err != nil {
			errs = append(errs, err)
		} else if !journal {
			delete(d.dirty, id)
		}
	}
	return errors.Join(append(errs, d.set.opts.FS.SyncDir(d.set.dir))...)
}

// retry returns a channel that fires when something is left to be saved.
func (d *saver) retry() <-chan time.Time {
	if len(d.dirty) == 0 {
		return nil
	}
	return time.After(time.Second)
}
