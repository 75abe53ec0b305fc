package link

import (
	"context"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
)

const domain = "pentad.test"

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// authority issues identities.
type authority struct {
	t      testing.TB
	domain string
	ca     *ca.Authority
}

func newAuthority(t testing.TB, domain string) authority {
	a, err := ca.Open(t.TempDir(), domain, time.Hour)
	check(t, err)
	return authority{t, domain, a}
}

func (a authority) files(role identity.Role, name string) identity.Files {
	dir := a.t.TempDir()
	files := identity.Files{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
	check(a.t, a.ca.Issue(ca.Request{ID: identity.ID{TrustDomain: a.domain, Role: role, Name: name}, Validity: time.Hour}, files))
	return files
}

func (a authority) source(role identity.Role, name string) *identity.Source {
	source, err := identity.Load(a.files(role, name))
	check(a.t, err)
	return source
}

// fakeKeeper records its Tasks. A step ends at once, unless blocked is set.
type fakeKeeper struct {
	mu      sync.Mutex
	tasks   []fence.Task
	blocked chan struct{}
	err     error
	role    Role
	changed chan struct{}
}

func (k *fakeKeeper) Carry(ctx context.Context, task fence.Task) (fence.State, error) {
	k.mu.Lock()
	k.tasks = append(k.tasks, task)
	blocked, err := k.blocked, k.err
	k.mu.Unlock()
	if blocked != nil {
		select {
		case <-blocked:
		case <-ctx.Done():
			return fence.State{}, ctx.Err()
		}
	}
	return fence.State{Token: task.Order.Token, Position: fence.Position{Epoch: 1, Index: 2}, Open: true, Primary: true}, err
}

func (k *fakeKeeper) Status(context.Context) (fence.State, error) { return fence.State{Token: 3}, nil }
func (k *fakeKeeper) Doing() string                               { return "copy, 120 of 800 MB" }

func (k *fakeKeeper) Findings(context.Context) (fence.Findings, error) {
	return fence.Findings{Evidence: fence.Evidence{Version: "15"}, Moves: []fence.Move{{UID: "u", Loss: &fence.Loss{Token: 1 << 60}}}}, nil
}

func (k *fakeKeeper) Role() (Role, <-chan struct{}) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.role, k.changed
}

// change edits the keeper under its lock.
func (k *fakeKeeper) change(edit func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	edit()
	close(k.changed)
	k.changed = make(chan struct{})
}

func (k *fakeKeeper) carried() []fence.Task {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.tasks)
}

// rig is the keeper of member hz-a of store db, with its agent and the identity of a server.
type rig struct {
	authority
	keeper  *fakeKeeper
	address string
	signer  *identity.Source
	agent   *Client
	nonce   []byte
}

func newRig(t *testing.T, broken breakage) *rig {
	r := &rig{authority: newAuthority(t, domain), keeper: &fakeKeeper{changed: make(chan struct{})}}
	server, err := NewServer(ServerConfig{
		Store: "db", Member: "hz-a", Agent: "hz-a-vm", Identity: r.source(identity.RoleWorkload, "store/db.hz-a"), Keeper: r.keeper,
		Log: slog.New(slog.DiscardHandler),
	})
	check(t, err)
	server.gate.broken = broken
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	done := make(chan error, 1)
	go func() { done <- server.Serve(t.Context(), listener) }()
	t.Cleanup(func() { check(t, <-done) })
	r.address, r.signer = listener.Addr().String(), r.source(identity.RoleServer, "s1")
	r.agent = r.client(identity.RoleAgent, "hz-a-vm", "hz-a")
	r.nonce, err = r.agent.FetchNonce(t.Context())
	check(t, err)
	return r
}

// client returns a client that expects the keeper of a member.
func (r *rig) client(role identity.Role, name, member string) *Client {
	c, err := Dial(ClientConfig{Store: "db", Member: member, Address: r.address, Identity: r.source(role, name)})
	check(r.t, err)
	r.t.Cleanup(c.Close)
	return c
}

func sampleContent() Content {
	return Content{Nonce: make([]byte, NonceSize), Revision: 50, Task: fence.Task{
		Order: fence.Order{
			Store: "db", Action: fence.Open, Member: "hz-a", Token: 7, Switchover: "back", UID: "u", Step: 4, Position: fence.Position{Epoch: 5, Index: 9},
		},
		Self: "hz-a", Driver: "postgres", Acknowledgements: 1, HoldsPermit: true,
		Members: []fence.Member{{Name: "hz-a", Address: "127.0.0.1:5432"}, {Name: "sh-a", Address: "[::1]:5432"}},
	}}
}

// sign signs the sample content for the keeper's nonce, after the edits.
func (r *rig) sign(signer *identity.Source, edits ...func(*Content)) *keeperpb.SignedTask {
	c := sampleContent()
	c.Nonce = r.nonce
	for _, edit := range edits {
		edit(&c)
	}
	signed, err := Sign(signer, c)
	check(r.t, err)
	return signed
}

func (r *rig) carry(signed *keeperpb.SignedTask) error {
	_, err := r.agent.Carry(r.t.Context(), signed, maxWait)
	return err
}
