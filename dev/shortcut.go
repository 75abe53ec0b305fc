package dev

import (
	"fmt"
	"os"
	"path/filepath"

	"pentad.dev/pentad/internal/foundation/system"
)

// shortcut is a short path to a directory, whose own path may be too long for a Unix socket.
type shortcut struct {
	path  string
	close func()
}

// openShortcut returns a shortcut for this process. On Linux it leads through a file descriptor, and leaves nothing behind.
func openShortcut(directory string) (shortcut, error) {
	if !system.Linux {
		return linkShortcut(directory)
	}

	dir, err := os.Open(directory)
	if err != nil {
		return shortcut{}, err
	}
	return shortcut{path: fmt.Sprint("/proc/self/fd/", dir.Fd()), close: func() { _ = dir.Close() }}, nil
}

// linkShortcut returns a shortcut for all processes of this user: a symbolic link in a private directory.
func linkShortcut(directory string) (shortcut, error) {
	target, err := filepath.Abs(directory)
	if err != nil {
		return shortcut{}, err
	}

	private, err := os.MkdirTemp("/tmp", "pentad-link-") // $TMPDIR may be too long itself
	if err != nil {
		return shortcut{}, err
	}

	link := shortcut{path: filepath.Join(private, "to"), close: func() { _ = os.RemoveAll(private) }}
	if err := os.Symlink(target, link.path); err != nil {
		link.close()
		return shortcut{}, err
	}
	return link, nil
}
