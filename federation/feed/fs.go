package feed

import (
	"errors"
	"io"
	"os"
)

// FS contains all disk operations of a Set, so that a simulation can replace the whole disk. The effect of a method
// is visible to the next call as soon as the method returns. It survives a power cut only after Sync or SyncDir has
// returned.
//
// An FS may also have the method Append(path string) (File, error), which opens an existing file for writing at its end.
// Without it, each save writes a whole snapshot.
type FS interface {
	// MkdirAll creates a folder and its missing parents.
	MkdirAll(dir string) error
	// ReadDir returns the names of the files in a folder.
	ReadDir(dir string) ([]string, error)
	// Open opens a file for reading. It returns fs.ErrNotExist if the file doesn't exist.
	Open(path string) (io.ReadCloser, error)
	// Create creates or empties a file, and opens it for writing.
	Create(path string) (File, error)
	// Rename renames a file within its folder, and replaces an existing one in one step.
	Rename(from, to string) error
	// Remove deletes a file. It returns fs.ErrNotExist if the file doesn't exist.
	Remove(path string) error
	// SyncDir makes the file names in a folder survive a power cut.
	SyncDir(dir string) error
}

type appender interface {
	Append(path string) (File, error)
}

// File is a file that is open for writing.
type File interface {
	io.Writer
	// Sync makes the written data survive a power cut.
	Sync() error
	Close() error
}

// osFS uses the operating system's file system.
type osFS struct{}

func (osFS) MkdirAll(dir string) error               { return os.MkdirAll(dir, 0o700) }
func (osFS) Open(path string) (io.ReadCloser, error) { return os.Open(path) }
func (osFS) Rename(from, to string) error            { return os.Rename(from, to) }
func (osFS) Remove(path string) error                { return os.Remove(path) }

func (osFS) ReadDir(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

func (osFS) Create(path string) (File, error) {
	return os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
}

func (osFS) Append(path string) (File, error) { return os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0) }

func (osFS) SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
