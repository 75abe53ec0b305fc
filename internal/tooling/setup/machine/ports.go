package machine

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// listener is a process that listens on a port.
type listener struct {
	dir string
	// executable is its program, and unit its systemd service, if it has one.
	executable, unit string
	uid              string
	args             []string
}

// String describes the process for a message.
func (l *listener) String() string {
	if l.unit != "" {
		return fmt.Sprintf("%s (%s)", filepath.Base(l.executable), l.unit)
	}
	return fmt.Sprintf("%s (process %s)", filepath.Base(l.executable), filepath.Base(l.dir))
}

var (
	serviceInCgroup = regexp.MustCompile(`(?m)/([^/\n]+\.service)(/[^\n]*)?$`)
	uidInStatus     = regexp.MustCompile(`(?m)^Uid:\s+(\d+)`)
)

// listenerOn returns a process that listens on a TCP port at any address, or nil.
func listenerOn(port int) *listener {
	var sockets []string
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table)
		for line := range strings.Lines(string(text)) {
			// The fields are the number, the local address, the remote address, the state, five others, and the inode.
			if f := strings.Fields(line); len(f) > 9 && f[3] == "0A" && strings.HasSuffix(f[1], fmt.Sprintf(":%04X", port)) {
				sockets = append(sockets, "socket:["+f[9]+"]")
			}
		}
	}
	if len(sockets) == 0 {
		return nil
	}

	descriptors, _ := filepath.Glob("/proc/[0-9]*/fd/*")
	for _, descriptor := range descriptors {
		if target, _ := os.Readlink(descriptor); slices.Contains(sockets, target) {
			return describeProcess(filepath.Dir(filepath.Dir(descriptor)))
		}
	}
	return nil
}

func describeProcess(dir string) *listener {
	read := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(dir, name))
		return string(text)
	}

	executable, _ := os.Readlink(dir + "/exe")
	l := &listener{
		dir:        dir,
		executable: strings.TrimSuffix(executable, " (deleted)"), // after an upgrade of its package
		args:       strings.Split(strings.TrimRight(read("cmdline"), "\x00"), "\x00"),
	}
	if found := serviceInCgroup.FindStringSubmatch(read("cgroup")); found != nil {
		l.unit = found[1]
	}
	if found := uidInStatus.FindStringSubmatch(read("status")); found != nil {
		l.uid = found[1]
	}
	return l
}

// needPorts refuses the plan if something other than a unit listens on one of the unit's addresses.
func (p *Plan) needPorts(unit, remedy string, addresses ...string) {
	for _, address := range addresses {
		probe, err := net.Listen("tcp", address)
		if err == nil {
			_ = probe.Close()
			continue
		}

		at, _ := netip.ParseAddrPort(address)
		switch user := listenerOn(int(at.Port())); {
		case user == nil:
			p.refuse("%s can't listen on %s: %v", unit, address, err)
		case user.unit != unit && user.unit != adoptService:
			p.refuse("%s needs port %d, which %s uses: stop that, or %s", unit, at.Port(), user, cmp.Or(remedy, "set firstPort in the setup file"))
		}
	}
}
