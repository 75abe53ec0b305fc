package server

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/federation/backup"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/process"
)

// raftFolder is the folder with the Raft log and the server's votes, inside its data folder.
const raftFolder = "raft"

// readsIn limits how long a backup waits for the leader and for this server's replica.
const readsIn = 10 * time.Second

// backups writes backups of the intent while the server runs.
type backups struct {
	*base
	// backedUp is when the last complete backup was sent, in Unix time.
	backedUp atomic.Int64
}

// BackUp writes a backup of the intent that contains at least everything acknowledged before the call (rule 2 of
// intent). It needs a leader at first, then writes from this server's replica while new commands are applied.
func (s *backups) BackUp(ctx context.Context, w io.Writer) error {
	write, err := s.backUp(ctx)
	if err != nil {
		return err
	}
	return write(w)
}

// backUp takes a consistent copy of the state, and returns a function that writes it.
func (s *backups) backUp(ctx context.Context) (write func(io.Writer) error, err error) {
	ctx, cancel := context.WithTimeout(ctx, readsIn)
	defer cancel()
	revision, err := s.backend.ReadRevision(ctx)
	if err == nil {
		err = s.machine.WaitRevision(ctx, revision)
	}
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	return s.copyState()
}

// copyState is like backUp for this server's replica as it is, which may be behind.
func (s *backups) copyState() (write func(io.Writer) error, err error) {
	_, _, term := s.node.Leader()
	return prepareBackup(s.machine, backup.Header{
		Cluster: s.node.Folder().Cluster, Server: s.config.Name, Term: term, Taken: time.Now(),
	})
}

// prepareBackup takes a consistent copy of a state machine, and returns a function that writes it under a header.
func prepareBackup(f *intent.FSM, h backup.Header) (write func(io.Writer) error, err error) {
	picture, about, err := f.Picture()
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	h = describing(about, h)
	return func(w io.Writer) error {
		defer picture.Release()
		return backup.Write(w, h, picture)
	}, nil
}

// describing completes a header with what the state records about itself.
func describing(about *intentpb.Header, h backup.Header) backup.Header {
	h.Level, h.Incarnation, h.Revision = about.GetLevel(), about.GetIncarnation(), about.GetRevision()
	h.Taken = h.Taken.UTC().Round(0)
	if h.Index == 0 {
		h.Index = about.GetApplied()
	}
	return h
}

// BackUpFolder writes a backup of a stopped server's data folder, and returns where its log ends. It doesn't change the
// folder. It returns a UsageError if the folder is in use, damaged, or no data folder.
func BackUpFolder(dataDir string, w io.Writer) (consensus.Tail, error) {
	f, tail, err := replay(dataDir, "")
	if err != nil {
		return tail, err
	}
	write, err := prepareBackup(f, backup.Header{
		Cluster: tail.Folder.Cluster, Server: tail.Node, Index: tail.Index, Term: tail.Term, Taken: time.Now(),
	})
	if err != nil {
		return tail, err
	}
	return tail, write(w)
}

// replay loads the state machine from a data folder.
func replay(dataDir, name string) (*intent.FSM, consensus.Tail, error) {
	f, err := intent.New(intent.Config{})
	if err != nil {
		return nil, consensus.Tail{}, err
	}
	tail, err := consensus.Replay(consensus.Config{ID: name, Dir: filepath.Join(dataDir, raftFolder)}, machine{f})
	switch {
	case err != nil:
		return nil, tail, process.Usagef("%s: %w", dataDir, err)
	case tail.Folder.Cluster == "" || f.Incarnation() == 0:
		return nil, tail, process.Usagef("%s: it holds no state, since its server has not joined an estate yet", dataDir)
	}
	return f, tail, nil
}

// MayBeLost explains what a single folder can't prove. An operator must know it before the folder's state becomes that
// of the estate.
func MayBeLost(t consensus.Tail) []string {
	said := []string{
		fmt.Sprintf("The folder of server %s contains the intent up to entry %d of term %d.", t.Node, t.Index, t.Term),
		"Later writes that other servers acknowledged, and that never reached this server, are missing.",
	}
	if behind := t.Index - t.SnapshotIndex; behind > 0 {
		said = append(said, fmt.Sprintf("One folder can't prove which of its last %d entries, after entry %d, a majority of the "+
			"servers had: the latest may never have been acknowledged.", behind, t.SnapshotIndex))
	}
	if t.CurrentTerm > t.Term {
		said = append(said, fmt.Sprintf("The server took part in term %d, but has no entries of it: there were later leaders, "+
			"and other servers may have their writes.", t.CurrentTerm))
	}
	return append(said, "If several servers survive, use the one with the highest term and, among those, the highest entry.")
}
