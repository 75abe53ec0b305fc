package feed

import (
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"net/url"
	"time"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/feed/feedpb"
)

const (
	// journalSuffix is the extension of the file with the changes since a feed's snapshot. Each entry is a length, a
	// feedpb.Frame and a checksum. The checksum covers the snapshot and all frames so far, so a journal never applies to
	// another snapshot.
	journalSuffix = ".journal"
	// journalAge is how long a change is only in the journal. It limits what a build without journals misses after a crash.
	journalAge = 10 * time.Minute
	// journalWord is the size of a length and of a checksum.
	journalWord = 8
)

// onDisk describes the files of one log.
type onDisk struct {
	log *Log
	// stored is the state that snapshot and journal give together.
	stored
	sum *xxhash.Digest
	// room is how many bytes the journal may still grow. It begins as the snapshot's size, and is 0 if the journal's end
	// may be damaged.
	room int
	// journal is true if there may be a journal. begun is when it was created.
	journal bool
	begun   time.Duration
}

// Write takes the bytes of the snapshot.
func (d *onDisk) Write(snapshot []byte) (int, error) {
	d.room += len(snapshot)
	return d.sum.Write(snapshot)
}

// changesSince returns the changes after a saved state, or nil if only a snapshot can express them.
func (l *Log) changesSince(saved stored) *feedpb.Frame {
	l.mu.RLock()
	defer l.mu.RUnlock()
	b, ok := l.since(saved.position, l.floor, Filter{}, false)
	if !ok || b.Reset || l.removed || l.generation != saved.generation || l.label != saved.label {
		return nil
	}
	frame := &feedpb.Frame{To: positionProto(b.To), Seal: uint64(l.table.seal)}
	for _, r := range b.Records {
		frame.Records = append(frame.Records, recordProto(r))
	}
	return frame
}

// extendJournal appends what isn't saved yet to the journal. It returns false if the log needs a new snapshot instead.
func (s *Set) extendJournal(d *onDisk) (bool, error) {
	disk, ok := s.opts.FS.(appender)
	if !ok || d.room == 0 || d.journal && s.opts.Now()-d.begun >= journalAge {
		return false, nil
	}
	if d.stored == d.log.stored() {
		return true, nil
	}
	frame := d.log.changesSince(d.stored)
	room := d.room - proto.Size(frame) - 2*journalWord
	if frame == nil || room < 0 {
		return false, nil
	}
	d.room = 0 // until the entry is on disk
	body, err := proto.Marshal(frame)
	if err != nil {
		return false, err
	}
	d.sum.Write(body)
	entry := binary.BigEndian.AppendUint64(nil, uint64(len(body)))
	entry = binary.BigEndian.AppendUint64(append(entry, body...), d.sum.Sum64())
	open := disk.Append
	if !d.journal {
		open, d.journal, d.begun = s.opts.FS.Create, true, s.opts.Now()
	}
	f, err := open(s.path(d.log.id, journalSuffix))
	if err != nil {
		return false, err
	}
	_, err = f.Write(entry)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return false, err
	}
	d.position, d.room = positionOf(frame.GetTo()), room
	return true, nil
}

// deleteJournal deletes a journal whose snapshot was replaced or deleted. It first makes that change durable, because the
// old snapshot alone would be a step back.
func (s *Set) deleteJournal(id ID) error {
	if err := s.opts.FS.SyncDir(s.dir); err != nil {
		return err
	}
	if err := s.opts.FS.Remove(s.path(id, journalSuffix)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// loadJournal applies a journal to the log from its snapshot, which was loaded before. The next save replaces both files.
func (s *Set) loadJournal(path, name string) error {
	id, err := url.PathUnescape(name)
	d := s.saved[ID(id)]
	if err != nil || d == nil {
		return s.opts.FS.Remove(path)
	}
	f, err := s.opts.FS.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	entries, err := io.ReadAll(io.LimitReader(f, int64(d.room)))
	if err != nil {
		return err
	}
	if rest := d.replay(entries); len(rest) > 0 {
		s.opts.Log.Warn("the end of a journal is incomplete, damaged or outdated: its feed starts without it, and catches up from its peers",
			"path", path, "bytes", len(rest), "position", d.log.Position().String())
	}
	d.stored, d.journal, d.room = d.log.stored(), true, 0
	return nil
}

// replay applies entries up to the first invalid one, and returns the rest.
func (d *onDisk) replay(entries []byte) []byte {
	for len(entries) >= 2*journalWord {
		size := binary.BigEndian.Uint64(entries)
		if size > uint64(len(entries)-2*journalWord) {
			break
		}
		body, rest := entries[journalWord:][:size], entries[journalWord+size:]
		d.sum.Write(body)
		if binary.BigEndian.Uint64(rest) != d.sum.Sum64() || !d.log.applyEntry(body) {
			break
		}
		entries = rest[journalWord:]
	}
	return entries
}

// applyEntry applies the frame of a journal's entry like a batch from a peer: as a whole, and only if its seal is right.
func (l *Log) applyEntry(body []byte) bool {
	var frame feedpb.Frame
	if proto.Unmarshal(body, &frame) != nil {
		return false
	}
	b := &batch{from: l.Position(), to: positionOf(frame.GetTo()), filter: l.Filter(), sealed: true, seal: Seal(frame.GetSeal())}
	last := b.from
	for _, r := range frame.GetRecords() {
		n, err := nodeOf(r)
		if err != nil || n.At.Before(last) || b.to.Before(n.At) {
			return false
		}
		b.nodes, last = append(b.nodes, n), n.At
	}
	return l.apply(b) == applied
}
