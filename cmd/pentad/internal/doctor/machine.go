package doctor

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/config"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/internal/control/checkup"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
)

func newMachineCommand() *cobra.Command {
	var kind string
	cmd := &cobra.Command{
		Use:   "machine FILE",
		Short: "Check this machine for the process with a configuration file, before or while it runs",
		Long: `Check a process's files, certificates, ports, disk, clock and version, and its routes to the servers and relays that FILE names.
Run the command as the process's user and in its working directory, where relative paths begin.` + aboutResults,
		Example: "  pentad doctor machine server.yaml",
		Args:    cli.ExactArgs("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cli.RefuseKubeconfig(cmd, "it takes its connections from FILE"); err != nil {
				return err
			}
			m, err := readMachine(args[0], kind)
			if err != nil {
				return &process.UsageError{Err: err}
			}
			progress(cmd, "checking this machine for the %s, for at most %s", m.kind, 2*answersIn)
			m.measure(cmd.Context(), measureInChild)
			return finish(cmd, judgeMachine(m, process.Version(), time.Now()))
		},
	}
	cmd.Flags().StringVar(&kind, "kind", "", "the `kind` of the process, as for pentad config check")
	cli.OutputFlag(cmd)
	return cmd
}

// settings has the fields that the configurations of all processes spell alike.
type settings struct {
	Name, Cluster, DataDir, APIClientCA     string
	Listen                                  map[string]string
	Certificates, RaftCertificates, Signing identity.Files
	Servers                                 []struct{ Name, Raft, GRPC, Join string }
	Console                                 struct{ Cert string }
	// Relays has addresses, or objects with a name and an address.
	Relays []any
	Agent  struct{ Permits []string }
}

// machine has the facts about this machine, for one process.
type machine struct {
	settings
	path, kind string
	root       bool
	filesErr   error
	// identity is set for a keeper or a sidecar, whose status has no name.
	identity string
	// status is the answer from listen.admin. It is valid only if statusAnswer has no error.
	status struct {
		Name, Cluster, Version, Identity string
	}
	statusAnswer, ready answer
	// binds has the result of binding each listener.
	binds   map[string]error
	disk    checkup.Disk
	diskErr error
	// unreadable has the paths in dataDir that this user may not read.
	unreadable   []string
	certificates []checkup.Certificate
	routes       []*checkup.Route
	synchronized bool
	clockErr     error
}

