package process

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
)

// ExplainListen adds the cause and the remedy to the error of listening at an address: host:port, or the path of a Unix socket.
// It returns an error of an unknown cause unchanged. The causes are those of bind(2).
func ExplainListen(address string, err error) error {
	remedy := portRemedy
	if strings.HasPrefix(address, "/") {
		remedy = socketRemedy
	}
	if text := remedy(address, err); text != "" {
		return fmt.Errorf("%w: %s", err, text)
	}
	return err
}

func portRemedy(address string, err error) string {
	host, port, _ := net.SplitHostPort(address)
	number, _ := strconv.Atoi(port)
	var lookup *net.DNSError
	switch {
	case errors.Is(err, syscall.EADDRINUSE) && runtime.GOOS == "darwin":
		return fmt.Sprintf("another listener has the port: find it with `lsof -nP -i :%s`, or choose another port", port)
	case errors.Is(err, syscall.EADDRINUSE) && number == 53:
		return "another process has the port, often systemd-resolved on 127.0.0.53: listen on one address of this machine that `ss -lntup sport = :53` doesn't show"
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Sprintf("another process, or another listener of this one, has the port: find it with `ss -lntup sport = :%s`, or choose another port", port)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Sprintf("%s is not an address of this machine: use one that is, or 0.0.0.0", host)
	case errors.Is(err, syscall.EACCES) && number > 0 && number < 1024:
		return "ports below 1024 need a capability: choose a higher port, or add AmbientCapabilities=CAP_NET_BIND_SERVICE and" +
			" CapabilityBoundingSet=CAP_NET_BIND_SERVICE to the systemd unit"
	case errors.Is(err, fs.ErrPermission):
		return "a security policy forbids it: check SELinux, AppArmor, and SocketBindDeny= in the systemd unit"
	case errors.As(err, &lookup):
		return "use an IP address of this machine and a port number"
	}
	return ""
}

func socketRemedy(path string, err error) string {
	dir := filepath.Dir(path)
	setting := "ReadWritePaths=" + dir
	if name, ok := strings.CutPrefix(strings.TrimPrefix(dir, "/var"), "/run/"); ok {
		setting = "RuntimeDirectory=" + name
	}
	switch {
	case errors.Is(err, syscall.ENOENT), errors.Is(err, syscall.ENOTDIR):
		return fmt.Sprintf("the directory %s doesn't exist: create it for %s; a systemd unit needs %s", dir, currentUser(), setting)
	case errors.Is(err, syscall.EROFS):
		return fmt.Sprintf("%s is read-only for this process: a systemd unit needs %s, and a container needs a volume there", dir, setting)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Sprintf("%s may not create or replace the socket in %s: choose a directory that this user owns", currentUser(), dir)
	case errors.Is(err, syscall.EADDRINUSE):
		if info, err := os.Lstat(path); err == nil && info.Mode().Type() != fs.ModeSocket {
			return "the path exists and is not a socket: remove it, or choose another path"
		}
		return "the socket belongs to another process: stop it, or choose another path"
	}
	return ""
}

// ExplainAccess adds the remedy to an error about a file that this process may not use. It returns other errors unchanged.
func ExplainAccess(err error) error {
	var file *fs.PathError
	if !errors.As(err, &file) || file.Op != "open" && file.Op != "mkdir" {
		return err
	}
	path, absErr := filepath.Abs(file.Path)
	switch {
	case absErr != nil:
		return err
	case errors.Is(file, syscall.EACCES):
		return fmt.Errorf("%w\n%s has no access to %s: correct the owner, group or mode of it and of its directories", err, currentUser(), path)
	case errors.Is(file, syscall.EROFS):
		return fmt.Errorf("%w\n%s is read-only for this process: check the mount; a systemd unit needs the directory in ReadWritePaths=", err, path)
	}
	return err
}

func currentUser() string {
	id := strconv.Itoa(os.Geteuid())
	if found, err := user.LookupId(id); err == nil {
		return "the user " + found.Username
	}
	return "the user " + id
}
