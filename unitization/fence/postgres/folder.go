package postgres

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

// Names in a data folder.
const (
	standbySignal = "standby.signal"
	promoteSignal = "promote"
	lockName      = "postmaster.pid"
	autoConf      = "postgresql.auto.conf"
	backupLabel   = "backup_label"
	walFolder     = "pg_wal"
	// pg_basebackup and pg_rewind skip names that begin with pgsql_tmp. The server deletes such files only in its subfolders.
	reserveName = "pgsql_tmp.pentad-reserve"
	stagingName = "pgsql_tmp.pentad-copy"
)

// reserveSize is the space that a fence frees on a full disk (rule 28 of stores).
const reserveSize = 1 << 20

// dataFolder is the path of a server's data folder.
type dataFolder string

func (f dataFolder) path(names ...string) string {
	return filepath.Join(append([]string{string(f)}, names...)...)
}

func (f dataFolder) has(name string) bool {
	_, err := os.Lstat(f.path(name))
	return err == nil
}

// contents returns the names in a folder that belong to the database. A missing folder has none.
func contents(folder string) ([]string, error) {
	entries, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var names []string
	for _, entry := range entries {
		if name := entry.Name(); name != "lost+found" && name != stagingName {
			names = append(names, name)
		}
	}
	return names, err
}

// empty reports whether the folder is missing, or has nothing that a copy would destroy.
func (f dataFolder) empty() bool {
	names, err := contents(string(f))
	return err == nil && len(names) == 0
}

// version returns the major version of the data.
func (f dataFolder) version() (string, error) {
	content, err := os.ReadFile(f.path("PG_VERSION"))
	return strings.TrimSpace(string(content)), err
}

// arm makes the next start of the server a start as a standby (rule 2 of stores).
func (f dataFolder) arm() error {
	if f.has(standbySignal) {
		return nil
	}
	return process.ReplaceFile(f.path(standbySignal), nil, 0o600)
}

// freeSpace returns the free and the total bytes of the file system that has a path.
func freeSpace(path string) (free, total uint64, err error) {
	space, err := system.DiskOf(path)
	return space.Free, space.Total, err
}

// keepReserve creates the reserve if there is ample room. Its bytes are random, so that no file system compresses them.
func (f dataFolder) keepReserve() error {
	if free, _, err := freeSpace(string(f)); err != nil || free < 16*reserveSize {
		return err
	}
	if info, err := os.Stat(f.path(reserveName)); err == nil && info.Size() == reserveSize {
		return nil
	}
	content := make([]byte, reserveSize)
	rand.Read(content)
	return os.WriteFile(f.path(reserveName), content, 0o600)
}

// releaseReserve deletes the reserve. A failure shows in the writes that follow.
func (f dataFolder) releaseReserve() { _ = os.Remove(f.path(reserveName)) }

// The values of DBState in PostgreSQL's catalog/pg_control.h for a primary after a clean shutdown, and for a standby.
const (
	stopped           = 1
	stoppedInRecovery = 2
	inArchiveRecovery = 5
)

// control has some fields of global/pg_control. They are at its start, and have the same place in all supported versions.
type control struct {
	system uint64
	state  uint32
	// checkpoint is the place of the last checkpoint, and timeline its timeline.
	checkpoint lsn
	timeline   uint32
}

func (c control) standby() bool { return c.state == stoppedInRecovery || c.state == inArchiveRecovery }

func (f dataFolder) control() (control, error) {
	content, err := os.ReadFile(f.path("global", "pg_control"))
	if err != nil {
		return control{}, err
	} else if len(content) < 52 {
		return control{}, fmt.Errorf("%s has only %d bytes", f.path("global", "pg_control"), len(content))
	}
	order := binary.NativeEndian
	return control{system: order.Uint64(content), state: order.Uint32(content[16:]), checkpoint: lsn(order.Uint64(content[32:])), timeline: order.Uint32(content[48:])}, nil
}

