package family

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pentad.dev/pentad/internal/foundation/system"
)

const (
	// OwnFolder is the driver's folder inside the data folder, for what must be on the same file system.
	OwnFolder = ".pentad"
	// reserveSize is the space that Fence frees, so that a full disk doesn't stop it (rule 28 of stores).
	reserveSize = 1 << 20
)

// SameFile reports whether two paths lead to the same existing file.
func SameFile(a, b string) bool {
	first, err1 := os.Stat(a)
	second, err2 := os.Stat(b)
	return err1 == nil && err2 == nil && os.SameFile(first, second)
}

// DiskSpace returns the free and the total bytes of a folder's file system.
func DiskSpace(folder string) (free, total uint64, _ error) {
	disk, err := system.DiskOf(folder)
	return disk.Free, disk.Total, err
}

// LogFiles returns the names that an index lists, the oldest first. Relative names begin at the data folder.
func LogFiles(dataDir, index string) (files []string, _ error) {
	text, err := os.ReadFile(InFolder(dataDir, index))
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(text)) {
		if name := strings.TrimSpace(line); name != "" {
			files = append(files, name)
		}
	}
	return files, nil
}

// InFolder resolves a path that may be relative to a directory.
func InFolder(folder, path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(folder, path)
}

// SyncPath makes a file or a directory durable.
func SyncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Kept reports whether an entry of the data folder belongs to the machine, and not to the data.
func Kept(entry fs.DirEntry) bool {
	name := entry.Name()
	return name == OwnFolder || name == "lost+found" ||
		!entry.IsDir() && slices.Contains([]string{".cnf", ".pem", ".crt", ".key", ".enc", ".flag", ".err"}, filepath.Ext(name))
}

func reserveFile(dataDir string) string { return filepath.Join(dataDir, OwnFolder, "reserve") }

// ReleaseReserve frees the reserve.
func ReleaseReserve(dataDir string) { _ = os.Remove(reserveFile(dataDir)) }

// KeepReserve creates the reserve, unless the server needs that space now.
func KeepReserve(dataDir string, log *slog.Logger) {
	if _, err := os.Stat(reserveFile(dataDir)); err == nil {
		return
	}
	free, _, err := DiskSpace(dataDir)
	if err == nil && free > 16*reserveSize {
		if err = os.MkdirAll(filepath.Dir(reserveFile(dataDir)), 0o700); err == nil {
			err = os.WriteFile(reserveFile(dataDir), make([]byte, reserveSize), 0o600)
		}
	}
	if err != nil {
		ReleaseReserve(dataDir)
		log.Warn("the reserve of disk space can't be created", "error", err)
	}
}

// LockHolder returns the process of the server that uses the data directory, or 0. MariaDB locks aria_log_control, and MySQL locks ibdata1.
func LockHolder(dataDir string) int {
	for _, name := range []string{"aria_log_control", "ibdata1"} {
		file, err := os.Open(filepath.Join(dataDir, name))
		if err != nil {
			continue
		}
		pid, locked := system.RecordLockHolder(file)
		_ = file.Close()
		if locked {
			return pid
		}
	}
	return 0
}

// Clear durably removes a stopped server's data, the logs of some index files, and more files. The logs may be outside the data directory.
func Clear(dataDir string, indexes []string, more ...string) error {
	old := slices.Clone(more)
	for _, index := range indexes {
		if index == "" {
			continue
		}
		files, err := LogFiles(dataDir, index)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		old = append(append(old, files...), index)
	}
	entries, err := os.ReadDir(dataDir)
	if err != nil {
		return err
	}
	for _, entry := range slices.DeleteFunc(entries, Kept) {
		old = append(old, entry.Name())
	}
	for _, name := range old {
		if err := os.RemoveAll(InFolder(dataDir, name)); err != nil {
			return err
		}
	}
	return SyncPath(dataDir)
}

// MoveIn durably moves the data of a new copy into a cleared data directory.
func MoveIn(dataDir, from string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, entry := range slices.DeleteFunc(entries, Kept) {
		if err := os.Rename(filepath.Join(from, entry.Name()), filepath.Join(dataDir, entry.Name())); err != nil {
			return err
		}
	}
	return SyncPath(dataDir)
}
