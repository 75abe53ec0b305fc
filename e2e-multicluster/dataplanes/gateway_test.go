//go:build linux && e2e

package dataplanes

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/route"
)

func TestAGatewaySendsRequestsToTheOwnerOfTheirKey(t *testing.T) {
	s := startShop(startEstate(t))
	s.checkRequests()
	s.checkRandomKeys()
	s.checkRenewal()
	s.checkOutdatedRoutes()
	if rejected := s.gateway.rejected(); len(rejected) > 0 {
		t.Errorf("Envoy rejected %v", rejected)
	}
	if suite.Soak() {
		s.checkConnectionAge()
	}
}

// checkConnectionAge takes 13 minutes. Callers ask DNS again only for a new connection, so the gateway must end each one, but not all at once.
func (s *shop) checkConnectionAge() {
	ages := make([]time.Duration, 20)
	var callers sync.WaitGroup
	for i := range ages {
		callers.Go(func() {
			var dials atomic.Int32
			caller := http.Client{Timeout: patience, Transport: &http.Transport{
				TLSClientConfig: s.tls.Clone(), ForceAttemptHTTP2: i%2 == 0,
				DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
					dials.Add(1)
					return new(net.Dialer).DialContext(ctx, network, s.gateway.egress)
				},
			}}
			defer caller.CloseIdleConnections()
			for start := time.Now(); dials.Load() < 2 && ages[i] < 15*time.Minute; time.Sleep(3 * time.Second) {
				response, err := caller.Head("https://" + publicHost)
				if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusOK {
					s.Errorf("after %v: got %v, %v", ages[i], response, err)
					return
				}
				ages[i] = time.Since(start)
			}
		})
	}
	callers.Wait()
	first, last := slices.Min(ages), slices.Max(ages)
	s.Logf("the connections ended after %v to %v", first, last)
	if first < 10*time.Minute || last >= 15*time.Minute || last-first < time.Minute {
		s.Error("want them spread over 10 to 12.5 minutes")
	}
}

