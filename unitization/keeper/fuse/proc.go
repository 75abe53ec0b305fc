package fuse

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// This file reads /proc, as proc(5) describes it. A process may end at any time, so a file that can't be read counts as empty.

// resolve returns a path as /proc shows it.
func resolve(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}

// holders returns the visible processes that hold the lock of a file.
func holders(path string) (pids []int) {
	target := resolve(path)
	for _, name := range names("/proc") {
		if pid, err := strconv.Atoi(name); err == nil && holds(pid, target) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// holds reports whether a process holds the lock of the file at a resolved path. A process that has only opened the file doesn't.
func holds(pid int, target string) bool {
	for fd, link := range descriptors(pid) {
		if link != target {
			continue
		}
		if info, _ := os.ReadFile(fmt.Sprintf("/proc/%d/fdinfo/%s", pid, fd)); bytes.Contains(info, []byte("FLOCK")) {
			return true
		}
	}
	return false
}

// descriptors returns what each file descriptor of a process refers to.
func descriptors(pid int) map[string]string {
	folder := fmt.Sprintf("/proc/%d/fd/", pid)
	links := map[string]string{}
	for _, fd := range names(folder) {
		links[fd], _ = os.Readlink(folder + fd)
	}
	return links
}

func names(folder string) []string {
	dir, err := os.Open(folder)
	if err != nil {
		return nil
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(0)
	return names
}

// listens reports whether a process has a TCP or Unix socket that accepts connections.
func listens(pid int) bool {
	var inodes []string
	for _, link := range descriptors(pid) {
		if inode, ok := strings.CutPrefix(link, "socket:["); ok {
			inodes = append(inodes, strings.TrimSuffix(inode, "]"))
		}
	}
	if len(inodes) == 0 {
		return false
	}
	// In each table, the fourth column shows a listening socket: by the state TCP_LISTEN, or by the flag __SO_ACCEPTCON.
	for _, table := range []struct {
		name, listening string
		inodeColumn     int
	}{{"tcp", "0A", 9}, {"tcp6", "0A", 9}, {"unix", "00010000", 6}} {
		found := hasRow(fmt.Sprintf("/proc/%d/net/%s", pid, table.name), func(columns []string) bool {
			return len(columns) > table.inodeColumn && columns[3] == table.listening && slices.Contains(inodes, columns[table.inodeColumn])
		})
		if found {
			return true
		}
	}
	return false
}

// hasRow reads a table only up to the first row that matches. Linux lists the listening TCP sockets first, and takes
// long for all connections of a busy machine. A store's writes wait for that before each opening.
func hasRow(path string, matches func(columns []string) bool) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()

	for rows := bufio.NewScanner(file); rows.Scan(); {
		if matches(strings.Fields(rows.Text())) {
			return true
		}
	}
	return false
}

// inSession reports whether a process belongs to a session, and has not ended.
func inSession(pid, session int) bool {
	id, err := sessionOf(pid)
	return err == nil && id == session && !strings.HasPrefix(status(pid)["State"], "Z")
}

// status returns the fields of /proc/PID/status. Runs of white space in a value become one space.
func status(pid int) map[string]string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	fields := map[string]string{}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(line, ":")
		fields[name] = strings.Join(strings.Fields(value), " ")
	}
	return fields
}
