package dns

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
	"pentad.dev/pentad/process/suite"
)

const (
	draining  = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	unhealthy = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
)

var (
	here     = tiers.From{Region: "hz", Center: "hz-a"}
	inside   = netip.MustParseAddr("127.0.0.1")
	settings = Settings{Networks: []string{"127.0.0.0/8"}, Domain: "pentad.internal"}
)

type endpoints = []*modelpb.Endpoint

// service returns a service with the port http, and endpoints by cluster. A cluster has the name of its center.
func service(t testing.TB, name string, clusters map[string]endpoints) *catalog.Service {
	s := &catalog.Service{Name: name, Ports: []*modelpb.Port{{Name: "http", Number: 80}}}
	for cluster, all := range clusters {
		for _, e := range all {
			e.Ports = []uint32{8080}
		}
		slice, err := catalog.NewSlice(&modelpb.EndpointSlice{Service: name, PortNames: []string{"http"}, Endpoints: all})
		check(t, err)
		s.Clusters = append(s.Clusters, catalog.ClusterEndpoints{Cluster: cluster, Center: cluster, Region: cluster[:2], Slices: []*catalog.Slice{slice}})
	}
	return s
}

func many(n int) (all endpoints) {
	for i := range n {
		all = append(all, &modelpb.Endpoint{Address: fmt.Sprintf("10.9.%d.%d", i/250, i%250+1)})
	}
	return all
}

// longName is a valid name of a service. The names of its endpoints are too long for DNS.
var longName = strings.Repeat(strings.Repeat("x", 56)+".", 3) + strings.Repeat("x", 56)

func example(t testing.TB, broken breakage) *responder {
	bound := service(t, "ledger.bank", map[string]endpoints{"hz-a": {{Address: "10.0.9.1"}}})
	bound.Units = &catalog.Units{}
	services := map[string]*catalog.Service{}
	for _, s := range []*catalog.Service{
		bound,
		service(t, "orders.shop", map[string]endpoints{
			"hz-a": {
				{Address: "10.0.0.1"}, {Address: "10.0.0.2", Details: &modelpb.EndpointDetails{Hostname: "orders-0"}},
				{Address: "10.0.0.3", State: unhealthy}, {Address: "10.0.0.4", State: draining},
				{Address: "10.0.0.5", Details: &modelpb.EndpointDetails{Labels: map[string]string{v1alpha1.LabelLane: "blue"}}},
			},
			"hz-b": {{Address: "10.0.1.1", Weight: 1}, {Address: "10.0.1.2", Weight: 3}},
			"sh-a": {{Address: "fd00::1"}},
		}),
		service(t, "carts.shop", map[string]endpoints{"hz-a": {{Address: "10.0.0.1", State: unhealthy}}, "sh-a": {{Address: "10.0.2.1"}, {Address: "fd00::1"}}}),
		service(t, "sick.shop", map[string]endpoints{"hz-b": {{Address: "10.0.1.1", State: unhealthy}}, "sh-a": {{Address: "10.0.2.1", State: unhealthy}}}),
		service(t, "leaving.shop", map[string]endpoints{"hz-a": {{Address: "10.0.0.1", State: draining}}}),
		service(t, "assets", map[string]endpoints{"hz-a": {{Address: "10.0.0.1"}}}),
		service(t, "fifty.shop", map[string]endpoints{"hz-a": many(50)}),
		service(t, "fifteen.shop", map[string]endpoints{"hz-a": many(15)}),
		service(t, "huge.shop", map[string]endpoints{"hz-a": many(1000)}),
		service(t, longName, map[string]endpoints{"hz-a": many(1)}),
	} {
		services[s.Name] = s
	}
	r := newResponder(settings, here, broken)
	r.apply(mirror.Update{Whole: true, Services: services, State: mirror.Fresh}, time.Unix(1, 0))
	return r
}

func question(name string, kind uint16) *dns.Msg { return new(dns.Msg).SetQuestion(name, kind) }

// ask returns the reply to a query, and its size.
func ask(t testing.TB, r *responder, query *dns.Msg, req request) (*dns.Msg, int) {
	t.Helper()
	var err error
	req.query, err = query.Pack()
	check(t, err)
	if !req.caller.IsValid() {
		req.caller = inside
	}
	packed, _ := r.respond(req, nil)
	reply := &dns.Msg{}
	check(t, reply.Unpack(packed))
	return reply, len(packed)
}

