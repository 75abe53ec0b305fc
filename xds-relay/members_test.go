package relay

import (
	"context"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/grpc"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/xds-relay/members/memberspb"
)

func TestARelayWithoutServersNamesTheMembersOfAStore(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	authority, err := ca.Create("pentad.test", time.Hour)
	must(err)
	issue := func(role identity.Role, name string) identity.Files {
		dir := t.TempDir()
		files := identity.Files{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
		must(authority.Issue(ca.Request{ID: identity.ID{TrustDomain: "pentad.test", Role: role, Name: name}, Validity: time.Hour}, files))
		return files
	}
	place := process.Place{Region: "hangzhou", Center: "hz-a"}
	config := Config{
		Name: "one", Cluster: "hz-a-vm", Place: place, DataDir: t.TempDir(), Certificates: issue(identity.RoleRelay, "hz-a-vm/one"),
		Listen: Listen{GRPC: loopback.Address(t), Admin: loopback.Address(t)}, Servers: []Peer{{Name: "gone", Place: place, GRPC: loopback.Address(t)}},
	}
	h := newHeldIn(t, filepath.Join(config.DataDir, "feeds"))
	_, err = intentLog(t, h).Commit(feed.Change{
		Kind: "Store", Key: "orders", Value: []byte(`{"spec":{"members":[{"center":"hz-a","mysql":{"address":"db:1","keeper":"db:2"}}]}}`),
	})
	must(err)
	must(h.set.Save(feed.IntentID))

	relay, err := New(config, slog.New(slog.DiscardHandler))
	must(err)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	done := make(chan error, 1)
	go func() { done <- relay.Run(ctx) }()
	defer func() {
		cancel()
		must(<-done)
	}()
	workload, err := identity.Load(issue(identity.RoleWorkload, "shop"))
	must(err)
	conn, err := peering.Dial(config.Listen.GRPC, workload.Client(identity.RoleRelay), nil)
	must(err)
	defer conn.Close()
	got, err := memberspb.NewMembersClient(conn).Get(ctx, &memberspb.GetRequest{Store: "orders"}, grpc.WaitForReady(true))
	if err != nil || len(got.GetMembers()) != 1 || got.GetMembers()[0].GetKeeper() != "db:2" {
		t.Errorf("got %v (%v)", got, err)
	}
}