// lockFile is the content of postmaster.pid. The server adds lines while it starts (utils/pidfile.h).
type lockFile struct {
	pid     int
	started int64
	// address is host:port on this machine, or empty if the server doesn't listen yet.
	address string
	// ready says that the server has accepted connections.
	ready bool
	// stopping says that it has begun to shut down.
	stopping bool
}

func (f dataFolder) lockFile() (lockFile, bool) {
	content, err := os.ReadFile(f.path(lockName))
	return parseLockFile(string(content)), err == nil
}

// parseLockFile leaves a field empty if its line is missing or wrong.
func parseLockFile(content string) (lock lockFile) {
	lines := append(strings.Split(content, "\n"), make([]string, 8)...)
	// A server for a single user writes its id as a negative number.
	if pid, err := strconv.ParseUint(strings.TrimPrefix(lines[0], "-"), 10, 31); err == nil {
		lock.pid = int(pid)
	}
	lock.started, _ = strconv.ParseInt(lines[2], 10, 64)
	lock.ready = strings.TrimSpace(lines[7]) == "ready"
	lock.stopping = strings.TrimSpace(lines[7]) == "stopping"
	host := strings.TrimSpace(lines[5])
	switch host {
	case "*", "0.0.0.0":
		host = "127.0.0.1"
	case "::":
		host = "::1"
	}
	address := net.JoinHostPort(host, lines[3])
	if _, _, err := splitAddress(address); err == nil {
		lock.address = address
	}
	return lock
}

// removeStaleLock deletes postmaster.pid, unless its process works in this folder (rule 26 of stores). Without /proc, the server decides.
func (f dataFolder) removeStaleLock() error {
	lock, found := f.lockFile()
	if _, err := os.Stat("/proc/self"); !found || err != nil {
		return nil
	}
	if f.usedBy(lock.pid) {
		return fmt.Errorf("dataDir: process %d already runs a server in %s: stop that server and disable its service, or give each member its own folder", lock.pid, f)
	}
	return os.Remove(f.path(lockName))
}

// usedBy reports whether a process works in this folder, as all processes of its server do.
func (f dataFolder) usedBy(pid int) bool {
	return sameFile(fmt.Sprintf("/proc/%d/cwd", pid), string(f))
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// settingLine returns the line that ALTER SYSTEM writes.
func settingLine(name, value string) string { return name + " = " + quoted(value) }

// settings returns the lines of postgresql.auto.conf.
func (f dataFolder) settings() (lines []string, err error) {
	content, err := os.ReadFile(f.path(autoConf))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	for line := range strings.Lines(string(content)) {
		lines = append(lines, strings.TrimRight(line, "\r\n"))
	}
	return lines, err
}

// editSettings replaces the lines of postgresql.auto.conf. It writes nothing if they stay the same.
func (f dataFolder) editSettings(edit func(lines []string) []string) (changed bool, err error) {
	old, err := f.settings()
	if err != nil {
		return false, err
	}
	lines := edit(slices.Clone(old))
	if slices.Equal(lines, old) {
		return false, nil
	}
	return true, process.ReplaceFile(f.path(autoConf), []byte(strings.Join(append(lines, ""), "\n")), 0o600)
}

// assigns reports whether a line sets a parameter.
func assigns(line, name string) bool {
	words := strings.Fields(strings.Replace(line, "=", " ", 1))
	return len(words) > 0 && strings.EqualFold(words[0], name)
}

// sets reports whether postgresql.auto.conf gives a parameter this value.
func (f dataFolder) sets(name, value string) bool {
	lines, err := f.settings()
	lines = slices.DeleteFunc(lines, func(line string) bool { return !assigns(line, name) })
	return err == nil && slices.Equal(lines, []string{settingLine(name, value)})
}

// set does what ALTER SYSTEM does.
func (f dataFolder) set(name, value string) error {
	if f.sets(name, value) {
		return nil
	}
	_, err := f.editSettings(func(lines []string) []string {
		return append(slices.DeleteFunc(lines, func(line string) bool { return assigns(line, name) }), settingLine(name, value))
	})
	return err
}

// device returns the file system that has a path, or 0.
func device(path string) uint64 {
	id, _, _ := system.FileID(path)
	return id
}