// summary returns the code of a reply, and the data of its answers and authorities.
func summary(reply *dns.Msg) string {
	parts := []string{dns.RcodeToString[reply.Rcode]}
	for _, record := range reply.Answer {
		parts = append(parts, strings.TrimPrefix(record.String(), record.Header().String()))
	}
	for _, record := range reply.Ns {
		parts = append(parts, dns.TypeToString[record.Header().Rrtype]+" of "+record.Header().Name)
	}
	return strings.Join(parts, ", ")
}

func TestNamesResolveToTheNearestHealthyEndpoints(t *testing.T) {
	const zone, noData, noName = ".svc.clusterset.local.", "NOERROR, SOA of clusterset.local.", "NXDOMAIN, SOA of clusterset.local."
	r := example(t, breakage{})
	for _, c := range []struct {
		why, name string
		kind      uint16
		want      string
	}{
		{"only ready endpoints of the nearest tier, in no lane", "orders.shop" + zone, dns.TypeA, "NOERROR, 10.0.0.1, 10.0.0.2"},
		{"another family doesn't lead to another tier", "orders.shop" + zone, dns.TypeAAAA, noData},
		{"failover", "carts.shop" + zone, dns.TypeA, "NOERROR, 10.0.2.1"},
		{"IPv6", "carts.shop" + zone, dns.TypeAAAA, "NOERROR, fd00::1"},
		{"nothing is healthy", "sick.shop" + zone, dns.TypeA, "NOERROR, 10.0.1.1"},
		{"everything drains", "leaving.shop" + zone, dns.TypeA, noData},
		{"the configured domain", "orders.shop.pentad.internal.", dns.TypeA, "NOERROR, 10.0.0.1, 10.0.0.2"},
		{"a service without a namespace", "assets.pentad.internal.", dns.TypeSRV, "NOERROR, 0 100 8080 10-0-0-1.hz-a.assets.pentad.internal."},
		{"tiers as priorities", "_http._tcp.orders.shop" + zone, dns.TypeSRV, "NOERROR, 0 100 8080 10-0-0-1.hz-a.orders.shop" + zone +
			", 0 100 8080 orders-0.hz-a.orders.shop" + zone + ", 1 50 8080 10-0-1-1.hz-b.orders.shop" + zone + ", 1 150 8080 10-0-1-2.hz-b.orders.shop" + zone +
			", 2 100 8080 fd00-0000-0000-0000-0000-0000-0000-0001.sh-a.orders.shop" + zone},
		{"an endpoint by its hostname", "orders-0.hz-a.orders.shop" + zone, dns.TypeA, "NOERROR, 10.0.0.2"},
		{"an endpoint that drains", "10-0-0-4.hz-a.orders.shop" + zone, dns.TypeA, "NOERROR, 10.0.0.4"},
		{"an endpoint in a lane", "10-0-0-5.hz-a.orders.shop" + zone, dns.TypeA, noName},
		{"an address that is no endpoint", "10-0-0-9.hz-a.orders.shop" + zone, dns.TypeA, noName},
		{"a port with another transport", "_http._udp.orders.shop" + zone, dns.TypeSRV, noName},
		{"a service that is bound to units", "ledger.bank" + zone, dns.TypeA, noName},
		{"an unknown service", "none.shop" + zone, dns.TypeA, noName},
		{"a namespace", "shop" + zone, dns.TypeA, noData},
		{"the name above ports", "_tcp.orders.shop" + zone, dns.TypeA, noData},
		{"the name above namespaces", zone[1:], dns.TypeA, noData},
		{"another type", "orders.shop" + zone, dns.TypeMX, noData},
		{"any type", "assets" + zone, dns.TypeANY, "NOERROR, 10.0.0.1"},
		{"the zone", "pentad.internal.", dns.TypeSOA, "NOERROR, pentad.internal. hostmaster.pentad.internal. 1 3600 600 86400 5"},
		{"targets that are too long", longName + zone, dns.TypeSRV, noData},
		{"a dot within a label", `orders\.shop` + zone, dns.TypeA, noName},
		{"a dot within a label, outside the zone", `x\.pentad.internal.`, dns.TypeA, "REFUSED"},
		{"a name that only ends like the zone", "xpentad.internal.", dns.TypeA, "REFUSED"},
		{"no recursion", "example.org.", dns.TypeA, "REFUSED"},
		{"no transfer", "pentad.internal.", dns.TypeAXFR, "REFUSED"},
	} {
		reply, _ := ask(t, r, question(c.name, c.kind), request{tcp: true})
		if got := summary(reply); got != c.want || reply.RecursionAvailable || reply.Authoritative == (c.want == "REFUSED") {
			t.Errorf("%s: got %s with %+v, want %s", c.why, got, reply.MsgHdr, c.want)
		}
	}
}

