package serve

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	rpcstatus "google.golang.org/genproto/googleapis/rpc/status"
	"pgregory.net/rapid"

	"pentad.dev/pentad/process/suite"
)

var policyServices = []string{"p", "q", "r"}

// choosyClient requests all clusters and routes. It drops every response in which a policy contains its identity.
type choosyClient struct {
	identity   string
	core       *core
	request    func(url, nonce string, refusal *rpcstatus.Status)
	has        map[string]string
	unanswered []*response
}

func (c *choosyClient) connect(t *rapid.T, s *script, number int) {
	if c.core != nil {
		c.core.close()
	}
	cfg, table := scriptConfig().withDefaults(), s.relay("").table
	names := map[string][]string{RouteType: policyServices}
	if rapid.Bool().Draw(t, "names clusters") {
		names[ClusterType] = policyServices
	}
	check := func(_ *Nack, err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	if rapid.Bool().Draw(t, "delta") {
		own := newDelta(cfg, table)
		c.core, c.request = own.shared(), func(url, nonce string, refusal *rpcstatus.Status) {
			req := &discovery.DeltaDiscoveryRequest{TypeUrl: url, ResponseNonce: nonce, ErrorDetail: refusal, ResourceNamesSubscribe: names[url]}
			check(own.request(req, s.now))
			delete(names, url)
		}
	} else {
		own := newSotw(cfg, table)
		c.core, c.request = own.shared(), func(url, nonce string, refusal *rpcstatus.Status) {
			check(own.request(&discovery.DiscoveryRequest{TypeUrl: url, ResponseNonce: nonce, ErrorDetail: refusal, ResourceNames: names[url]}, s.now))
		}
	}
	c.core.inbox.receiver = receiver{number: uint64(number), identity: c.identity}
	c.has, c.unanswered = map[string]string{}, nil
	c.request(ClusterType, "", nil)
	c.request(RouteType, "", nil)
}

// step answers the oldest response, and receives what is due. It reports whether there was anything to do.
func (c *choosyClient) step(t *rapid.T, now time.Time) bool {
	answers := len(c.unanswered) > 0
	if answers {
		r := c.unanswered[0]
		c.unanswered = c.unanswered[1:]
		var refusal *rpcstatus.Status
		after := maps.Clone(c.has)
		for _, res := range r.resources {
			after[shortType(r.kind.url)+"/"+res.name] = string(res.body())
			if strings.Contains(string(res.body()), c.identity) {
				refusal = &rpcstatus.Status{}
			}
		}
		if refusal == nil {
			c.has = after
		}
		c.request(r.kind.url, r.nonce, refusal)
	}
	out, _, err := c.core.respond(now)
	if err != nil {
		t.Fatal(err)
	}
	c.unanswered = append(c.unanswered, out...)
	return answers || len(out) > 0
}

// policyState is a service whose policy is refused by the identities in it. An empty policy is none.
type policyState struct {
	epoch      int
	policy     string
	inClusters bool
}

// records returns the words of a commit, and the contents by TYPE/name.
func (p policyState) records(name string) (words []string, full, bare map[string]string) {
	bare = map[string]string{"RDS/" + name: fmt.Sprint("x@", p.epoch), "CDS/" + name: "x"}
	full = maps.Clone(bare)
	for id, content := range bare {
		if p.policy == "" || !p.inClusters && id[0] == 'C' {
			words = append(words, id+"="+content, "-bare"+id)
			continue
		}
		full[id] = p.policy + content
		words = append(words, id+"="+full[id], fmt.Sprintf("bare%s=%s,%s,%s", id, name, p.policy, content))
	}
	return words, full, bare
}

func TestEveryClientEndsWithThePresentOwnersAndEveryPolicyThatItMayHave(t *testing.T) {
	suite.SingleThreaded(t)
	rapid.Check(t, func(t *rapid.T) {
		s, services := newScript(faults{}), map[string]policyState{}
		commit := func(begin bool) {
			var all []string
			for _, name := range policyServices {
				words, _, _ := services[name].records(name)
				all = append(all, words...)
			}
			all = slices.DeleteFunc(all, func(word string) bool { return begin && word[0] == '-' })
			if err := s.commit(s.relay(""), begin, all); err != nil {
				t.Fatal(err)
			}
		}
		commit(true)
		table := s.relay("").table
		clients := []*choosyClient{{identity: "A"}, {identity: "A"}, {identity: "B"}, {identity: "C"}}
		for i, c := range clients {
			c.connect(t, s, i)
		}
		wait := func() {
			s.now = s.now.Add(trialTime)
			table.endLateTrials(s.now)
		}
		for i, action := range rapid.SliceOfN(rapid.IntRange(0, 15), 20, 150).Draw(t, "actions") {
			name, c := rapid.SampledFrom(policyServices).Draw(t, "service"), clients[rapid.IntRange(0, 3).Draw(t, "client")]
			switch p := services[name]; action {
			case 4, 5:
				p.policy = fmt.Sprint(i, rapid.SampledFrom([]string{"", "A", "B", "AB"}).Draw(t, "refused by"))
				p.inClusters = rapid.Bool().Draw(t, "in clusters")
				services[name] = p
			case 6:
				services[name] = policyState{epoch: p.epoch}
			case 7:
				services[name] = policyState{i, p.policy, p.inClusters}
			case 1, 8, 9:
				commit(action == 9)
			case 10:
				wait()
			case 11:
				c.connect(t, s, len(clients)+i)
			default:
				c.step(t, s.now)
			}
		}
		commit(false)
		for rounds, calm := 0, 0; calm < 3; rounds++ {
			if calm++; rounds > 200 {
				t.Fatal("the responses don't end")
			}
			for _, c := range clients {
				if c.step(t, s.now) {
					calm = 0
				}
			}
			wait()
		}
		for i, c := range clients {
			for name, p := range services {
				_, want, bare := p.records(name)
				if strings.Contains(p.policy, c.identity) || strings.Contains(p.policy, "AB") {
					want = bare
				}
				for id := range want {
					if c.has[id] != want[id] {
						t.Fatalf("client %d has %s=%s, want %s", i, id, c.has[id], want[id])
					}
				}
			}
			c.core.close()
		}
		for id, f := range table.forms {
			if f.held || len(f.streams)+len(f.policy.involved()) > 0 {
				t.Fatalf("%v is held, or refers to streams that have ended", id)
			}
		}
	})
}
