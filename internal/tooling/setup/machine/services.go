package machine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"

	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/ops/package/systemd"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
)

const (
	// programPath is where the units expect this program.
	programPath = "/usr/bin/pentad"
	serviceUser = "pentad"
	// oldestEnvoy is the minor version of the oldest Envoy that gateways can use.
	oldestEnvoy = 40
	// startsWithin is how long a new process may take until it answers at its admin endpoint.
	startsWithin = 30 * time.Second
)

// gatewayUnit has the place for Envoy's path.
const gatewayUnit = setup.Heading + `[Unit]
Description=Pentad gateway
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
Type=exec
User=pentad
WorkingDirectory=/etc/pentad/gateway
ExecStart=/usr/bin/pentad run --config sidecar.yaml -- %s -c envoy.json --disable-hot-restart --log-level warn
Restart=always
RestartSec=2s
KillMode=mixed
StateDirectory=pentad-gateway
StateDirectoryMode=0700
RuntimeDirectory=pentad-gateway
LimitNOFILE=131072
AmbientCapabilities=CAP_NET_BIND_SERVICE
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
NoNewPrivileges=yes
ProtectSystem=strict
ProtectHome=read-only

[Install]
WantedBy=multi-user.target
`

var envoyVersion = regexp.MustCompile(`/1\.(\d+)\.\d+`)

// program makes sure that the units find this program, and their user.
func (in *installation) program(ctx context.Context) {
	if !exists(programPath) {
		in.add("copy this program to "+programPath, func(context.Context) error {
			content, err := os.ReadFile("/proc/self/exe")
			if err != nil {
				return err
			}
			return writeAs(programPath, content, 0o755, account{})
		})
	} else if got, _ := (command{args: []string{programPath, "version"}}).run(ctx); !strings.HasPrefix(got, "pentad "+process.Version()+" ") {
		in.refuse("%s is %q, and this program is %s: install one version on all machines", programPath, got, process.Version())
	}

	if _, err := accountOf(serviceUser); err != nil {
		in.add("create the system user "+serviceUser, func(ctx context.Context) error {
			_, groupErr := command{args: []string{"groupadd", "--system", "--force", serviceUser}}.run(ctx)
			_, userErr := command{args: []string{
				"useradd", "--system", "--gid", serviceUser, "--home-dir", "/var/lib/pentad", "--shell", "/usr/sbin/nologin", serviceUser,
			}}.run(ctx)
			return errors.Join(groupErr, userErr)
		})
	}
}

// packagedUnit returns the file of a unit, unless a package has installed it.
func packagedUnit(name string) files {
	if exists("/usr/lib/systemd/system/" + name) {
		return files{}
	}
	text, _ := systemd.Units.ReadFile(name) // a test reads each one
	return files{"/etc/systemd/system/" + name: append([]byte(setup.Heading), text...)}
}

func unitOf(s setup.Service) string { return "pentad-" + s.Kind + ".service" }

func dataDirOf(s setup.Service) string {
	if s.Dir == setup.ServerDir {
		return "/var/lib/pentad"
	}
	return "/var/lib/pentad-" + s.Kind
}

// service plans a server, an agent, a relay or a gateway.
func (in *installation) service(ctx context.Context, s setup.Service) {
	name, config := unitOf(s), files(in.bundle.FilesIn(s.Dir))
	in.checkReadable(ctx, s)

	var units files
	if s.Dir == setup.GatewayDir {
		units = files{"/etc/systemd/system/" + name: fmt.Appendf(nil, gatewayUnit, in.findEnvoy(ctx))}
		in.needPorts(name, "set gateway.port in the setup file", s.Listens[len(s.Listens)-1])
		in.needPorts(name, "", s.Listens[:len(s.Listens)-1]...)
	} else {
		units = packagedUnit(name)
		in.needPorts(name, "", s.Listens...)
	}

	// Agents and relays restart for a new certificate too. No user notices that, and the servers may be refusing the old one.
	effective := maps.Clone(config)
	if s.Dir == setup.ServerDir || s.Dir == setup.GatewayDir {
		effective = config.settings()
	}
	maps.Copy(effective, units)

	write := func(context.Context) error {
		user, err := accountOf(serviceUser)
		if err != nil {
			return err
		}
		return errors.Join(config.writeFor(s.Dir, user), units.write())
	}

	state, done := showUnit(ctx, name), mark(name)
	if done.is(effective.digest()) && !effective.differ() && state.active() && state.enabled() && !hasExpired(dataDirOf(s)) {
		if config.differ() {
			in.add("write new certificates into "+s.Dir, write)
		}
		return
	}

	verb := map[bool]string{false: "start", true: "restart"}[state.active()]
	in.Changes = append(in.Changes, Change{
		Text:       fmt.Sprintf("write %s, and %s %s", s.Dir, verb, name),
		Interrupts: state.active() && s.Dir == setup.GatewayDir,
		do: func(ctx context.Context) error {
			if err := errors.Join(done.clear(), write(ctx)); err != nil {
				return err
			}
			if err := systemctl(ctx, "daemon-reload", "enable "+name, "restart "+name); err != nil {
				return err
			}
			if err := awaitStart(ctx, name, s.Listens[0]); err != nil {
				return err
			}
			return done.set(effective.digest())
		},
	})
}

// awaitStart waits until a process answers at its admin endpoint. It need not be ready, because other machines may come later.
func awaitStart(ctx context.Context, unit, admin string) error {
	ctx, cancel := context.WithTimeout(ctx, startsWithin)
	defer cancel()

	for readAdmin(ctx, admin, "/healthz", nil) != nil {
		if !backoff.Sleep(ctx, 100*time.Millisecond) {
			return fmt.Errorf("%s has not started within %s. %s", unit, startsWithin, endOfLog(ctx, unit))
		}
	}
	return nil
}

// checkReadable checks the user's own files that a process needs.
func (in *installation) checkReadable(ctx context.Context, s setup.Service) {
	// The user pentad may not exist yet. It will have no more rights than nobody.
	reader := serviceUser
	if _, err := accountOf(reader); err != nil {
		reader = "nobody"
	}

	for _, path := range s.Reads {
		if _, err := (command{args: []string{"test", "-r", path}, user: reader}).run(ctx); err != nil {
			in.refuse("the %s needs %s, which is missing or which the user %s can't read: create that user with "+
				"`useradd --system %[3]s` if necessary, and give it access", s.Kind, path, serviceUser)
		}
	}
}

func (in *installation) findEnvoy(ctx context.Context) (path string) {
	const remedy = "install Envoy 1.40 or later as /usr/local/bin/envoy, or remove host from the applications if you have another gateway"

	path, err := exec.LookPath("envoy")
	if err != nil {
		in.refuse("the gateway needs envoy, which is not in the PATH: %s", remedy)
		return ""
	}

	version, err := command{args: []string{path, "--version"}, user: "nobody"}.run(ctx)
	minor := 0
	if found := envoyVersion.FindStringSubmatch(version); found != nil {
		minor, _ = strconv.Atoi(found[1])
	}
	if err != nil {
		in.refuse("users other than root can't run %s: %v: %s", path, err, remedy)
	} else if minor < oldestEnvoy {
		in.refuse("%s is too old for a gateway (%s): %s", path, strings.TrimSpace(version), remedy)
	}
	return path
}
