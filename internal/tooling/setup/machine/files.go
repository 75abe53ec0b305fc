package machine

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
)

// files has the content of some files, by their paths.
type files map[string][]byte

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// differ reports whether one of the files is missing, or has another content.
func (f files) differ() bool {
	for path, content := range f {
		if old, err := os.ReadFile(path); err != nil || !bytes.Equal(old, content) {
			return true
		}
	}
	return false
}

// digest covers the paths and the contents.
func (f files) digest() string {
	var parts [][]byte
	for _, path := range slices.Sorted(maps.Keys(f)) {
		parts = append(parts, []byte(path), f[path])
	}
	return digestOf(parts...)
}

// settings leaves out the certificates, for which a process needs no restart.
func (f files) settings() files {
	rest := maps.Clone(f)
	maps.DeleteFunc(rest, func(path string, _ []byte) bool {
		return strings.HasSuffix(path, ".crt") || strings.HasSuffix(path, ".key")
	})
	return rest
}

// write writes files that everybody may read.
func (f files) write() error {
	for path, content := range f {
		if err := makeDir(filepath.Dir(path), 0o755, account{}); err != nil {
			return err
		}
		if err := writeAs(path, content, 0o644, account{}); err != nil {
			return err
		}
	}
	return nil
}

// writeFor writes files into a directory that only root may change, and only a user's group may read.
func (f files) writeFor(dir string, reader account) error {
	owner := account{gid: reader.gid}
	if err := errors.Join(makeDir(dir, 0o750, owner), os.Chown(dir, 0, reader.gid)); err != nil {
		return err
	}

	for path, content := range f {
		if err := writeAs(path, content, 0o640, owner); err != nil {
			return err
		}
	}
	return nil
}

// writeAs replaces a file atomically, with its owner and mode.
func writeAs(path string, content []byte, mode fs.FileMode, owner account) error {
	next := path + ".pentad-new"
	if err := process.ReplaceFile(next, content, 0o600); err != nil {
		return err
	}
	if err := errors.Join(os.Chown(next, owner.uid, owner.gid), os.Chmod(next, mode)); err != nil {
		return err
	}
	return os.Rename(next, path)
}

// rewrite replaces the content of somebody else's file, and keeps its mode. It follows a symbolic link.
func rewrite(path string, content []byte, owner account) error {
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(target)
	if err != nil {
		return err
	}
	return writeAs(target, content, info.Mode().Perm(), owner)
}

// makeDir creates a directory, whatever the umask is. An existing one stays as it is, and missing parents belong to root.
func makeDir(dir string, mode fs.FileMode, owner account) error {
	if exists(dir) {
		return nil
	}
	if err := makeDir(filepath.Dir(dir), 0o755, account{}); err != nil {
		return err
	}

	next := dir + ".pentad-new"
	if err := errors.Join(os.MkdirAll(next, mode), os.Chown(next, owner.uid, owner.gid), os.Chmod(next, mode)); err != nil {
		return err
	}
	return os.Rename(next, dir)
}

// setAside renames a directory with data, so that a later installation begins without it.
func setAside(dir string) error {
	if !exists(dir) {
		return nil
	}
	return os.Rename(dir, dir+".removed-"+time.Now().UTC().Format("20060102T150405Z"))
}

// account is a user of this machine. The zero account is root.
type account struct{ uid, gid int }

func accountOf(name string) (account, error) {
	u, err := user.Lookup(name)
	if err != nil {
		if u, _ = user.LookupId(name); u == nil {
			return account{}, err
		}
	}

	uid, uidErr := strconv.Atoi(u.Uid)
	gid, gidErr := strconv.Atoi(u.Gid)
	return account{uid, gid}, errors.Join(uidErr, gidErr)
}

// hasExpired reports whether the certificate in a data directory has expired. Its process takes a new one from its files only at a start.
func hasExpired(dataDir string) bool {
	source, err := identity.Load(join.Files(dataDir))
	return err == nil && source.InForce(time.Now()) != nil
}
