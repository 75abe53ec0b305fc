package ledger

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"pentad.dev/pentad/unitization/fence"
)

// The files of a journal.
const (
	movesFile        = "moves.jsonl"
	acknowledgedFile = "acknowledged"
)

// journal keeps a member's measurements, and the evidence for them, across restarts.
type journal struct {
	movesFile, acknowledgedFile *os.File

	moves []fence.Move
	// acknowledged is the last index that the member has committed as the primary. It is 0 if there is no record.
	acknowledged uint64
}

// open reads the journal in a directory. The caller must close its files, also after an error.
func (j *journal) open(dir string) (err error) {
	j.movesFile, err = os.OpenFile(filepath.Join(dir, movesFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	j.acknowledgedFile, err = os.OpenFile(filepath.Join(dir, acknowledgedFile), os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}

	return errors.Join(j.readMoves(), j.readAcknowledged())
}

func (j *journal) readMoves() error {
	path := j.movesFile.Name()
	if err := cutLine(path); err != nil {
		return err
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}

	for line := range bytes.Lines(data) {
		var move fence.Move
		if err := json.Unmarshal(line, &move); err != nil {
			return fmt.Errorf("%s: line %d: %w", path, len(j.moves)+1, err)
		}
		j.moves = append(j.moves, move)
	}
	return nil
}

// readAcknowledged treats a damaged file like an empty one, so the member's next loss stays unknown.
func (j *journal) readAcknowledged() error {
	data, err := os.ReadFile(j.acknowledgedFile.Name())
	if err != nil {
		return err
	}

	digits, _, _ := bytes.Cut(data, []byte(" "))
	if index, err := strconv.ParseUint(string(digits), 10, 64); err == nil && bytes.Equal(slot(index), data) {
		j.acknowledged = index
	}
	return nil
}

func (j *journal) setAcknowledged(index uint64) error {
	j.acknowledged = index
	_, err := j.acknowledgedFile.WriteAt(slot(index), 0)
	return err
}

func (j *journal) add(move fence.Move) error {
	line, err := json.Marshal(move)
	if err != nil {
		return err
	}

	j.moves = append(j.moves, move)
	_, err = j.movesFile.Write(append(line, '\n'))
	return err
}
