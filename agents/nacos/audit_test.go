package nacos

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"pentad.dev/pentad/agents/registry/remote"
)

func (o *observer) wantProblem(t *testing.T, text string) {
	t.Helper()
	o.wait(t, "the problem "+text, func() bool { return strings.Contains(fmt.Sprint(o.problem), text) })
}

func wantSurvey(t *testing.T, c *client, want string) {
	t.Helper()
	if got, err := c.Survey(t.Context()); !strings.Contains(got, want) {
		t.Errorf("got %q and %v, want %s", got, err, want)
	}
}

func TestServicesThatAreNotImportedAreNamed(t *testing.T) {
	o := observe(t, (&script{services: []string{"orders"}}).open(t, faults{}, "odrers"))
	o.wait(t, "the name", func() bool { _, named := o.services["orders"]; return named })
}

func TestAnEmptyGroupSaysWhatIsThere(t *testing.T) {
	for _, c := range []struct{ path, answer, want string }{
		{"/v1/ns/catalog/services", `{"serviceList":[{"groupName":"DEFAULT_GROUP"},{"groupName":"shop"}]}`, `Nacos has the group "shop"`},
		{"/v3/admin/ns/service/list", `{"code":0,"data":{"pageItems":[{"groupName":"shop"}]}}`, `Nacos has the group "shop"`},
		{"/v3/admin/core/namespace/list", `{"data":[{"namespace":"7f","namespaceShowName":"prod"}]}`, `"7f" (shown as "prod")`},
		{"/none", "", "in the console"},
	} {
		mux := http.NewServeMux()
		mux.HandleFunc("/nacos"+c.path, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, c.answer) })
		wantSurvey(t, (&script{web: mux.ServeHTTP}).open(t, faults{}), c.want)
	}
}

func TestServersThatDisagreeAreReported(t *testing.T) {
	var healed atomic.Bool
	c := (&script{services: []string{"a"}}).open(t, faults{})
	peer := (&script{services: []string{"a"}, answer: func(_ *script, kind string, _ object) object {
		if kind == "ServiceQueryRequest" && !healed.Load() {
			return service("a", 2)
		}
		return nil
	}}).open(t, faults{})
	// All servers have one offset, so the peer's gRPC port is redirected.
	grpcOf := func(offset int32) string {
		return fmt.Sprint("127.0.0.1:", int32(netip.MustParseAddrPort(peer.conn.Spec.Addresses[0]).Port())+offset)
	}
	c.conn.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		if address == grpcOf(c.settings.GRPCPortOffset) {
			address = grpcOf(peer.settings.GRPCPortOffset)
		}
		return peer.conn.Dial(ctx, address)
	}
	c.conn.Spec.Addresses = append(c.conn.Spec.Addresses, peer.conn.Spec.Addresses...)
	c.servers, c.conn.Pace = remote.NewServers(c.conn.Spec.Addresses), 300
	o := observe(t, c)
	o.wantProblem(t, "only one of the servers")
	healed.Store(true)
	o.wantProblem(t, "<nil>")
}
