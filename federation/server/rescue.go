package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"pentad.dev/pentad/process"
)

// rescueFile is the backup that a server leaves in its data folder after its log was deleted.
const rescueFile = "rescued.backup"

var errLogDeleted = errors.New("the Raft log was deleted or moved while the server ran")

func (s *Server) logDeleted() bool {
	_, err := os.Stat(filepath.Join(s.config.DataDir, raftFolder))
	return errors.Is(err, fs.ErrNotExist)
}

// watchLog fails when the log's folder is gone. Writes to its open files would still succeed, and be acknowledged.
func (s *Server) watchLog(ctx context.Context) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()

	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			if s.logDeleted() {
				return errLogDeleted
			}
		}
	}
}

// rescue saves the state of a server that has stopped without its log, because its memory may hold the last copy.
// It returns the error with which the server ends.
func (s *Server) rescue() error {
	if s.machine.Incarnation() == 0 {
		return errLogDeleted
	}

	path := filepath.Join(s.config.DataDir, rescueFile)
	if err := s.saveState(path); err != nil {
		return fmt.Errorf("%w, and its state could not be saved: %w", errLogDeleted, err)
	}
	return rescuedIn(path)
}

func (s *Server) saveState(path string) error {
	write, err := s.copyState()
	if err != nil {
		return err
	}

	var content bytes.Buffer
	if err := errors.Join(write(&content), os.MkdirAll(filepath.Dir(path), 0o700)); err != nil {
		return err
	}
	return process.ReplaceFile(path, content.Bytes(), 0o600)
}

// checkNotRescued keeps a supervisor's restart from beginning an empty estate in place of the deleted one.
func (c *Config) checkNotRescued() error {
	path := filepath.Join(c.DataDir, rescueFile)
	if _, err := os.Stat(path); err == nil {
		return &process.UsageError{Err: rescuedIn(path)}
	}
	return nil
}

func rescuedIn(path string) error {
	return fmt.Errorf("%w, and its state was saved in %s: move that file elsewhere and empty the folder; then let this server "+
		"join again as after a lost disk, or, if no majority is left, run `pentad restore` with that file", errLogDeleted, path)
}
