package process

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"pentad.dev/pentad/internal/foundation/system"
)

// WriteFile writes a new file. The file appears under its name only when it is complete and on disk. If the name exists already,
// the error is a UsageError. Only the owner can read the file.
func WriteFile(path string, write func(io.Writer) error) (err error) {
	if _, err := os.Lstat(path); err == nil {
		return Usagef("%s exists already: name another file", path)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return &UsageError{err}
	}
	part, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return &UsageError{err}
	}
	defer func() {
		if err != nil {
			_ = part.Close()
			_ = os.Remove(part.Name())
		}
	}()
	if err := system.EnforceMode(part.Name(), 0o600); err != nil {
		return err
	}
	buffered := bufio.NewWriterSize(part, 64<<10)
	if err := errors.Join(write(buffered), buffered.Flush()); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if err := errors.Join(part.Sync(), part.Close()); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if err := moveNew(os.Link, part.Name(), path); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return system.SyncDirectory(filepath.Dir(path))
}

// moveNew renames a file to a name that doesn't exist yet. It uses a hard link, which never replaces a file that has appeared
// meanwhile. But vfat, exFAT and many network and FUSE file systems have no hard links: link(2) returns EPERM, or that it isn't
// supported. There moveNew uses a rename.
func moveNew(link func(from, to string) error, from, to string) error {
	err := link(from, to)
	if err == nil {
		return os.Remove(from)
	}
	if errors.Is(err, fs.ErrExist) {
		return err
	}
	if _, there := os.Lstat(to); !errors.Is(there, fs.ErrNotExist) {
		return err
	}
	return os.Rename(from, to)
}

// ReplaceFile writes a file, or replaces it, atomically and durably. After a crash, the file has either the old or the new content.
// After ReplaceFile has returned, it has the new content.
func ReplaceFile(path string, data []byte, mode fs.FileMode) (err error) {
	dir := filepath.Dir(path)
	part, err := os.CreateTemp(dir, filepath.Base(path)+".*.tmp")
	if err != nil {
		return err
	}
	if err = system.EnforceMode(part.Name(), mode); err == nil {
		_, err = part.Write(data)
	}
	if err = errors.Join(err, part.Chmod(mode), part.Sync(), part.Close()); err == nil {
		err = os.Rename(part.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(part.Name()))
	}
	return system.SyncDirectory(dir)
}
