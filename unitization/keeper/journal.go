package keeper

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence"
)

const (
	// maxParts limits the parts of one Move, and maxJournal the file, in bytes.
	maxParts   = 32
	maxJournal = 1 << 20
	// journalRetry is the time before a failed write is repeated.
	journalRetry = 5 * time.Second
)

// journal has the member's parts in the last switchovers. Only a loss waits for the disk. So a full disk delays no Fence.
type journal struct {
	write func([]byte) error
	// dirty has a value after each change.
	dirty chan struct{}
	// writing is held during a write, so that an older content never replaces a newer one.
	writing sync.Mutex

	mu      sync.Mutex
	moves   []fence.Move
	unsaved bool
	problem error
}

// openJournal reads the file at path. A damaged file must not keep the database down, so the journal then starts empty.
func openJournal(path string, log *slog.Logger) *journal {
	j := newJournal(func(data []byte) error { return process.ReplaceFile(path, data, 0o600) })
	file, err := os.Open(path)
	if err == nil {
		defer file.Close()
		j.moves, err = readMoves(file)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("can't read the journal, so the times and losses of earlier switchovers are missing", "path", path, "error", err)
	}
	return j
}

func newJournal(write func([]byte) error) *journal {
	return &journal{write: write, dirty: make(chan struct{}, 1)}
}

func readMoves(r io.Reader) (moves []fence.Move, err error) {
	if err := json.NewDecoder(io.LimitReader(r, maxJournal)).Decode(&moves); err != nil {
		return nil, err
	}
	if len(moves) > fence.MaxMoves || slices.ContainsFunc(moves, func(m fence.Move) bool { return len(m.Parts) > maxParts }) {
		return nil, fmt.Errorf("it must have at most %d moves, each with at most %d parts", fence.MaxMoves, maxParts)
	}
	return moves, nil
}

// edit changes the Move of an order's switchover. The standing order belongs to no switchover, and has no Move.
func (j *journal) edit(o fence.Order, change func(*fence.Move)) {
	if o.UID == "" {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	moves := slices.Clone(j.moves) // readers keep the old slices
	i := slices.IndexFunc(moves, func(m fence.Move) bool { return m.UID == o.UID })
	if i < 0 {
		moves = append(moves[max(len(moves)+1-fence.MaxMoves, 0):], fence.Move{Switchover: o.Switchover, UID: o.UID})
		i = len(moves) - 1
	}
	moves[i].Parts = slices.Clone(moves[i].Parts)
	change(&moves[i])
	j.moves, j.unsaved = moves, true
	signal(j.dirty)
}

// attempted adds the parts of one attempt at a step. The times of parts with the same name add up.
func (j *journal) attempted(o fence.Order, parts []fence.Part, now time.Time) {
	j.edit(o, func(m *fence.Move) {
		m.Ended = now
		for _, part := range parts {
			m.Parts = addPart(m.Parts, part)
		}
	})
}

func addPart(parts []fence.Part, part fence.Part) []fence.Part {
	switch i := slices.IndexFunc(parts, func(p fence.Part) bool { return p.Action == part.Action && p.Name == part.Name }); {
	case i >= 0:
		parts[i].Took += part.Took
	case len(parts) < maxParts:
		parts = append(parts, part)
	}
	return parts
}

// lost records a loss, and returns when it is on disk.
func (j *journal) lost(o fence.Order, loss fence.Loss) error {
	j.edit(o, func(m *fence.Move) {
		// An interrupted attempt may have removed a part of the log that it counted. So a later count replaces only a lower one.
		if old := m.Loss; old == nil || loss.Transactions > old.Transactions || old.Transactions == 0 && old.Uncounted == "" {
			m.Loss = &loss
		}
	})
	return j.save()
}

// concluded records what a former primary has lost, unless that is recorded already. It doesn't wait for the disk.
func (j *journal) concluded(o fence.Order, loss fence.Loss) {
	j.mu.Lock()
	reported := slices.ContainsFunc(j.moves, func(m fence.Move) bool { return m.Loss != nil && (m.UID == o.UID || m.Loss.Token == loss.Token) })
	j.mu.Unlock()
	if !reported {
		j.edit(o, func(m *fence.Move) { m.Loss = &loss })
	}
}

// read returns the moves, which the caller must not change, and the error of the last write.
func (j *journal) read() ([]fence.Move, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.moves, j.problem
}

func (j *journal) save() error {
	j.writing.Lock()
	defer j.writing.Unlock()
	j.mu.Lock()
	moves, unsaved := j.moves, j.unsaved
	j.unsaved = false
	j.mu.Unlock()
	if !unsaved {
		return nil
	}
	data, err := json.Marshal(moves)
	if err == nil {
		err = j.write(data)
	}
	if err != nil {
		err = fmt.Errorf("write the journal: %w", err)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.problem, j.unsaved = err, j.unsaved || err != nil
	return err
}

// run writes the changes until ctx ends.
func (j *journal) run(ctx context.Context) {
	for {
		var retry <-chan time.Time
		if j.save() != nil { // the check "journal" shows the error
			retry = time.After(journalRetry)
		}
		select {
		case <-ctx.Done():
			return
		case <-j.dirty:
		case <-retry:
		}
	}
}