func readMachine(path, kind string) (*machine, error) {
	if err := system.NeedUnix("pentad doctor machine"); err != nil {
		return nil, err
	}

	kind, err := config.Check(path, kind, true)
	if err != nil {
		return nil, err
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	m := &machine{path: path, kind: kind, root: os.Geteuid() == 0, binds: map[string]error{}}
	if err := yamlfile.Default().Unmarshal(data, &m.settings); err != nil || m.DataDir == "" && len(m.Listen) == 0 {
		return nil, errors.Join(fmt.Errorf("%s (kind %s) doesn't configure a process: use pentad config check", path, kind), err)
	}
	_, err = config.Check(path, kind, false)
	m.filesErr = process.ExplainAccess(err)
	if joined := join.Files(m.DataDir); m.Certificates.Cert == "" && exists(joined.Cert) {
		m.Certificates = joined
	}
	if source, err := identity.Load(m.Certificates); err == nil && m.Name == "" {
		m.identity = source.ID().String()
	}
	add := func(name, cert, ca string) {
		if cert != "" {
			m.certificates = append(m.certificates, checkup.ReadChain(name, cert, ca))
		}
	}
	add("certificates", m.Certificates.Cert, m.Certificates.CA)
	add("raftCertificates", m.RaftCertificates.Cert, m.RaftCertificates.CA)
	add("signing", m.Signing.Cert, m.Certificates.CA)
	add("console", m.Console.Cert, m.Console.Cert)
	if m.APIClientCA != "" {
		m.certificates = append(m.certificates, checkup.ReadCAs("apiClientCA", m.APIClientCA))
	}
	return m, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

func (m *machine) measure(ctx context.Context, measureDisk func(directory string) (checkup.Disk, error)) {
	var probes sync.WaitGroup
	defer probes.Wait()
	for name, address := range m.Listen {
		if address != "" {
			if m.binds[name] = bind(address, name == "dns"); m.binds[name] != nil {
				m.binds[name] = process.ExplainListen(address, m.binds[name])
			}
		}
	}
	m.routes = m.targets()
	for _, route := range m.routes {
		probes.Go(func() {
			err := m.dial(ctx, route)
			route.Error = checkup.Text(err)
			// The first servers of an estate are checked before any of them runs.
			route.Early = errors.Is(err, syscall.ECONNREFUSED) && m.kind == "server" && !exists(filepath.Join(m.DataDir, "raft"))
		})
	}
	if m.DataDir != "" {
		probes.Go(func() {
			dir := filepath.Clean(m.DataDir)
			for !exists(dir) && dir != filepath.Dir(dir) {
				dir = filepath.Dir(dir)
			}
			m.disk, m.diskErr = measureDisk(dir)
			if m.diskErr == nil && m.disk.Error == "" { // otherwise the disk may hang
				m.unreadable = unreadable(os.DirFS(m.DataDir))
			}
		})
	}
	m.synchronized, m.clockErr = clockSynchronized()
	m.statusAnswer.err = errors.New("no process has the address of listen.admin")
	if errors.Is(m.binds["admin"], syscall.EADDRINUSE) {
		admin := client.Endpoint{URL: "http://" + m.Listen["admin"], HTTP: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}}
		if m.statusAnswer = ask(ctx, answersIn, admin, http.MethodGet, "/status", &m.status); m.statusAnswer.err == nil {
			m.ready = ask(ctx, answersIn, admin, http.MethodGet, "/readyz", nil)
		}
	}
}

// targets lists the ports to which the process connects.
func (m *machine) targets() (all []*checkup.Route) {
	add := func(to, port, address string) {
		if address != "" {
			all = append(all, &checkup.Route{To: to, Port: port, Address: address})
		}
	}
	for _, s := range m.Servers {
		if m.kind != "server" || s.Name != m.Name {
			add(s.Name, "raft", s.Raft)
			add(s.Name, "grpc", s.GRPC)
			add(s.Name, "join", s.Join)
		}
	}
	for _, relay := range m.Relays {
		if fields, ok := relay.(map[string]any); ok {
			relay = fields["grpc"]
		}
		add("the relay", "grpc", fmt.Sprint(relay))
	}
	for _, address := range m.Agent.Permits {
		add("the agent", "grpc", address)
	}
	return all
}

// dial connects to a port. If the process has a certificate, dial also verifies the peer's certificate.
func (m *machine) dial(ctx context.Context, route *checkup.Route) error {
	ctx, cancel := context.WithTimeout(ctx, answersIn)
	defer cancel()
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", route.Address)
	if err != nil {
		return err
	}
	defer raw.Close()
	files := m.Certificates
	if route.Port == "raft" {
		files = m.RaftCertificates
	}
	source, err := identity.Load(files)
	if err != nil {
		route.Port += " (TCP only)"
		return nil
	}
	conn := tls.Client(raw, source.Client(identity.RoleServer, identity.RoleRelay, identity.RoleAgent))
	if err := conn.HandshakeContext(ctx); err != nil {
		return fmt.Errorf("the port is open, but the TLS handshake fails: %w", err)
	}
	id, err := identity.FromCertificate(conn.ConnectionState().PeerCertificates[0])
	if err == nil && id.Name != route.To && "the "+string(id.Role) != route.To {
		err = fmt.Errorf("the call was for %s, but %s answered", route.To, id.RoleName())
	}
	return err
}

// bind opens a port and closes it at once. For a Unix socket it creates nothing, and returns the error that binding would.
func bind(address string, alsoUDP bool) error {
	if strings.HasPrefix(address, "/") {
		if conn, err := net.DialTimeout("unix", address, time.Second); err == nil {
			_ = conn.Close()
			return syscall.EADDRINUSE
		}
		if info, err := os.Lstat(address); err == nil && info.Mode().Type() != fs.ModeSocket {
			return syscall.EADDRINUSE
		}
		return system.CheckWritable(filepath.Dir(address))
	}
	if alsoUDP {
		conn, err := net.ListenPacket("udp", address)
		if err != nil {
			return err
		}
		_ = conn.Close()
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	return listener.Close()
}
