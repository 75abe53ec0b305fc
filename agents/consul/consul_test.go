package consul

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

const testSelf = "example.com/east/old"

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func answerWith(weights, checks string) string {
	return fmt.Sprintf(`[{"Node": {"Node": "vm", "Address": "10.0.0.1"}, "Service": {"ID": "a", "Service": "orders", "Port": 80, "Weights": {%s}}, "Checks": [%s]}]`,
		weights, checks)
}

func TestChecksDecideAboutStateAndWeight(t *testing.T) {
	const both = `"Passing": 10, "Warning": 2`
	for _, c := range []struct{ weights, checks, want string }{
		{both, ``, "READY 10"},
		{``, `{"Status": "passing"}`, "READY 1"},
		{both, `{"Status": "passing"}, {"Status": "warning"}`, "READY 2"},
		{`"Passing": 10, "Warning": 0`, `{"Status": "warning"}`, "DRAINING 10"},
		{both, `{"Status": "warning"}, {"CheckID": "serfHealth", "Status": "critical"}`, "UNHEALTHY 10"},
		{both, `{"Status": "critical"}, {"CheckID": "_node_maintenance", "Status": "critical"}`, "DRAINING 10"},
		{both, `{"CheckID": "_service_maintenance:a", "Status": "critical"}`, "DRAINING 10"},
		{both, `{"Status": "new"}`, "UNHEALTHY 10"},
	} {
		h, err := decodeHealth(strings.NewReader(answerWith(c.weights, c.checks)), new(registry.Names), "orders", false)
		must(t, err)
		got := fmt.Sprint(h.instances[0].Host, " ", h.instances[0].State, " ", h.instances[0].Weight)
		if got != "10.0.0.1 ENDPOINT_STATE_"+c.want {
			t.Errorf("%s with %s: got %s, want %s", c.weights, c.checks, got, c.want)
		}
	}
}

func TestAnEntryIsReadAsItIsStored(t *testing.T) {
	c, random := &client{Connection: registry.Connection{Self: testSelf}}, rand.New(rand.NewPCG(1, 2))
	keys := []string{"stage", "a.b/c", "consul-version", registry.OriginKey, "", strings.Repeat("k", 129)}
	for range 500 {
		e := registry.Entry{Service: "Orders", Instance: registry.Instance{
			Host: "fd00::1", Port: 1 + random.IntN(65535), State: modelpb.EndpointState(random.IntN(3)), Weight: random.Uint32N(1 << 16),
			Metadata: map[string]string{}, Origin: registry.Origin{"a/b/c", testSelf},
		}}
		for i := range random.IntN(100) {
			e.Metadata[keys[random.IntN(len(keys))]], e.Metadata[fmt.Sprint("k", i)] = strings.Repeat("v", random.IntN(600)), "v"
		}
		r, err := c.encode(e)
		must(t, err)
		answer, err := json.Marshal([]healthEntry{{Service: r.Service, Checks: []check{r.Check}}})
		must(t, err)
		h, err := decodeHealth(bytes.NewReader(answer), new(registry.Names), e.Service, true)
		must(t, err)
		stored, err := c.Stored(e)
		must(t, err)
		got := h.instances[0]
		if got.Host != e.Host || got.Port != e.Port || got.State != e.State || !slices.Equal(got.Origin, e.Origin) ||
			got.Weight != stored.Weight || !maps.Equal(got.Metadata, stored.Metadata) || len(got.Metadata) >= maxMetaPairs {
			t.Fatalf("wrote %+v, and read %+v", e, got)
		}
	}
}

func TestEntriesThatConsulCannotHoldAreRefused(t *testing.T) {
	c := &client{Connection: registry.Connection{Self: testSelf}}
	for _, e := range []registry.Entry{
		{Service: "consul"}, {Service: "a//b"}, {Service: "a\n"},
		{Service: "orders", Instance: registry.Instance{Origin: registry.Origin{strings.Repeat("x", maxMetaValue+1)}}},
	} {
		if _, err := c.Stored(e); err == nil {
			t.Errorf("%q with an origin of %d bytes is accepted", e.Service, len(e.Origin.String()))
		}
	}
}

func TestAnswersOfOtherServersAreErrors(t *testing.T) {
	const token = "secret-token"
	for _, c := range []struct {
		status      int
		index, body string
		want        string
		lost        bool
	}{
		{200, "", "[]", "has no X-Consul-Index", false},
		{200, "1", "null", "not an array", false},
		{200, "1", "[", "can't be decoded", false},
		{302, "", "", "answers 302", false},
		{403, "", "bad " + token + "\n\x1b[2J", `"bad <token>\n\x1b[2J": spec.credentials`, false},
		{429, "", "", "http_max_conns_per_client", false},
		{500, "", "No cluster leader", "No cluster leader", true},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Consul-Index", c.index)
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		}))
		client, err := open(registry.Connection{
			Spec: &v1alpha1.RegistrySpec{Addresses: []string{server.Listener.Addr().String()}}, Credentials: registry.Credentials{Token: token},
			Dial: func(ctx context.Context, address string) (net.Conn, error) {
				return (&net.Dialer{}).DialContext(ctx, "tcp", address)
			},
		})
		must(t, err)
		_, err = client.Read(t.Context(), "orders")
		if err == nil || !strings.Contains(err.Error(), c.want) || errors.Is(err, source.ErrLost) != c.lost {
			t.Errorf("%d %q: got %v, want %q, and lost: %v", c.status, c.body, err, c.want, c.lost)
		}
		client.Close()
		server.Close()
	}
}

func FuzzHealth(f *testing.F) {
	f.Add(answerWith(`"Passing": -1, "Warning": 99999999999`, `{"Status": "warning"}`))
	f.Add(`[{"Service": {"Service": "orders", "Meta": {"pentad-origin": "a/b/c,d/e/f"}}}, null]`)
	f.Add(`[{"Service": {"Service": "orders", "Tags": ["=", "a=b=c", "pentad-origin=a/b/c"]}}]`)
	f.Fuzz(func(t *testing.T, answer string) {
		h, _ := decodeHealth(strings.NewReader(answer), new(registry.Names), "orders", true)
		for _, i := range h.instances {
			if _, has := i.Metadata[registry.OriginKey]; has || i.ID == "" || i.Weight < 1 || i.Weight >= 1<<16 {
				t.Errorf("got %+v", i)
			}
		}
	})
}
