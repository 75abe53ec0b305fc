package sidecar

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/internal/foundation/podconfig"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/sidecar/internal/child"
	"pentad.dev/pentad/sidecar/internal/runner"
	"pentad.dev/pentad/sidecar/primary"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

// podRelays are the relays of a Kubernetes cluster.
var podRelays = []string{"pentad-relay-0.pentad-relay.pentad-system:7601", "pentad-relay-1.pentad-relay.pentad-system:7601"}

const podSocket = podconfig.DirEnvoy + "/sidecar.sock"

// inPod describes one of Pentad's two processes in an injected pod: the sidecar, or the wrapper of a container's command.
type inPod struct {
	podconfig.Settings
	name, namespace, ip string
	wrapper             bool
	// contained says that the end of this process ends its container.
	contained bool
}

// RunPodSidecar runs the sidecar of an injected pod until ctx ends. settings is the argument that injection has written.
func RunPodSidecar(ctx context.Context, settings string, log *slog.Logger) error {
	p, err := readPod(settings)
	if err != nil {
		return err
	}

	if p.Program != nil {
		if err := CopyExecutable(podconfig.Executable); err != nil {
			return fmt.Errorf("copy pentad for the application's container: %w", err)
		}
	}
	if p.Envoy != "" {
		if err := p.writeBootstrap(podconfig.EnvoyBootstrap); err != nil {
			return err
		}
	}

	config := p.config()
	if err := enrolPod(ctx, &config, log); ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	return p.runSidecar(ctx, config, log)
}

func (p *inPod) runSidecar(ctx context.Context, config Config, log *slog.Logger) error {
	s, err := openSidecar(config, p, log)
	if err != nil {
		return err
	}
	if s.instance != nil {
		s.instance.Started() // the kubelet starts the program, and requests wait until it answers
	}
	return s.Run(ctx)
}

// RunPodProgram is like RunProgram, for the command of a container in an injected pod. It uses only Command and Signals of program.
// As process 1, it runs in a second process, and doesn't return.
func RunPodProgram(ctx context.Context, settings string, program Program, log *slog.Logger) (status int, err error) {
	p, err := readPod(settings)
	if err != nil {
		return 0, err
	}
	if p.Program == nil || len(program.Command) == 0 {
		return 0, process.Usagef("--settings or the command after -- describes no program")
	}

	p.wrapper = true
	if p.contained, err = child.Contain(); err != nil {
		return 0, err
	}

	config := p.config()
	if err := enrolPod(ctx, &config, log); err != nil {
		return 0, err
	}
	return p.runProgram(ctx, config, program, log)
}

func (p *inPod) runProgram(ctx context.Context, config Config, program Program, log *slog.Logger) (int, error) {
	if err := config.Run.When.Check("--settings: program.when"); err != nil {
		return 0, &process.UsageError{Err: err}
	}

	s, err := openSidecar(config, p, log)
	if err != nil {
		return 0, err
	}
	program = Program{Command: program.Command, Signals: program.Signals, Skip: p.Program.Ends == podconfig.Scheduled}
	return s.runProgram(ctx, program, (*Sidecar).Run)
}

func readPod(text string) (*inPod, error) {
	settings, err := podconfig.Parse(text)
	if err != nil {
		return nil, process.Usagef("--settings: %w", err)
	}

	p := &inPod{
		Settings:  settings,
		name:      os.Getenv(podconfig.EnvName),
		namespace: os.Getenv(podconfig.EnvNamespace),
		ip:        os.Getenv(podconfig.EnvIP),
	}
	if _, err := netip.ParseAddr(p.ip); err != nil || p.name == "" || p.namespace == "" {
		return nil, process.Usagef("%s, %s and %s must describe the pod: this command is only for pods that Pentad has injected",
			podconfig.EnvName, podconfig.EnvNamespace, podconfig.EnvIP)
	}
	return p, nil
}

func (p *inPod) service() string { return p.Service + "." + p.namespace }

func loopbackAt(port int32) string { return "127.0.0.1:" + strconv.Itoa(int(port)) }

