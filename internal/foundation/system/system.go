// Package system hides the differences between Linux, macOS and Windows. Any package may import it.
//
// Linux runs everything. macOS runs everything except the keeper, with portable means in place of /proc and Linux's own system calls.
// Windows runs the commands that operators type, and none of an estate's processes. Functions that only those processes call return
// errors.ErrUnsupported there, so a command calls NeedUnix or NeedLinux before it does anything.
//
// The build tag portable selects the portable means on Linux too, so that tests can run them. See docs/reference/platforms.md.
package system

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// Linux is true if this build may use features that only Linux has.
const Linux = runtime.GOOS == "linux" && !portable

// NeedLinux returns an error that names a feature, unless Linux is true.
func NeedLinux(feature string) error {
	if Linux {
		return nil
	}
	return fmt.Errorf("%s needs Linux, but this program was built %s: run the Linux build, for example in a virtual machine",
		feature, built())
}

// NeedUnix returns an error that names a feature on Windows, and nil elsewhere.
func NeedUnix(feature string) error {
	if runtime.GOOS != "windows" {
		return nil
	}
	return fmt.Errorf("%s needs Linux or macOS, but this program was built %s: run the Linux build, for example in WSL", feature, built())
}

func built() string {
	switch runtime.GOOS {
	case "darwin":
		return "for macOS"
	case "windows":
		return "for Windows"
	default:
		return "with the tag portable"
	}
}

// ReadProc reads a file below /proc. Unless Linux is true, it returns errors.ErrUnsupported.
func ReadProc(name string) ([]byte, error) {
	if !Linux {
		return nil, errors.ErrUnsupported
	}
	return os.ReadFile("/proc/" + name)
}

// IsAbs reports whether a path in a configuration file is absolute. Unlike filepath.IsAbs, it accepts /etc/pentad on Windows too,
// where operators prepare the files of Linux machines.
func IsAbs(path string) bool {
	return filepath.IsAbs(path) || strings.HasPrefix(filepath.ToSlash(path), "/")
}

// DirectoryLockFile is the file that OpenDirectoryLock leaves in a directory on Windows.
const DirectoryLockFile = ".pentad-lock"

// Disk describes a file system.
type Disk struct {
	// Free is the number of bytes that a user other than root can still write, and Total is the size.
	Free, Total uint64
	// InMemory is true for Linux's tmpfs.
	InMemory bool
}

// User is the user and the group of a process.
type User struct{ UID, GID int }
