package status

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"pentad.dev/pentad/process/loopback"
	relay "pentad.dev/pentad/xds-relay"
	"pentad.dev/pentad/xds-relay/serve"
)

func TestRelayClientsShowWhatWasRefusedAndWhy(t *testing.T) {
	now := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	nack := &serve.Nack{
		Type: serve.ClusterType, Code: codes.InvalidArgument, At: now.Add(-time.Minute), Names: []string{"a", "b", "c", "d"}, Total: 40,
		Message: "cluster a:\n\x1b[31mno address",
	}
	pages := []page{{name: "relay-1", relay: &relay.Status{Name: "relay-1", Streams: []serve.StreamStatus{
		{Node: "assets-1", Since: now, Types: []serve.TypeStatus{
			{Type: serve.EndpointType, Names: 3, Unanswered: 1, Oldest: now.Add(-time.Second)}, {Type: serve.ClusterType, Wildcard: true},
		}},
		{Node: "orders-1", Since: now, Types: []serve.TypeStatus{
			{Type: serve.ClusterType, Names: 4, Refused: true, Nacks: 2, Nack: nack},
			{Type: serve.RouteType, Names: 1, Unanswered: 1, Oldest: now.Add(-time.Minute)},
		}},
	}}}, {name: "server"}}
	clients, err := relayClients(pages, false)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := writeRelayClients(&out, clients, now); err != nil {
		t.Fatal(err)
	}
	const want = `2 streams of data planes, 1 with problems

CLIENT    RELAY    CONNECTED (UTC)      ROUTES  CLUSTERS  ENDPOINTS  PROBLEM
orders-1  relay-1  2026-01-31 12:00:00  1       4                    refused clusters, has not answered routes since 11:59:00
assets-1  relay-1  2026-01-31 12:00:00          all       3

REFUSED BY  TYPE      LAST (UTC)           IN THE RESPONSE      TIMES  REASON
orders-1    clusters  2026-01-31 11:59:00  a, b, c and 37 more  2      InvalidArgument: cluster a: �[31mno address
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
	if _, err := relayClients(pages, true); err == nil || !strings.Contains(err.Error(), `"server" is not the admin page of a relay`) {
		t.Errorf("a page of a server: %v", err)
	}
}

func TestRelayClientsAreListedWhileAnotherRelayIsDown(t *testing.T) {
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"name": "relay-1", "resources": {}, "streams": [{"node": "orders-1"}]}`)
	}))
	defer admin.Close()
	down := loopback.Address(t)
	var out bytes.Buffer
	cmd := NewRelayClientsCommand()
	cmd.SetArgs([]string{down, admin.Listener.Addr().String()})
	cmd.SetOut(&out)
	cmd.SetErr(io.Discard)
	if err := cmd.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), down) {
		t.Errorf("got %v, want an error with %s", err, down)
	}
	if !strings.Contains(out.String(), "orders-1") {
		t.Errorf("got %q, want the client of the other relay", &out)
	}
}