func TestTheTargetsOfSRVRecordsResolveToTheirAdditionalRecords(t *testing.T) {
	r := example(t, breakage{})
	reply, _ := ask(t, r, question("orders.shop.pentad.internal.", dns.TypeSRV), request{tcp: true})
	if len(reply.Answer) != 5 || len(reply.Extra) != 5 {
		t.Fatalf("got %v, want five targets with their addresses", reply)
	}
	for i, record := range reply.Answer {
		host, _ := ask(t, r, question(record.(*dns.SRV).Target, dns.TypeANY), request{})
		if len(host.Answer) != 1 || host.Answer[0].String() != reply.Extra[i].String() {
			t.Errorf("got %v, want %v", host.Answer, reply.Extra[i])
		}
	}
}

func TestAnAnswerKeepsTheCaseOfItsQuestion(t *testing.T) {
	const name = "OrDeRs.ShOp.SVC.clusterSET.local."
	reply, _ := ask(t, example(t, breakage{}), question(name, dns.TypeA), request{})
	if len(reply.Answer) != 2 || reply.Question[0].Name != name || reply.Answer[1].Header().Name != name {
		t.Errorf("got %v", reply)
	}
}

func TestTheOrderChangesOnlyWithinATier(t *testing.T) {
	r, first := example(t, breakage{}), map[string]bool{}
	for turn := range uint32(4) {
		reply, _ := ask(t, r, question("orders.shop.pentad.internal.", dns.TypeSRV), request{turn: turn, tcp: true})
		first[reply.Answer[0].(*dns.SRV).Target] = true
		if !slices.IsSortedFunc(reply.Answer, func(a, b dns.RR) int { return int(a.(*dns.SRV).Priority) - int(b.(*dns.SRV).Priority) }) {
			t.Errorf("turn %d: got %v", turn, reply.Answer)
		}
	}
	if len(first) != 2 {
		t.Errorf("the answers begin with %v, want both nearest endpoints", first)
	}
}

func TestAnAnswerFitsWhatTheCallerAccepts(t *testing.T) {
	r := example(t, breakage{})
	for _, c := range []struct {
		service    string
		kind, edns uint16
		tcp        bool
		size       int
		records    int // 0: the answer is truncated
	}{
		{"fifty", dns.TypeA, 0, false, 512, 0},
		{"fifty", dns.TypeA, 100, false, 512, 0},
		{"fifty", dns.TypeA, 1232, false, 1232, 50},
		{"fifty", dns.TypeA, 0, true, 65535, 50},
		{"fifteen", dns.TypeSRV, 1232, false, 1232, 15}, // only additional records are missing
		{"huge", dns.TypeA, 65535, false, 1232, 0},
		{"huge", dns.TypeSRV, 512, true, 65535, maxRecords},
	} {
		query := question(c.service+".shop.svc.clusterset.local.", c.kind)
		if c.edns > 0 {
			query.SetEdns0(c.edns, false)
		}
		reply, size := ask(t, r, query, request{tcp: c.tcp})
		if size > c.size || reply.Truncated != (c.records == 0) || c.records > 0 && len(reply.Answer) != c.records || (reply.IsEdns0() != nil) != (c.edns > 0) {
			t.Errorf("%+v: got %d bytes with %d records, truncated: %v, EDNS: %v", c, size, len(reply.Answer), reply.Truncated, reply.IsEdns0())
		}
	}
}

func TestAQueryThatCanNotBeServedGetsItsCode(t *testing.T) {
	r := example(t, breakage{})
	for want, change := range map[int]func(*dns.Msg){
		dns.RcodeNotImplemented: func(m *dns.Msg) { m.Opcode = dns.OpcodeUpdate },
		dns.RcodeFormatError:    func(m *dns.Msg) { m.Question = nil },
		dns.RcodeBadVers:        func(m *dns.Msg) { m.SetEdns0(1232, false).IsEdns0().SetVersion(1) },
		dns.RcodeRefused:        func(m *dns.Msg) { m.Question[0].Qclass = dns.ClassCHAOS },
	} {
		query := question("assets.pentad.internal.", dns.TypeA)
		change(query)
		if reply, _ := ask(t, r, query, request{}); reply.Rcode != want || len(reply.Answer) > 0 {
			t.Errorf("got %v, want code %d", reply, want)
		}
	}
}

