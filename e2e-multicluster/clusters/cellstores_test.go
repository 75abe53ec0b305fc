//go:build linux && e2e

package clusters

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/e2e-multicluster/estate"
	"pentad.dev/pentad/federation/identity"
)

// storeMachine is the cluster of VMs in a center. It has an agent, and the center's members of stores. It shares the server's host.
type storeMachine struct {
	*federation
	server    *estate.Server
	cluster   string
	ledgers   []sample.Ledger
	processes []*exec.Cmd
	// hosts is the machine's /etc/hosts. The webhooks have names, and all have the same port.
	hosts string
}

// startStores runs the declared Stores as ledgers of the sample. It returns their addresses, and the machines by center.
func (f *federation) startStores() (stores []sample.StoreConfig, machines map[string]*storeMachine) {
	declared, err := f.api.Stores().List(f.within(), metav1.ListOptions{})
	f.must(err)

	machines = map[string]*storeMachine{}
	for i, store := range declared.Items {
		config := sample.StoreConfig{Name: store.Name}
		for _, member := range store.Spec.Members {
			if machines[member.Center] == nil {
				machines[member.Center] = &storeMachine{federation: f, server: f.Server(member.Center), cluster: member.Cluster}
			}
			config.Members = append(config.Members, machines[member.Center].add(i, store.Name, member))
		}
		stores = append(stores, config)
	}

	for _, m := range machines {
		m.start(stores)
	}
	return stores, machines
}

func (m *storeMachine) address(port int) string {
	return fmt.Sprintf("%s:%d", m.server.Host.Address, port)
}

func (m *storeMachine) path(name string) string { return filepath.Join(m.Path(m.cluster), name) }

// add gives the machine a member of the store with this number.
func (m *storeMachine) add(number int, store string, member v1alpha1.StoreMember) sample.Member {
	webhook, err := url.Parse(member.Webhook.URL)
	m.must(err)
	loopback := fmt.Sprint("127.0.1.", number+1)
	m.hosts += loopback + " " + webhook.Hostname() + "\n"

	files, err := m.Issue(identity.RoleWorkload, "store/"+store+"."+member.Center)
	m.must(err)
	l := sample.Ledger{
		Store:        store,
		Dir:          m.path(store),
		GRPC:         m.address(7100 + number),
		Webhook:      loopback + ":" + webhook.Port(),
		Certificates: files,
	}
	m.ledgers = append(m.ledgers, l)
	return sample.Member{Name: member.Center, GRPC: l.GRPC}
}

func (m *storeMachine) start(stores []sample.StoreConfig) {
	m.must(os.MkdirAll(m.path(""), 0o755))
	m.must(os.WriteFile(m.path("hosts"), []byte(m.hosts), 0o644))
	m.Cleanup(m.kill)

	files, err := m.Issue(identity.RoleAgent, m.cluster, m.server.Host.Address.String())
	m.must(err)
	permits := m.address(7421)
	m.run("agent", agents.Config{
		Cluster:      m.cluster,
		Place:        m.server.Place,
		DataDir:      m.path("agent"),
		Listen:       agents.Listen{Admin: m.address(7423), GRPC: permits},
		Certificates: files,
		Servers: peers(m.federation, func(s *estate.Server) agents.Server {
			return agents.Server{Name: s.Name, Place: s.Place, GRPC: s.GRPC()}
		}),
	})
	m.run("sample", sample.ServerConfig{
		Name:    "stores-" + m.server.Center,
		Place:   m.server.Place,
		Listen:  sample.Listen{Admin: m.address(7433)},
		Stores:  stores,
		Ledgers: m.ledgers,
		Agents:  []sample.Peer{{Name: m.cluster, GRPC: permits}},
		NoSync:  true,
	})
}

// run starts a process of pentad in a mount namespace of its own, in which it has the machine's /etc/hosts.
func (m *storeMachine) run(command string, config any) {
	text, err := yaml.Marshal(config)
	m.must(err)
	file := m.path(command + ".yaml")
	m.must(os.WriteFile(file, text, 0o600))

	log, err := os.Create(m.Path("logs/" + m.cluster + "-" + command + ".log"))
	m.must(err)
	defer log.Close()

	const withHosts = `mount --bind "$0" /etc/hosts && exec "$@"`
	cmd := exec.Command("sh", "-c", withHosts, m.path("hosts"), m.Path("pentad"), command, "--config", file)
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // Go also makes the mounts private
	cmd.Stdout, cmd.Stderr = log, log
	m.must(m.server.Host.Start(cmd))
	m.processes = append(m.processes, cmd)
}

// kill ends the agent and the members at once.
func (m *storeMachine) kill() {
	for _, cmd := range m.processes {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // it reports the signal
	}
	m.processes = nil
}
