package ledger

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"pentad.dev/pentad/internal/foundation/system"
)

// Files in a member's directory.
const (
	logFile    = "log"
	tokenFile  = "token"
	eventsFile = "events.jsonl"
)

// disk is the persistent storage of a member. After an error in a write the content of the disk is unknown, and the member ends. It
// must not retry: after a failed fsync the kernel may drop the pages, and a second fsync would succeed without them.
type disk interface {
	// append writes records after the last one. They are durable after sync.
	append(records [][]byte) error
	// truncate removes all records except the first n, and syncs before it returns.
	truncate(n int) error
	sync() error
	// keep stores the token durably before it returns.
	keep(token uint64) error
	// note writes an event for the oracle, without a sync.
	note(Event) error
	close() error
}

// files is a disk in a directory.
type files struct {
	dir     string
	log     *os.File
	token   *os.File
	events  *os.File
	journal journal
	// kept counts the tokens that were written. The next one goes to the slot that doesn't contain the last one.
	kept int
	// ends are the offsets where the records end.
	ends []int64
	// noSync is Config.NoSync.
	noSync bool
}

// openFiles opens a directory for this process alone, and returns its content. It cuts off an incomplete end of the log, which was
// never acknowledged.
func openFiles(dir string) (_ *files, entries []entry, token uint64, cut int64, err error) {
	f := &files{dir: dir}
	defer func() {
		if err != nil {
			_ = f.close()
		}
	}()
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, nil, 0, 0, err
	}
	if token, f.kept, err = readSlots(dir); err != nil {
		return nil, nil, 0, 0, err
	}
	if f.log, err = os.OpenFile(filepath.Join(dir, logFile), os.O_RDWR|os.O_CREATE, 0o644); err != nil {
		return nil, nil, 0, 0, err
	}
	if err := system.TryLock(f.log); err != nil {
		return nil, nil, 0, 0, fmt.Errorf("dir: %s: another process uses it: %w", dir, err)
	}
	if err := f.openToken(token); err != nil {
		return nil, nil, 0, 0, err
	}
	path := filepath.Join(dir, eventsFile)
	if f.events, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644); err != nil {
		return nil, nil, 0, 0, err
	}
	if err := cutLine(f.events.Name()); err != nil {
		return nil, nil, 0, 0, err
	}
	if err := f.journal.open(dir); err != nil {
		return nil, nil, 0, 0, err
	}
	data, err := os.ReadFile(f.log.Name())
	if err != nil {
		return nil, nil, 0, 0, err
	}
	entries, rest := readRecords(data)
	for _, e := range entries {
		f.ends = append(f.ends, f.size()+int64(len(e.record)))
	}
	if err := errors.Join(f.truncate(len(entries)), syncDir(dir)); err != nil {
		return nil, nil, 0, 0, err
	}
	return f, entries, token, int64(len(rest)), nil
}

// openToken writes the token to both slots, so that from then on either of them may be incomplete.
func (f *files) openToken(token uint64) (err error) {
	f.token, err = os.OpenFile(filepath.Join(f.dir, tokenFile), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(f.keep(token), f.keep(token))
}

// readRecords returns the entries before the first incomplete or damaged one, and the remaining bytes.
func readRecords(data []byte) (entries []entry, rest []byte) {
	for {
		record, after, ok := cutRecord(data)
		if !ok {
			return entries, data
		}
		e, _, err := decodeEntry(record, uint64(len(entries)+1))
		if err != nil {
			return entries, data
		}
		entries, data = append(entries, e), after
	}
}

// The token file has two slots of one line each, which are written in turn: if one write is incomplete, the other slot is still
// valid. The higher valid token counts. So storing a token takes only one fsync, and people can read the file.
const slotBytes = 30

func slot(token uint64) []byte {
	number := fmt.Sprintf("%020d", token)
	return fmt.Appendf(nil, "%s %08x\n", number, crc32.Checksum([]byte(number), castagnoli))
}

func readToken(dir string) (uint64, error) {
	token, _, err := readSlots(dir)
	return token, err
}

// readSlots also returns which slot contains the token; the next token goes to the other one.
func readSlots(dir string) (highest uint64, at int, err error) {
	path := filepath.Join(dir, tokenFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, 0, nil
	}
	if err != nil {
		return 0, 0, err
	}
	whole := len(data) == 0 // created, but not written yet
	for i := 0; len(data) >= slotBytes; i, data = i+1, data[slotBytes:] {
		token, err := strconv.ParseUint(string(data[:20]), 10, 64)
		if err != nil || !bytes.Equal(slot(token), data[:slotBytes]) {
			continue
		}
		if !whole || token > highest {
			highest, at = token, i
		}
		whole = true
	}
	if !whole {
		return 0, 0, fmt.Errorf("%s: neither slot is valid, so the member's token is lost", path)
	}
	return highest, at, nil
}

// cutLine removes an incomplete last line.
func cutLine(path string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return os.Truncate(path, int64(bytes.LastIndexByte(data, '\n')+1))
}

func (f *files) size() int64 {
	if len(f.ends) == 0 {
		return 0
	}
	return f.ends[len(f.ends)-1]
}

func (f *files) append(records [][]byte) error {
	at := f.size()
	var all []byte
	for _, r := range records {
		all = append(all, r...)
		f.ends = append(f.ends, at+int64(len(all)))
	}
	_, err := f.log.WriteAt(all, at)
	return err
}

func (f *files) truncate(n int) error {
	f.ends = f.ends[:n]
	return errors.Join(f.log.Truncate(f.size()), f.log.Sync())
}

func (f *files) sync() error { return f.syncData(f.log) }

func (f *files) syncData(file *os.File) error {
	if f.noSync {
		return nil
	}
	return system.SyncData(file)
}

func (f *files) keep(token uint64) error {
	f.kept++
	if _, err := f.token.WriteAt(slot(token), int64(f.kept%2)*slotBytes); err != nil {
		return err
	}
	return f.syncData(f.token)
}

func (f *files) note(e Event) error {
	line, err := json.Marshal(e)
	if err != nil {
		return err
	}
	_, err = f.events.Write(append(line, '\n'))
	return err
}

func (f *files) close() error {
	var errs []error
	for _, file := range []*os.File{f.log, f.token, f.events, f.journal.movesFile, f.journal.acknowledgedFile} {
		if file != nil {
			errs = append(errs, file.Close())
		}
	}
	return errors.Join(errs...)
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