func TestANamespaceEndsWithItsLastService(t *testing.T) {
	r := newResponder(settings, here, breakage{})
	for _, s := range []*catalog.Service{service(t, "a.shop", nil), service(t, "a.shop", nil), nil} {
		r.apply(mirror.Update{Services: map[string]*catalog.Service{"a.shop": s}, State: mirror.Fresh}, time.Now())
		if reply, _ := ask(t, r, question("shop.pentad.internal.", dns.TypeA), request{}); (reply.Rcode == dns.RcodeNameError) != (s == nil) {
			t.Errorf("with the service %v: got %s", s, summary(reply))
		}
	}
}

// violations returns the rules that a responder breaks.
func violations(t *testing.T, broken breakage) (found []string) {
	query := question("orders.shop.pentad.internal.", dns.TypeA)
	if reply, _ := ask(t, example(t, broken), query, request{}); len(reply.Answer) != 2 {
		found = append(found, "nearest tier")
	}
	if reply, _ := ask(t, newResponder(settings, here, broken), query, request{}); reply.Rcode != dns.RcodeServerFailure {
		found = append(found, "SERVFAIL")
	}
	if reply, _ := ask(t, example(t, broken), query, request{caller: netip.MustParseAddr("192.0.2.1")}); summary(reply) != "REFUSED" {
		found = append(found, "networks")
	}
	return found
}

func TestOnlyConfiguredNetworksGetAnswersAndOnlyFromACatalog(t *testing.T) {
	if found := violations(t, breakage{}); len(found) > 0 {
		t.Errorf("these rules are broken: %v", found)
	}
}

func TestPlantedBugsAreFound(t *testing.T) {
	suite.Planted(t)
	for want, broken := range map[string]breakage{"nearest tier": {allTiers: true}, "SERVFAIL": {answerEarly: true}, "networks": {anyNetwork: true}} {
		if found := violations(t, broken); !slices.Equal(found, []string{want}) {
			t.Errorf("found %v, want %s", found, want)
		}
	}
}

// checkMessage checks what holds for any message: a query gets a well-formed reply within the limits, and nothing else gets one.
func checkMessage(t *testing.T, r *responder, message []byte) {
	packed, code := r.respond(request{query: message, caller: inside}, nil)
	if query := len(message) >= headerSize && message[2]&0x80 == 0; query != (packed != nil) {
		t.Fatalf("%x gets the reply %x", message, packed)
	}
	if packed == nil {
		return
	}
	reply := &dns.Msg{}
	if err := reply.Unpack(packed); err != nil || len(packed) > maxDatagram || !slices.Equal(packed[:2], message[:2]) || !reply.Response ||
		reply.Rcode != code || code == dns.RcodeServerFailure {
		t.Fatalf("%x gets the reply %x with code %d: %v", message, packed, code, err)
	}
}

func seeds(t testing.TB) (all [][]byte) {
	for _, query := range []*dns.Msg{
		question("orders.shop.svc.clusterset.local.", dns.TypeA), question("_http._tcp.huge.shop.pentad.internal.", dns.TypeSRV).SetEdns0(4096, true),
	} {
		packed, err := query.Pack()
		check(t, err)
		all = append(all, packed)
	}
	return all
}

func TestDamagedMessagesGetWellFormedReplies(t *testing.T) {
	r, random := example(t, breakage{}), rand.New(rand.NewPCG(1, 2))
	for _, seed := range seeds(t) {
		for range 2000 {
			message := slices.Clone(seed[:len(seed)-random.IntN(2)*random.IntN(len(seed))])
			for range 1 + random.IntN(3) {
				message[random.IntN(len(message))] = byte(random.Uint32())
			}
			checkMessage(t, r, message)
		}
	}
}

func FuzzRespond(f *testing.F) {
	for _, seed := range seeds(f) {
		f.Add(seed)
	}
	r := example(f, breakage{})
	f.Fuzz(func(t *testing.T, message []byte) { checkMessage(t, r, message) })
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