// The shard of a user is the two digits before the last.
func (s *shop) checkRequests() {
	bearer := func(claims string) string { return "authorization: Bearer " + s.token(claims) }
	until(s.T, "the gateway has the keys for tokens", func() error {
		return matches(s.post("/orders", "", bearer(`{"sub":"1"}`)), "200")
	})
	const seven = `200 rz01 7\.`
	for _, c := range [][]string{ // the answer, the path, the headers
		{`200 web\.`, "/"},
		{`200 web\.`, "/orders7", "host: Shop.Example.COM.:8443"},
		{`200 web\.`, "/", "x-pentad-service: orders", "X-Pentad-Shard: 1", "x_pentad_shard: 1", "x-pentad-lane: a", "x-envoy-retry-on: 5xx"},
		{`200 web\.`, "/", "authorization: Bearer of-another-kind"},
		{"404 pentad: no service", "/", "host: orders"},
		{"404 pentad: no service", "/", "host: other", "x-pentad-service: web"},

		{`503 <!doctype html>`, "/orders/crash?uid=1070", "accept: text/html,application/xhtml+xml"},
		{`503 upstream connect error`, "/orders/crash?uid=1070", "accept: text/html"},
		{"404 pentad: no service", "/", "host: other", "accept: text/html,application/xhtml+xml"},

		{seven, "/orders", "X-User-Id: 1070"},
		{seven, "/orders", "x-user-id: 1070", "x-pentad-shard: 99", "x-pentad-cell: rz02.hz-a"},
		{seven, "/orders", "x-user-id: 98765432109876543210987654321070"},
		{seven, "/orders", `cookie: a=b; uid="1070"; UID=5`},
		{seven, "/orders", "x-user-id: ", "cookie: a=" + strings.Repeat(" ", 50_000) + "b", "cookie: uid=1070"},
		{seven, "/orders?a=b&%75id=%31070"},
		{seven, "/orders/users/1070/cart"},
		{"200 1070", "/orders/key", "cookie: uid=1070"},
		{seven, "//orders/Users/999/../%31070"},
		{seven, "/orders/users/me", "cookie: uid=1070"},
		{seven, "/orders", bearer(`{"iss":"login","aud":"shop","sub":"1070"}`)},
		{seven, "/orders?uid=1070", "authorization: Basic YTpi"},
		{seven, "/orders/users/1070?uid=1070", "x-user-id: 1070", "cookie: uid=1070", bearer(`{"sub":"1070"}`)},

		{`200 rz02 77\.`, "/orders", "x-user-id: 42"},
		{`200 rz01 4\.`, "/orders", "x-user-id: 042"},
		{`200 rz01 0\.`, "/orders/users/boss"},
		{`200 rz02 88\.`, "/orders?uid=" + url.QueryEscape(oddKey)},

		{"400 .*needs the key of its user in the header x-user-id or the cookie uid", "/orders", "x-pentad-shard: 7", "x_user_id: 1070"},
		{"400 .*the header x-user-id and the cookie uid have different keys", "/orders", "x-user-id: 1070", "cookie: uid=2070"},
		{"400 .*different keys", "/orders/users/1070", bearer(`{"sub":"999"}`)},
		{"400 .*header x-user-id occurs more than once", "/orders", "x-user-id: 1070", "x-user-id: 999"},
		{"400 .*cookie uid occurs more than once", "/orders", "cookie: uid=1070", "cookie: uid=999"},
		{"400 .*query uid occurs more than once", "/orders?uid=&u%69d=999"},
		{"401 ", "/orders", bearer(`{"sub":"1070"}`), bearer(`{"sub":"999"}`)},
		{"400 .*decimal id", "/orders", "x-user-id: +1070"},
		{"400 .*decimal id", "/orders?uid=1070%00"},
		{"400 .*decimal id", "/orders", "x-user-id: １０７０\xff"},
		{"400 .*more than 256 bytes", "/orders", "x-user-id: " + strings.Repeat("1", 50_000)},
		{"400 .*semicolon", "/orders/users/999/..;/1070;a"},
		{"400 ", "/orders/users%2F1070?uid=999"},
		{"400 .*claim uid must be a string", "/orders", bearer(`{"uid":1070}`)},
		{"400 .*different keys", "/orders?uid=999", "authorization: Basic YTpi", bearer(`{"sub":"1070"}`)},
		{"400 .*not verified", "/orders?uid=999", "authorization: bearer " + s.token(`{"sub":"1070"}`)},
		{"401 ", "/orders", "x-user-id: 1070", bearer(`{"sub":"1070","exp":1}`)},
		{"401 ", "/orders", "x-user-id: 1070", bearer(`{"sub":"1070"}`) + "AAAA"},
	} {
		if err := matches(s.post(c[1], "", c[2:]...), c[0]); err != nil {
			s.Errorf("%.100q: %v", c[1:], err)
		}
	}
	until(s.T, "a gRPC call reaches its owner", func() error { return matches(s.pay("999"), "rz02") })
	s.must(matches(s.pay("nobody"), "FailedPrecondition"))
	if got := s.post("/orders/bounce?uid=1", ""); got != "421 " || s.bounces.Load() != 2 {
		s.Errorf("a request that all cells refuse: got %q after %d attempts, want 421 after 2", got, s.bounces.Load())
	}
}

func matches(got, want string) error {
	if !regexp.MustCompile("^" + want).MatchString(got) {
		return fmt.Errorf("got %.300q, want %.100q", got, want)
	}
	return nil
}

// pay makes a gRPC call for a user, and returns the unit that answers, or the code of the error.
func (s *shop) pay(user string) string {
	conn, err := grpc.NewClient(s.gateway.egress, grpc.WithAuthority(publicHost), grpc.WithTransportCredentials(credentials.NewTLS(s.tls)))
	s.must(err)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(s.ctx, "x-user-id", user), patience)
	defer cancel()
	var unit wrapperspb.StringValue
	if err := conn.Invoke(ctx, "/shop.Pay/Now", wrapperspb.String(user), &unit); err != nil {
		return status.Code(err).String()
	}
	return unit.GetValue()
}

