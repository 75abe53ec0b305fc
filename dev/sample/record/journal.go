package record

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// JournalExtension ends the names of journals.
const JournalExtension = ".guards"

// JournalFlush is the longest part of a journal, in time, that is lost if the process dies suddenly.
const JournalFlush = 5 * time.Millisecond

// The kinds of entries in a journal.
const (
	// Admitted means that a guard admitted a write to the handler.
	Admitted = "admit"
	// Refused means that a guard refused a write.
	Refused = "refuse"
	// Door means that a guard began or stopped admitting writes to a range.
	Door = "door"
	// Shadowed is a row that a load test wrote to the shadow of a store.
	Shadowed = "shadow"
)

// Entry is one line of a journal. The first has the kind Opened, and the last Closed if the process stopped in order.
type Entry struct {
	What string `json:"what"`
	At   Time   `json:"at"`

	// Guard is the name of the instance.
	Guard       string `json:"guard,omitempty"`
	Cell        string `json:"cell,omitempty"`
	Unitization string `json:"unitization,omitempty"`
	// Shard is the shard of the write.
	Shard int `json:"shard,omitempty"`
	// Since is the epoch in which the shard or range last changed, as the guard knew it.
	Since  uint64 `json:"since,omitempty"`
	Method string `json:"method,omitempty"`
	// WriteID is the id of the write, or empty if the client gave none.
	WriteID string `json:"write,omitempty"`
	// Reason is the reason of a refusal.
	Reason string `json:"reason,omitempty"`

	// From and To are the shards of a Door. Open says whether it opened.
	From int  `json:"from,omitempty"`
	To   int  `json:"to,omitempty"`
	Open bool `json:"open,omitempty"`

	// Left is the remaining time of the permit at the admission. It is negative if the permit had ended and the unit accepts writes
	// nevertheless.
	Left time.Duration `json:"left,omitempty"`

	// Process, Center, Region and PID are set in an Opened line.
	Process string `json:"process,omitempty"`
	Center  string `json:"center,omitempty"`
	Region  string `json:"region,omitempty"`
	PID     int    `json:"pid,omitempty"`
}

// Journal appends entries to one file, with a short delay. It is safe for concurrent use. A nil Journal drops them.
type Journal struct {
	mu     sync.Mutex
	file   *os.File
	buffer bytes.Buffer
	timer  *time.Timer
	armed  bool
	closed bool
	err    error
}

// CreateJournal creates the file, which must not exist yet, because each process writes its own.
func CreateJournal(path string) (*Journal, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	return &Journal{file: file}, nil
}

// Add adds an entry. Close returns errors of the disk.
func (j *Journal) Add(e Entry) {
	if j == nil {
		return
	}
	line, err := json.Marshal(e)
	if err != nil {
		panic(fmt.Sprintf("journal entry can't be encoded: %v", err)) // it contains only strings and numbers
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return
	}
	j.buffer.Write(line)
	j.buffer.WriteByte('\n')
	switch {
	case j.armed:
	case j.timer == nil:
		j.timer = time.AfterFunc(JournalFlush, j.flush)
	default:
		j.timer.Reset(JournalFlush)
	}
	j.armed = true
}

func (j *Journal) flush() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.armed = false
	j.append()
}

func (j *Journal) append() {
	if j.closed || j.buffer.Len() == 0 {
		return
	}
	_, err := j.file.Write(j.buffer.Bytes())
	j.err = errors.Join(j.err, err)
	j.buffer.Reset()
}

// Close writes the last line and closes the file.
func (j *Journal) Close() error {
	if j == nil {
		return nil
	}
	j.Add(Entry{What: Closed, At: Now()})
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return j.err
	}
	if j.timer != nil {
		j.timer.Stop()
	}
	j.append()
	j.closed = true
	return errors.Join(j.err, j.file.Close())
}

// ReadJournal returns the entries of a journal, which may still grow. It leaves out an incomplete last line.
func ReadJournal(path string) ([]Entry, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var entries []Entry
	for number := 1; ; number++ {
		line, rest, whole := bytes.Cut(data, []byte{'\n'})
		if !whole {
			return entries, nil
		}
		data = rest
		var e Entry
		if err := json.Unmarshal(line, &e); err != nil {
			return entries, fmt.Errorf("journal %s: line %d: %w", path, number, err)
		}
		entries = append(entries, e)
	}
}

// ReadJournals returns the journals in a folder, by file name without the extension.
func ReadJournals(dir string) (map[string][]Entry, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*"+JournalExtension))
	if err != nil {
		return nil, err
	}
	slices.Sort(paths)
	journals := map[string][]Entry{}
	for _, path := range paths {
		if journals[strings.TrimSuffix(filepath.Base(path), JournalExtension)], err = ReadJournal(path); err != nil {
			return nil, err
		}
	}
	return journals, nil
}
