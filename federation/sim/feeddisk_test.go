package sim

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"syscall"

	"pentad.dev/pentad/federation/feed"
)

// feedDisk is the part of a disk that contains feeds. Directory entries can be lost like file contents: a created, renamed or
// removed file is only durable once its directory is synced. A power cut before that keeps only the first few changes in each
// directory.
type feedDisk struct {
	d    *disk
	life int
}

// named is an unsynced change of a directory. It contains the files that had these names before; nil: there was no such file.
type named struct {
	dir    string
	before map[string]*file
}

var _ feed.FS = feedDisk{}

// feeds returns the file system for one process.
func (d *disk) feeds() feed.FS { return feedDisk{d, d.now()} }

// placed converts a path into the names that the disk uses.
func placed(path string) (dir, name, in string) {
	dir, name = filepath.Split(path)
	dir = filepath.Clean(dir)
	return dir, name, key(dir, name)
}

// change changes directory entries if the process is still running. It waits while the disk hangs.
func (f feedDisk) change(dir string, names []string, do func() error) error {
	if err := f.d.takes(f.life, 0); err != nil {
		return err
	}
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if f.d.life != f.life {
		return errPowerCut
	}
	before := map[string]*file{}
	for _, name := range names {
		before[name] = f.d.files[name]
	}
	err := do()
	if err == nil {
		f.d.names = append(f.d.names, named{dir, before})
	}
	return err
}

func (f feedDisk) MkdirAll(string) error                { return nil }
func (f feedDisk) ReadDir(dir string) ([]string, error) { return f.d.ListDir(filepath.Clean(dir)) }

func (f feedDisk) Open(path string) (io.ReadCloser, error) {
	_, name, in := placed(path)
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	is := f.d.files[in]
	if is == nil {
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	return io.NopCloser(bytes.NewReader(slices.Clone(is.now))), nil
}

func (f feedDisk) Create(path string) (feed.File, error) {
	dir, name, in := placed(path)
	fresh := &file{entry: true}
	err := f.change(dir, []string{in}, func() error {
		if f.d.full {
			f.d.refused++
			return syscall.ENOSPC
		}
		f.d.files[in] = fresh
		return nil
	})
	return &appended{handle: handle{f.d, fresh, name, f.life}}, err
}

func (f feedDisk) Append(path string) (feed.File, error) {
	_, name, in := placed(path)
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	is := f.d.files[in]
	if is == nil {
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	return &appended{handle: handle{f.d, is, name, f.life}, size: int64(len(is.now))}, nil
}

func (f feedDisk) Rename(from, to string) error {
	dir, name, source := placed(from)
	_, _, target := placed(to)
	return f.change(dir, []string{source, target}, func() error {
		if f.d.files[source] == nil {
			return fmt.Errorf("%s: %w", name, fs.ErrNotExist)
		}
		f.d.files[target] = f.d.files[source]
		delete(f.d.files, source)
		return nil
	})
}

func (f feedDisk) Remove(path string) error {
	dir, name, in := placed(path)
	return f.change(dir, []string{in}, func() error {
		if f.d.files[in] == nil {
			return fmt.Errorf("%s: %w", name, fs.ErrNotExist)
		}
		delete(f.d.files, in)
		return nil
	})
}

func (f feedDisk) SyncDir(dir string) error {
	f.d.mu.Lock()
	long := f.d.slow
	f.d.mu.Unlock()
	if err := f.d.takes(f.life, long); err != nil {
		return err
	}
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	switch {
	case f.d.life != f.life:
		return errPowerCut
	case f.d.fails:
		return errBadDisk
	}
	dir = filepath.Clean(dir)
	f.d.names = slices.DeleteFunc(f.d.names, func(n named) bool { return n.dir == dir })
	return nil
}

// appended is a file that is written from start to end.
type appended struct {
	handle
	size int64
}

func (a *appended) Write(p []byte) (int, error) {
	n, err := a.WriteAt(p, a.size)
	a.size += int64(n)
	return n, err
}