// config returns the configuration of this process. The guard is in the process that knows whether the program runs.
func (p *inPod) config() Config {
	c := Config{
		Relays:  podRelays,
		DataDir: filepath.Join(podconfig.DirData, "sidecar"),
		Listen:  Listen{Admin: fmt.Sprintf(":%d", podconfig.PortSidecar)},
		Pod: &Pod{
			Cluster: p.Cluster,
			Name:    "cell/" + p.Cell,
			Token:   filepath.Join(podconfig.DirIdentity, podconfig.FileToken),
			CA:      filepath.Join(podconfig.DirIdentity, podconfig.FileCA),
		},
	}
	for _, store := range p.Stores {
		c.Stores = append(c.Stores, primary.Store{Name: store.Name, Listen: store.Address()})
	}
	if p.Envoy != "" && !p.wrapper {
		c.Listen.Socket = podSocket
	}
	if !p.wrapper && (p.Program != nil || p.Port == 0) {
		return c
	}

	c.Guard, c.Run = &Guard{Service: p.service()}, &Run{When: Always, Instance: p.name}
	if p.Port != 0 {
		c.Run.Listen, c.Run.Target = fmt.Sprintf(":%d", podconfig.PortCallers), loopbackAt(p.Port)
	}
	if p.Port != 0 && p.Envoy == podconfig.EnvoyAccess {
		c.Run.Listen = loopbackAt(podconfig.PortBehindEnvoy)
	}
	if !p.wrapper {
		return c
	}

	c.DataDir, c.Listen.Admin = filepath.Join(podconfig.DirData, "wrapper"), fmt.Sprintf(":%d", podconfig.PortWrapper)
	c.Run.When = When(p.Program.When)
	c.Run.StopTimeout.Duration = time.Duration(p.Program.StopSeconds) * time.Second
	if p.Program.Ends == podconfig.Scheduled {
		c.Run.Instance = p.Cluster // the holder of a scheduled job must have the same name in each run
	}
	return c
}

// enrolPod waits for the pod's certificate, also after a refusal: the Cluster may grant it a moment later.
func enrolPod(ctx context.Context, config *Config, log *slog.Logger) error {
	for retry := (backoff.Backoff{First: time.Second, Longest: 30 * time.Second}); ; {
		err := config.Enrol(ctx, log)
		if !errors.Is(err, join.ErrRefused) {
			return err
		}

		log.Warn("this pod waits for its cell's certificate: list its ServiceAccount in spec.workloads of the Cluster", "error", err)
		if !backoff.Sleep(ctx, retry.Next()) {
			return ctx.Err()
		}
	}
}

// CopyExecutable copies the running program to path, unless that exists. It gives another container a pentad, whose image has no cp.
func CopyExecutable(path string) error {
	if _, err := os.Stat(path); err == nil {
		return nil // the sidecar has restarted, and the copy may be in use
	}

	from, err := os.Open("/proc/self/exe")
	if err != nil {
		return err
	}
	defer from.Close()

	to, err := os.Create(path + ".new")
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	if err := errors.Join(err, to.Chmod(0o755), to.Close()); err != nil {
		return err
	}
	return os.Rename(to.Name(), path)
}

func (p *inPod) writeBootstrap(path string) error {
	c := bootstrap.EnvoyConfig{
		Config: bootstrap.Config{
			Node:     p.name + "." + p.namespace,
			Workload: p.service(),
			Region:   p.Region,
			Center:   p.center(),
			Sidecar:  podSocket,
		},
		Listen: loopbackAt(podconfig.PortEnvoyCalls),
		Admin:  loopbackAt(podconfig.PortEnvoyAdmin),
	}

	if p.Envoy == podconfig.EnvoyAccess {
		all := netip.IPv4Unspecified()
		if netip.MustParseAddr(p.ip).Is6() {
			all = netip.IPv6Unspecified()
		}
		c.Access, c.NoGuard = p.service(), true // the guard is behind Envoy, because only there it can hold requests
		c.Inbound = []string{netip.AddrPortFrom(all, podconfig.PortCallers).String() + "=" + loopbackAt(podconfig.PortBehindEnvoy)}
	}

	text, _, err := bootstrap.Envoy(c)
	if err != nil {
		return err
	}
	return process.ReplaceFile(path, text, 0o644)
}

func (p *inPod) center() string {
	_, center, _ := strings.Cut(p.Cell, ".")
	return center
}

// adapt changes how a program runs in a pod. callers is nil if it takes no requests.
func (p *inPod) adapt(c *runner.Config, callers net.Listener) {
	c.Program.Contained = p.contained
	c.Once = p.Program.Ends == podconfig.Once
	c.AwaitOwn = true
	if c.Candidate == nil {
		return
	}

	c.Candidate.Job = p.namespace + "." + p.Program.Lease
	if callers != nil {
		c.Candidate.Address = net.JoinHostPort(p.ip, strconv.Itoa(callers.Addr().(*net.TCPAddr).Port))
	}
}

// podStore is a store that the pod has got from its unit. If it has no addresses, the program finds it by itself.
type podStore struct {
	*primary.Forwarder
	// followed says that its connections go through the sidecar, so the wrapper doesn't see them.
	followed bool
}

func (s podStore) HasPrimary() bool { return s.Addressless() || s.Forwarder.HasPrimary() }

func (s podStore) Used() bool { return s.Addressless() || s.followed || s.Forwarder.Used() }
