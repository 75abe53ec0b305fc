package vm

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/cespare/xxhash/v2"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/process/planted"
)

const (
	// settled is how long a file must be unchanged before it is read, if the system can't say whether a process writes it.
	settled = 30 * time.Millisecond
	// defaultPatience is how long a file must be unchanged before it is read, if a process keeps it open for writing.
	defaultPatience = 2 * time.Second
	// maxSize is the size limit of a file, and of all files of a directory, in bytes.
	maxSize = 64 << 20
)

// errUnsettled means that a process may be writing the file now: read it again soon.
var errUnsettled = errors.New("the file is being written")

// file is a registry file. Some editors and tools replace a file, others write into it. A half-written file must never be used,
// even if that half is valid YAML.
type file struct {
	path     string
	patience time.Duration
	// last is the state of the file when it was last checked, and since is when that state began.
	last  os.FileInfo
	since time.Time
	// careless reads the file without waiting for writers. Only tests set it.
	careless planted.Fault

	parser parser
	// hash covers the text that was parsed last; 0: the file could not be read. err is why the file is not in force.
	hash uint64
	err  error
	// current is false if a file in a directory must be read again.
	current bool
}

// load reads the file, and parses it if its text has changed. It returns false if a process may be writing the file.
func (f *file) load(now time.Time) bool {
	data, err := f.read(now)
	if f.current = !errors.Is(err, errUnsettled); !f.current {
		return false
	}
	if err != nil {
		f.hash, f.err = 0, err
	} else if hash := xxhash.Sum64(data); hash != f.hash {
		f.hash, f.err = hash, nil
		if err := f.parser.parse(data); err != nil {
			f.err = fmt.Errorf("registry file %s is refused, and the last good content stays in force: %w", f.path, err)
		}
	}
	return true
}

// changed reports whether the file has changed since it was last checked. It finds changes without an event.
func (f *file) changed() bool {
	info, err := os.Stat(f.path)
	if err != nil || f.last == nil {
		return (err == nil) != (f.last != nil)
	}
	return !same(info, f.last)
}

func same(a, b os.FileInfo) bool {
	return a != nil && b != nil && os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// read returns the whole content. If a process may be writing the file, it returns errUnsettled.
func (f *file) read(now time.Time) ([]byte, error) {
	opened, err := os.OpenFile(f.path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe must not block
	if err != nil {
		f.last = nil
		return nil, missing(f.path, err)
	}
	defer opened.Close()
	release, held, busy := lease(opened)
	defer release()
	info, err := opened.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("registry file %s is not a regular file: name a YAML or JSON file", f.path)
	}
	if !same(info, f.last) {
		f.last, f.since = info, now
	}
	rested := now.Sub(f.since)
	if !held && !f.careless.Active() && (busy && rested < f.patience || rested < settled) {
		return nil, errUnsettled
	}
	if info.Size() > maxSize {
		return nil, fmt.Errorf("registry file %s has %d bytes, but at most %d are allowed: split the services among several sources", f.path, info.Size(), maxSize)
	}
	data := make([]byte, info.Size()+1) // one more, to notice growth
	n, err := opened.ReadAt(data, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("registry file: %w", err)
	}
	if int64(n) != info.Size() && !f.careless.Active() {
		return nil, errUnsettled
	}
	return data[:n], nil
}

// missing returns an error that says what to do about a file that can't be opened. The last good content stays in force.
func missing(path string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return lost{fmt.Errorf("registry file %s doesn't exist: write it (services: [] means no services); "+
			"until then, the last good content stays in force", path)}
	}
	return lost{fmt.Errorf("registry file: %w", err)}
}

// lost makes an error also match source.ErrLost, without a change of its text.
type lost struct{ error }

func (l lost) Unwrap() []error { return []error{l.error, source.ErrLost} }
