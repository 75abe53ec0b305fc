//go:build e2e

package quorum_test

import (
	"errors"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/quorum"
	"pentad.dev/pentad/unitization/keeper"
	"pentad.dev/pentad/unitization/keeper/link"
)

// agent brings signed orders to real keepers.
type agent struct {
	t       *testing.T
	server  *identity.Source
	members []fence.Member
	clients []*link.Client
}

func startKeepers(t *testing.T, etcd quorum.Fixture) *agent {
	authority, err := ca.Open(t.TempDir(), "test.example", time.Hour)
	quorum.Must(t, err)
	issue := func(role identity.Role, name string) identity.Files {
		dir := t.TempDir()
		files := identity.Files{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
		quorum.Must(t, authority.Issue(ca.Request{ID: identity.ID{TrustDomain: "test.example", Role: role, Name: name}, Validity: time.Hour}, files))
		return files
	}
	a := &agent{t: t}
	a.server, err = identity.Load(issue(identity.RoleServer, "s"))
	quorum.Must(t, err)
	self, err := identity.Load(issue(identity.RoleAgent, "vm"))
	quorum.Must(t, err)
	for i, name := range []string{"a", "b", "c"} {
		block, address := etcd.Config(i), loopback.Address(t)
		k, err := keeper.New(keeper.Config{
			Store: "orders", Center: name, DataDir: filepath.Join(t.TempDir(), "keeper"), Listen: keeper.Listen{GRPC: address}, Agent: keeper.Agent{Cluster: "vm"},
			Certificates: issue(identity.RoleWorkload, link.Name("orders", name)), Drivers: keeper.Drivers{Quorum: &block},
		}, nil, slog.New(slog.DiscardHandler))
		quorum.Must(t, err)
		ended := make(chan error)
		go func() { ended <- k.Run(t.Context()) }()
		t.Cleanup(func() { quorum.Must(t, <-ended) })
		client, err := link.Dial(link.ClientConfig{Store: "orders", Member: name, Address: address, Identity: self})
		quorum.Must(t, err)
		t.Cleanup(client.Close)
		a.members, a.clients = append(a.members, fence.Member{Name: name, Address: block.Endpoint}), append(a.clients, client)
	}
	return a
}

func (a *agent) carry(order fence.Order, member int) (fence.State, error) {
	nonce, err := a.clients[member].FetchNonce(a.t.Context())
	if err != nil {
		return fence.State{}, err
	}
	order.Store = "orders"
	task := fence.Task{Order: order, Self: a.members[member].Name, Driver: "quorum", Members: a.members, Acknowledgements: 1}
	signed, err := link.Sign(a.server, link.Content{Task: task, Nonce: nonce, Revision: 1})
	quorum.Must(a.t, err)
	return a.clients[member].Carry(a.t.Context(), signed, time.Second)
}

// obey repeats an order until the members have carried it out. It returns the state of the last one.
func (a *agent) obey(order fence.Order, members ...int) (state fence.State) {
	a.t.Helper()
	for _, member := range members {
		quorum.Eventually(a.t, func() (err error) {
			state, err = a.carry(order, member)
			return err
		})
	}
	return state
}

func TestKeepersMoveTheStoreAwayFromAMemberThatIsCutOff(t *testing.T) {
	t.Parallel()
	const a, b, c = 0, 1, 2
	etcd := quorum.StartFixture(t)
	agent := startKeepers(t, etcd)
	if agent.obey(fence.Order{Action: fence.Open, Member: "a"}, c, b, a); !etcd.Writes(a) {
		t.Fatal("the application can't write under the standing order")
	}
	etcd.Isolate(a)
	order := fence.Order{Action: fence.Fence, Token: 2, Switchover: "x", UID: "x", Step: 1}
	if state, err := agent.carry(order, a); err == nil {
		t.Errorf("the member without a quorum reports the fence: %+v", state)
	}
	position := agent.obey(order, b, c).Position
	if etcd.Writes(b) {
		t.Error("the application writes after the fence")
	}
	order.Action, order.Member, order.Step, order.Position = fence.CatchUp, "b", 2, position
	agent.obey(order, c, b)
	order.Action, order.Token, order.Step, order.Position = fence.Promote, 3, 3, fence.Position{}
	agent.obey(order, c, b)
	order.Action, order.Token, order.Step = fence.Open, 4, 4
	if state := agent.obey(order, b); !state.Open || !state.Primary || !etcd.Writes(b) {
		t.Errorf("the new primary reports %+v, or the application can't write", state)
	}

	agent.obey(order, c)
	etcd.Heal()
	if state := agent.obey(order, a); state.Open || state.Token != 4 {
		t.Errorf("the old primary reports %+v, want it to be closed under the token 4", state)
	}
	if _, err := agent.carry(fence.Order{Action: fence.Open, Member: "a"}, a); !errors.Is(err, fence.ErrLowerToken) {
		t.Errorf("a stale Open: got %v, want %v", err, fence.ErrLowerToken)
	}
}
