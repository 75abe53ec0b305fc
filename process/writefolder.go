package process

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"pentad.dev/pentad/internal/foundation/system"
)

// File is a file that WriteFolder writes.
type File struct {
	Data []byte
	Mode fs.FileMode
}

// WriteFolder writes a new folder with the given files. The folder appears under its name only when it is complete and on disk.
// Only the owner can read it. If the folder exists already and is not empty, it is renamed to aside after the new one was written.
// Without aside, that is a UsageError, and the folder is not changed. Only one caller at a time may write a folder, because
// WriteFolder removes what an interrupted call has left beside it.
func WriteFolder(path, aside string, files map[string]File) (err error) {
	entries, err := os.ReadDir(path)
	if err == nil && len(entries) > 0 && aside == "" {
		return Usagef("%s exists already: name another folder", path)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return &UsageError{err}
	}
	parent, name := filepath.Split(filepath.Clean(path))
	part := filepath.Join(parent, "."+name+".part")
	defer func() {
		if err != nil {
			_ = os.RemoveAll(part)
		}
	}()
	if err := errors.Join(os.RemoveAll(part), os.MkdirAll(part, 0o700), system.EnforceMode(part, 0o700)); err != nil {
		return &UsageError{err}
	}
	folders := map[string]bool{part: true}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		at := filepath.Join(part, name)
		if err := os.MkdirAll(filepath.Dir(at), 0o700); err != nil {
			return err
		}
		folders[filepath.Dir(at)] = true
		if err := writeSynced(at, files[name]); err != nil {
			return err
		}
	}
	for folder := range folders {
		if err := system.SyncDirectory(folder); err != nil {
			return err
		}
	}
	if len(entries) > 0 {
		if err := os.Rename(path, aside); err != nil {
			return err
		}
	}
	if err := os.Rename(part, path); err != nil { // replaces only an empty folder
		return err
	}
	return system.SyncDirectory(filepath.Dir(path))
}

func writeSynced(path string, file File) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, file.Mode)
	if err != nil {
		return err
	}
	_, err = f.Write(file.Data)
	return errors.Join(err, f.Sync(), f.Close())
}
