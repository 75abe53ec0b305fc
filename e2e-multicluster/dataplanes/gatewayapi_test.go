//go:build linux && e2e

package dataplanes

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"pentad.dev/pentad/xds-relay/bootstrap"
)

// The golden file has the rules of an HTTPRoute for orders.shop, which is at 127.1.0.1. The service next.shop is at 127.1.0.2.
func TestEnvoyFollowsAnHTTPRoute(t *testing.T) {
	t.Parallel()
	var copies atomic.Int32
	servers := newBackends(t)
	servers.server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/hang" {
			<-r.Context().Done()
			return
		}
		local, _, _ := net.SplitHostPort(r.Context().Value(http.LocalAddrContextKey).(net.Addr).String())
		if local == "127.1.0.2" && r.URL.Path == "/copied" {
			copies.Add(1)
		}
		fmt.Fprintf(w, "%s %s%s set=%s add=%s remove=%s", local, r.Host, r.RequestURI, r.Header.Values("x-set"), r.Header.Values("x-add"), r.Header.Values("x-remove"))
	})
	relay := serveGoldenAt(t, "gamma-envoy.yaml", func(host string) string { return servers.listen(t, host) })
	free := freeAddresses(t, 2)
	config, _, err := bootstrap.Envoy(bootstrap.EnvoyConfig{
		Config: bootstrap.Config{Node: "test", Region: "hangzhou", Center: "hz-a", Relays: []string{relay}, SingleRelay: true}, Listen: free[0], Admin: free[1],
	})
	if err != nil {
		t.Fatal(err)
	}
	e := startEnvoy(t, "Envoy", free[0], free[1], "delta", config)
	for _, c := range []struct {
		path   string
		header http.Header
		// want is the start of the status, the response headers location, x-rule and x-backend, and the body.
		want string
	}{
		{"/search?page=7", nil, "200 127.1.0.2 "},
		{"/search", http.Header{"X-Tester": {"yes"}}, "200 127.1.0.2 "},
		{"/search?page=last", nil, "404 pentad: no rule"},
		{"/split", nil, "200 127.1.0.1 orders.shop/split set=[]"},
		{"/split", nil, "200 127.1.0.2 orders.shop/split set=[next]"},
		{"/split", nil, "500"},
		{"/invalid", nil, "500 pentad: the rule that matches the request has no valid backend"},
		{"/headers", http.Header{"X-Set": {"a"}, "X-Add": {"a"}, "X-Remove": {"a"}},
			"200 headers orders 127.1.0.1 orders.shop/headers set=[100% %REQ(x-add)%] add=[a b] remove=[]"},
		{"/strip", nil, "200 127.1.0.1 orders.shop/ "},
		{"/strip/a/?b", nil, "200 127.1.0.1 orders.shop/a/?b "},
		{"/stripe", nil, "404"},
		{"/full/a?b", nil, "200 127.1.0.1 orders.example/whole?b "},
		{"/a", http.Header{"X-Tester": {"yes"}}, "200 127.1.0.1 orders.shop/test/a "},
		{"/old", nil, "308 https://orders.shop/new "},
		{"/old/a?b", nil, "308 https://orders.shop/new/a?b "},
		{"/away", nil, "302 http://shop.example:8080/start "},
		{"/copied", nil, "200 127.1.0.1 "},
		{"/hang", nil, "504"},
		{"/hang", http.Header{"X-Limit": {"attempt"}}, "504"},
	} {
		until(t, fmt.Sprint("GET ", c.path, " ", c.header), func() error {
			got, err := describe(t, e.egress, c.path, c.header)
			if err == nil && !strings.HasPrefix(got, c.want) {
				err = fmt.Errorf("got %q, want %q", got, c.want)
			}
			return err
		})
	}
	until(t, "a copy arrives", func() error {
		if copies.Load() > 0 {
			return nil
		}
		_, err := describe(t, e.egress, "/copied", nil)
		return fmt.Errorf("there is none (%v)", err)
	})
	if rejected := e.rejected(); len(rejected) > 0 {
		t.Errorf("Envoy rejected %v", rejected)
	}
}

// describe calls orders.shop through an Envoy, and returns the answer in a line. It follows no redirect.
func describe(t *testing.T, egress, path string, header http.Header) (string, error) {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+egress+path, nil)
	if err != nil {
		return "", err
	}
	if request.Host = "orders.shop"; header != nil {
		request.Header = header
	}
	response, err := http.DefaultTransport.RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text := fmt.Sprint(response.StatusCode, " ")
	for _, name := range []string{"location", "x-rule", "x-backend"} {
		if value := response.Header.Get(name); value != "" {
			text += value + " "
		}
	}
	body, err := io.ReadAll(response.Body)
	return text + string(body), err
}