// checkRandomKeys compares the gateway's shards with those of package route, while operators change what the gateway computes them with.
func (s *shop) checkRandomKeys() {
	const callers = 4
	keys := 8_000
	if suite.Soak() {
		keys = 1_000_000
	}
	var calling sync.WaitGroup
	defer calling.Wait()
	for i := range callers {
		path, spec, function := "/orders", s.users, route.LastDigits
		if i%2 == 1 {
			path, spec, function = "/stock", s.merchants, route.Modulo
		}
		rules := route.Rules{
			Unitization: "any", Shards: int(spec.Shards), Header: spec.Key.Header, Function: function, Skip: int(spec.Key.SkipDigits), Overrides: map[string]int{},
		}
		for _, o := range spec.Overrides {
			rules.Overrides[o.Key] = int(o.Shard)
		}
		table, err := route.CompileTable(rules)
		s.must(err)
		calling.Go(func() {
			random := rand.New(rand.NewPCG(1, uint64(i)))
			for range keys / callers {
				key := randomKey(random)
				shard, err := table.Shard(key)
				got := s.post(path, "", rules.Header+": "+key)
				if err == nil && !strings.HasSuffix(got, fmt.Sprintf(" %d.", shard)) || err != nil && !strings.HasPrefix(got, "400 ") {
					s.Errorf("%s with the key %q: got %q, want the shard %d (%v)", path, key, got, shard, err)
					return
				}
			}
		})
	}
	s.open("gone", "/gone")
	s.await("/gone", "503 pentad: no cluster exports")
	until(s.T, "the sources of keys change", func() error {
		merchants, err := s.operator.Unitizations().Get(s.ctx, "merchants", metav1.GetOptions{})
		if err == nil {
			merchants.Spec.KeySources = []v1alpha1.KeySource{{Query: "m"}}
			_, err = s.operator.Unitizations().Update(s.ctx, merchants, metav1.UpdateOptions{})
		}
		return err
	})
	s.await("/stock?m=14", "200 stock 2.")
}

// randomKey returns up to 256 digits, and sometimes another character among them. Many keys are short enough to be overrides.
func randomKey(random *rand.Rand) string {
	key := make([]byte, 1+random.IntN([]int{4, 25, 25, 256}[random.IntN(4)]))
	for i := range key {
		key[i] = byte('0' + random.IntN(10))
	}
	if random.IntN(20) == 0 {
		const others = "+-.,ex/:\x80\xb2"
		key[random.IntN(len(key))] = others[random.IntN(len(others))]
	}
	return string(key)
}

func (s *shop) checkRenewal() {
	next := s.issuePublic("renewed")
	s.must(errors.Join(os.Rename(next.Key, s.public.Key), os.Rename(next.Cert, s.public.Cert)))
	until(s.T, "callers see the renewed certificate", func() error {
		conn, err := tls.Dial("tcp", s.gateway.egress, s.tls)
		if err != nil {
			return err
		}
		defer conn.Close()
		return matches(conn.ConnectionState().PeerCertificates[0].URIs[0].Path, "/workload/renewed")
	})
}

// checkOutdatedRoutes moves a shard while the gateway has no relay. Only the old owner's guard can tell it where the shard is.
func (s *shop) checkOutdatedRoutes() {
	s.site.Supervisor().Stop(dev.RelayName(s.callersIn, 2))
	made, err := s.operator.Switchovers().Create(s.ctx, &v1alpha1.Switchover{
		ObjectMeta: metav1.ObjectMeta{Name: "seven"},
		Spec: v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverPlanned, Moves: []v1alpha1.Move{{
			Unitization: "users", Unit: "rz01", Shards: []v1alpha1.ShardRange{{From: 7, To: 7}}, ToUnit: "rz02", ToCenters: []string{center},
		}}},
	}, metav1.CreateOptions{})
	s.must(err)
	_, err = s.operator.Switchovers().Approve(s.ctx, made.Name, made.Status.PlanHash)
	s.must(err)
	s.await("/orders?uid=1070", "200 rz02 7.")
	if body := strings.Repeat("b", 100_000); s.post("/orders?uid=1070", body) != "200 rz02 7."+body {
		s.Error("the new owner didn't get the whole body")
	}
	s.must(matches(s.pay("1070"), "rz02"))
	s.must(matches(s.pay("1080"), "rz01"))
}
