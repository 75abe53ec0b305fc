//go:build e2e && linux

package eureka

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/suite"
)

// TestConformance shares one server with the checks that only Eureka needs, because each start takes seconds.
func TestConformance(t *testing.T) {
	s := start(t)
	t.Run("both paths and both ports", s.checkPathsAndPorts)
	t.Run("VIPs", s.checkVIPs)
	t.Run("a wrong path", s.checkWrongPath)
	t.Run("the state of an entry", s.checkEntryStates)
	t.Run("an entry that the server has lost", func(t *testing.T) {
		if err := s.checkRenewal(t, faults{}); err != nil {
			t.Error(err)
		}
	})
	t.Run("a missed exchange with the same hash", s.checkMissedExchange)
	conformance.Run(t, Adapter(), func(*testing.T) conformance.Server { return s })
}

func TestPlantedRenewalThatForgetsALostEntryIsFound(t *testing.T) {
	suite.Planted(t)
	if start(t).checkRenewal(t, faults{forgetLost: true}) == nil {
		t.Error("not found")
	}
}

func (s *server) open(t *testing.T, f faults, settings v1alpha1.EurekaRegistry) *client {
	spec := s.Spec()
	spec.Eureka = &settings
	c, err := adapter(f).Open(connection(spec, s.Credentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c.(*client)
}

func entryOf(c *client, service string) registry.Entry {
	return registry.Entry{Service: service, Instance: registry.Instance{Host: "::1", Port: 8080, Origin: registry.Origin{c.conn.Self}}}
}

func put(t *testing.T, c *client, entry registry.Entry) {
	t.Helper()
	if err := c.Put(t.Context(), entry); err != nil {
		t.Fatal(err)
	}
}

func wantOne(t *testing.T, c *client, service string, good func(registry.Instance) bool) {
	t.Helper()
	eventually(t, "one instance of "+service, func() bool {
		got, err := c.Read(t.Context(), service)
		if err != nil {
			t.Fatal(err)
		}
		return len(got) == 1 && good(got[0])
	})
}

func (s *server) checkPathsAndPorts(t *testing.T) {
	both := registration("PORTS", registry.Instance{Host: "127.1.0.1", Port: 80})
	both["securePort"] = object{"$": 443, "@enabled": "true"}
	s.must(t, http.MethodPost, "/apps/PORTS", object{"instance": both})
	plain, secure := s.open(t, faults{}, v1alpha1.EurekaRegistry{}), s.open(t, faults{}, v1alpha1.EurekaRegistry{Path: "/eureka/v2", SecurePort: true})
	wantOne(t, plain, "PORTS", func(i registry.Instance) bool { return i.Port == 80 })
	wantOne(t, secure, "PORTS", func(i registry.Instance) bool { return i.Port == 443 })
	put(t, secure, entryOf(secure, "secure"))
	wantOne(t, plain, "secure", func(i registry.Instance) bool { return i.Port == 8080 })
}

func (s *server) checkWrongPath(t *testing.T) {
	err := s.open(t, faults{}, v1alpha1.EurekaRegistry{Path: "/registry"}).Watch(t.Context(), new(states))
	if errors.Is(err, source.ErrLost) || !strings.Contains(err.Error(), "spec.eureka.path") {
		t.Errorf("got %v, want advice about the path", err)
	}
}

// checkEntryStates checks that one write takes an entry out and back in, that an operator's override stays, and that the XML stays readable.
func (s *server) checkEntryStates(t *testing.T) {
	c := s.open(t, faults{}, v1alpha1.EurekaRegistry{})
	entry := entryOf(c, "states")
	entry.Metadata = map[string]string{"app.kubernetes.io/name": "a", "version": "<1>"}
	for _, state := range []struct{ put, want registry.Instance }{{}, {registry.Instance{State: draining}, registry.Instance{State: unhealthy}}, {}} {
		entry.State = state.put.State
		put(t, c, entry)
		wantOne(t, c, "states", func(i registry.Instance) bool { return i.State == state.want.State })
	}
	s.must(t, http.MethodPut, c.pathOf(entry)+"/status?value=OUT_OF_SERVICE", nil)
	entry.Metadata["version"] = "<2>"
	put(t, c, entry)
	wantOne(t, c, "states", func(i registry.Instance) bool { return i.State == draining && i.Metadata["version"] == "<2>" })

	response, err := http.Get("http://" + adminUser + ":" + password + "@" + s.address + "/eureka/apps/STATES")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var got struct {
		Version string `xml:"instance>metadata>version"`
		Lease   int    `xml:"instance>leaseInfo>durationInSecs"`
	}
	if err := xml.NewDecoder(response.Body).Decode(&got); err != nil || got.Version != "<2>" || got.Lease != int(lease.Seconds()) {
		t.Errorf("the XML has %+v: %v", got, err)
	}
}

func (s *server) checkRenewal(t *testing.T, f faults) error {
	c := s.open(t, f, v1alpha1.EurekaRegistry{})
	entry := entryOf(c, "renewed")
	put(t, c, entry)
	s.must(t, http.MethodDelete, c.pathOf(entry), nil)
	if err := errors.Join(c.Delete(t.Context(), entry), c.Renew(t.Context(), entry), c.Renew(t.Context(), entry)); err != nil {
		t.Fatal(err)
	}
	if status, _ := s.do(http.MethodGet, c.pathOf(entry), nil); status != http.StatusOK {
		return errors.New("the entry is still missing after a renewal")
	}
	return nil
}

// checkMissedExchange replaces an instance while a watch stands still for longer than the server keeps its changes (rule 15).
func (s *server) checkMissedExchange(t *testing.T) {
	old, next := registry.Instance{Host: "127.1.0.1", Port: 80}, registry.Instance{Host: "127.1.0.2", Port: 80}
	s.Register(t, "EXCHANGE", old)
	r := &rig{t: t, watch: &watch{client: s.open(t, faults{}, v1alpha1.EurekaRegistry{}), address: s.address}}
	r.restart()
	s.Register(t, "EXCHANGE", next)
	s.Deregister(t, "EXCHANGE", old)
	s.Expire(t)
	has := func(i registry.Instance) bool {
		_, found := r.seen.of["EXCHANGE:"+conformance.Address(i)]
		return found
	}
	if err := r.poll(readAllAtMost); err != nil || has(next) {
		t.Fatalf("the hash should not show the exchange, but got %v and %v", err, r.seen.of)
	}
	if r.poll(readAllEvery) == nil {
		t.Fatal("the watch went on, although an instance is gone without a delta")
	}
	if r.restart(); has(old) || !has(next) {
		t.Errorf("got %v, want only the new instance", r.seen.of)
	}
}

// checkVIPs registers instances with one ID in three applications, as old clients on one host do.
func (s *server) checkVIPs(t *testing.T) {
	scene := conformance.NewScene(t, Adapter(), s)
	register := func(app, vip string, n int) {
		instance := registration(app, scene.Instance(n))
		instance["vipAddress"], instance["instanceId"] = vip, "vm"
		s.must(t, http.MethodPost, "/apps/"+app, object{"instance": instance})
	}
	register("CART", "cart-canary", 1)
	register("SHOP", "cart,Search", 2)
	scene.Start()
	scene.Want("CART-CANARY", scene.Instance(1))
	scene.Want("CART", scene.Instance(2))
	scene.Want("SEARCH", scene.Instance(2))
	scene.Want("SHOP")
	if got := scene.Feed.Service(scene.Service("SEARCH")).GetDetails().GetAliases(); !slices.Equal(got, []string{"Search"}) {
		t.Errorf("got the aliases %q, want the VIP's spelling", got)
	}
	c := s.open(t, faults{}, v1alpha1.EurekaRegistry{})
	for range 2 { // the second read uses the index
		wantOne(t, c, "cart", func(i registry.Instance) bool { return i.Port == scene.Instance(2).Port })
	}
	register("CART", "Cart", 1)
	register("OLD", "cart", 3)
	scene.Want("CART", scene.Instances(1, 2, 3)...)
	scene.Want("CART-CANARY")
	s.must(t, http.MethodDelete, "/apps/SHOP/vm", nil)
	scene.Want("CART", scene.Instances(1, 3)...)
	scene.Want("SEARCH")
}

func TestSelfPreservationIsReported(t *testing.T) {
	s := start(t, "--eureka.server.enable-self-preservation=true")
	scene := conformance.NewScene(t, Adapter(), s)
	scene.Pace = 200
	c := s.open(t, faults{}, v1alpha1.EurekaRegistry{})
	// The renewal of a lease of one day must not make the other leases look old.
	if entry := entryOf(c, "long"); errors.Join(c.Put(t.Context(), entry), c.Renew(t.Context(), entry)) != nil {
		t.Fatal("the entry was not renewed")
	}
	s.Register(t, "ALIVE", scene.Instance(1))
	dead := registration("DEAD", scene.Instance(2))
	dead["instanceId"], dead["leaseInfo"] = "vm", object{"durationInSecs": 1}
	s.must(t, http.MethodPost, "/apps/DEAD", object{"instance": dead})
	scene.Start()
	eventually(t, "a report", func() bool {
		return strings.Contains(fmt.Sprint(scene.Reader.Status().Problem), "1 of 3 instances as UP")
	})
	s.must(t, http.MethodDelete, "/apps/DEAD/vm", nil)
	scene.WantNoProblem()
}
