//go:build linux && e2e

package clusters

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/agents/vm"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/estate"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/netns"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
	relay "pentad.dev/pentad/xds-relay"
)

// vmCluster is the name of the cluster of VMs.
const vmCluster = "vm"

// vms is a cluster with one VM, which has the agent, a relay, and a program that serves and calls.
type vms struct {
	*federation
	place process.Place
	host  *netns.Host
	// relay is the address of the relay.
	relay string
	// files has the certificate of the process of each role.
	files map[identity.Role]identity.Files
	agent *exec.Cmd
}

// registry has the VM's program as an instance of the service orders.
const registry = `
services:
- name: orders.default
  ports: [{name: http, port: 80}, {name: grpc, port: 9000}]
  check: {type: http, port: http, interval: 1s}
  instances:
  - {name: vm-1, address: %s, ports: {http: %s, grpc: %s}}
`

// startVMs starts a cluster of VMs whose agent is of another build.
func (f *federation) startVMs(place process.Place, agentBinary string) *vms {
	f.Helper()
	host := f.Net.Host(estate.ClientHost(place.Region))
	address := host.Address.String()
	v := &vms{federation: f, place: place, host: host, relay: address + ":7411", files: map[identity.Role]identity.Files{}}
	f.must(os.MkdirAll(v.path(""), 0o755))
	cluster := &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: vmCluster}, Spec: v1alpha1.ClusterSpec{Center: place.Center, Type: v1alpha1.ClusterVM}}
	f.must(kube.Until(f.within(), func() error {
		_, err := f.api.Clusters().Create(f.Context(), cluster, metav1.CreateOptions{})
		if apierrors.IsAlreadyExists(err) { // by an attempt whose answer was lost
			return nil
		}
		return err
	}))
	f.must(v.host.IP(fmt.Sprintf("route add default via %s", netns.HubAddress())))
	f.must(os.WriteFile(v.path("registry.yaml"), fmt.Appendf(nil, registry, address, httpPort, grpcPort), 0o644))
	v.certify()
	v.configure("relay", relay.Config{
		Name: "relay-1", Cluster: vmCluster, Place: place, DataDir: v.path("relay"), Listen: relay.Listen{GRPC: v.relay, Admin: "127.0.0.1:7413"},
		Certificates: v.files[identity.RoleRelay], Servers: peers(f, func(s *estate.Server) relay.Peer { return relay.Peer{Name: s.Name, Place: s.Place, GRPC: s.GRPC()} }),
	})
	v.configure("agent", agents.Config{
		Cluster: vmCluster, Place: place, DataDir: v.path("agent"), Listen: agents.Listen{Admin: "127.0.0.1:7423"}, Certificates: v.files[identity.RoleAgent],
		Servers: peers(f, func(s *estate.Server) agents.Server {
			return agents.Server{Name: s.Name, Place: s.Place, GRPC: s.GRPC()}
		}),
		Relays:  []agents.Relay{{Name: "relay-1", GRPC: v.relay}},
		Sources: []agents.Source{{Name: "registry", Settings: &vm.Settings{Path: v.path("registry.yaml")}}},
	})
	files := v.files[identity.RoleWorkload]
	f.must(os.WriteFile(v.path("bootstrap.json"), []byte(f.bootstrap(vmCluster, place, v.relay, files)), 0o644))
	v.run("relay", f.Path("pentad"), "relay", "--config", v.path("relay.yaml"))
	program, err := os.Executable()
	f.must(err)
	v.run("orders", program, "serve")
	v.agent = v.run("agent", agentBinary, "agent", "--config", v.path("agent.yaml"))
	return v
}

// bootstrap returns the file with which a gRPC client finds its relays.
func (f *federation) bootstrap(node string, place process.Place, relay string, files identity.Files) string {
	f.Helper()
	out, said, status, err := f.Command(f.within(), "bootstrap", "grpc", "--node", node, "--region", place.Region, "--center", place.Center,
		"--relay", relay, "--single-relay", "--cert", files.Cert, "--key", files.Key, "--ca", files.CA)
	if err != nil || status != 0 {
		f.Fatalf("pentad bootstrap grpc: status %d (%v): %s", status, err, said)
	}
	return out
}

func peers[P any](f *federation, of func(*estate.Server) P) (all []P) {
	for _, s := range f.Servers() {
		all = append(all, of(s))
	}
	return all
}

func (v *vms) path(name string) string { return filepath.Join(v.Path("vms"), name) }

// certify makes the certificates of everything on the VM, or replaces them.
func (v *vms) certify() {
	v.Helper()
	for role, name := range map[identity.Role]string{
		identity.RoleAgent: vmCluster, identity.RoleRelay: vmCluster + "/relay-1", identity.RoleWorkload: "vm-orders",
	} {
		files, err := v.Issue(role, name, v.host.Address.String())
		v.must(err)
		v.files[role] = files
	}
}

func (v *vms) configure(name string, config any) {
	v.Helper()
	data, err := yaml.Marshal(config)
	v.must(err)
	v.must(os.WriteFile(v.path(name+".yaml"), data, 0o600))
}

// run starts a process on the VM. It ends with the test.
func (v *vms) run(name string, command ...string) *exec.Cmd {
	v.Helper()
	log, err := os.OpenFile(v.Path("logs/vm-"+name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	v.must(err)
	defer log.Close()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = append(os.Environ(), "CLUSTER="+vmCluster, "HOSTNAME=vm-1", "GRPC_XDS_BOOTSTRAP="+v.path("bootstrap.json"))
	cmd.Stdout, cmd.Stderr = log, log
	v.must(v.host.Start(cmd))
	return cmd
}

// upgrade replaces the agent by today's build, as docs/guides/run/upgrade.md says.
func (v *vms) upgrade() {
	v.Helper()
	v.must(v.agent.Process.Signal(syscall.SIGTERM))
	var exit *exec.ExitError
	if err := v.agent.Wait(); err != nil && !errors.As(err, &exit) {
		v.Fatal(err)
	}
	v.agent = v.run("agent", v.Path("pentad"), "agent", "--config", v.path("agent.yaml"))
}
