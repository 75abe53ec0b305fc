package members

import (
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/xds-relay/members/memberspb"
)

func TestOnlyWorkloadsGetTheMembersOfStoresWithKeepers(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	authority, err := ca.Create("pentad.test", time.Hour)
	must(err)
	issue := func(role identity.Role, name string) *identity.Source {
		dir := t.TempDir()
		files := identity.Files{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
		must(authority.Issue(ca.Request{ID: identity.ID{TrustDomain: "pentad.test", Role: role, Name: name}, Validity: time.Hour}, files))
		source, err := identity.Load(files)
		must(err)
		return source
	}
	feeds, err := feed.OpenSet("", feed.Options{})
	must(err)
	server := grpc.NewServer(issue(identity.RoleRelay, "vm/relay").ServerOptions(identity.RoleWorkload, identity.RoleAgent)...)
	Register(server, feeds)
	address := loopback.Address(t)
	listener := loopback.Listen(t, address)
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()
	get := func(role identity.Role, store string, want codes.Code) *memberspb.GetResponse {
		t.Helper()
		conn, err := peering.Dial(address, issue(role, "vm").Client(identity.RoleRelay), nil)
		must(err)
		defer conn.Close()
		answer, err := memberspb.NewMembersClient(conn).Get(t.Context(), &memberspb.GetRequest{Store: store}, grpc.WaitForReady(true))
		if status.Code(err) != want {
			t.Fatalf("%s asks for %s: got %v, want %s", role, store, err, want)
		}
		return answer
	}

	get(identity.RoleWorkload, "orders", codes.Unavailable)
	_, err = feeds.Log(feed.IntentID).Begin(7, []feed.Change{
		{Kind: "Store", Key: "hooked", Value: []byte(`{"spec":{"members":[{"center":"a","webhook":{"url":"http://a"}}]}}`)},
		{Kind: "Store", Key: "orders", Value: []byte(`{"metadata":{"uid":"u"},"status":{"primary":"b"},"spec":{"members":[
			{"center":"a","postgres":{"address":"a:1","keeper":"a:2"}}, {"center":"b","postgres":{"address":"b:1","keeper":"b:2"}}]}}`)},
	})
	must(err)
	get(identity.RoleAgent, "orders", codes.PermissionDenied)
	get(identity.RoleWorkload, "stock", codes.NotFound)
	get(identity.RoleWorkload, "hooked", codes.FailedPrecondition)
	got := get(identity.RoleWorkload, "orders", codes.OK)
	if m := got.GetMembers(); len(m) != 2 || m[0].GetName() != "b" || m[1].GetAddress() != "a:1" || m[1].GetKeeper() != "a:2" || got.GetUid() != "u" || got.GetIncarnation() != 7 {
		t.Errorf("got %v", got)
	}
}
