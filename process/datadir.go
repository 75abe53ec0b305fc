package process

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"pentad.dev/pentad/internal/foundation/system"
)

const (
	// firstVersion is the version of a new data folder.
	firstVersion = 1
	// NewestVersion is the highest version of data folders that this build can read. All versions have the same layout. Versions above
	// the first are levels of the estate (package level): the folder has content of that level, which earlier builds would misread.
	NewestVersion = 6
)

// DataDir is a data folder that this process has locked.
type DataDir struct {
	Path  string
	owner string
	lock  *os.File
}

// OpenDataDir locks the folder for this process, and creates it if necessary. owner names the process that the folder belongs to,
// such as "server hz-a". If the folder belongs to another owner, has a version that is too new, or is in use, the error is a
// UsageError, and the folder is not changed.
func OpenDataDir(path, owner string) (*DataDir, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, &UsageError{err}
	}
	lock, err := os.OpenFile(filepath.Join(path, "LOCK"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, &UsageError{err}
	}
	if err := system.TryLock(lock); err != nil {
		_ = lock.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, Usagef("data folder %s is in use by another process: stop it, or name another folder", path)
		}
		return nil, fmt.Errorf("lock data folder %s: %w", path, err)
	}
	d := &DataDir{Path: path, owner: owner, lock: lock}
	if err := d.claim(); err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

func (d *DataDir) claim() error {
	version, err := d.version()
	switch {
	case err != nil:
		return err
	case version == 0:
		return d.write(firstVersion)
	case version > NewestVersion:
		return Usagef("data folder %s has version %d, but this build reads only up to %d: use the build that wrote it, or another folder",
			d.Path, version, NewestVersion)
	}
	return nil
}

// version returns the version of the folder. 0: it has none yet, or the power failed right after the folder was created.
func (d *DataDir) version() (uint64, error) {
	have, err := os.ReadFile(d.versionFile())
	said := strings.TrimSpace(string(have))
	if errors.Is(err, fs.ErrNotExist) || err == nil && said == "" {
		return 0, nil
	}
	if err != nil {
		return 0, &UsageError{err}
	}
	number, whose, _ := strings.Cut(said, " ")
	version, err := strconv.ParseUint(number, 10, 32)
	switch {
	case err != nil || version == 0:
		return 0, Usagef("%s: version %q must be a number above 0: name another folder", d.versionFile(), number)
	case whose != d.owner:
		return 0, Usagef("data folder %s belongs to %q, not to %q: name another folder", d.Path, whose, d.owner)
	}
	return version, nil
}

// Raise sets a higher version of the folder, so that earlier builds, which would misread its content, refuse it.
func (d *DataDir) Raise(version uint32) error {
	have, err := d.version()
	if err != nil || have >= uint64(version) {
		return err
	}
	return d.write(version)
}

func (d *DataDir) write(version uint32) error {
	return ReplaceFile(d.versionFile(), fmt.Appendf(nil, "%d %s\n", version, d.owner), 0o600)
}

func (d *DataDir) versionFile() string { return filepath.Join(d.Path, "VERSION") }

// Close unlocks the folder.
func (d *DataDir) Close() { _ = d.lock.Close() }
