package entries

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"

	"pentad.dev/pentad/federation/entry"
	"pentad.dev/pentad/federation/feed"
)

// providerFlags are the flags of external-dns that every provider needs. From version 0.22, it exits without a policy.
const providerFlags = "--webhook-server --source=fake --policy=sync"

func TestTheGuideHasTheFlagsThatTestsGiveExternalDNS(t *testing.T) {
	guide, err := os.ReadFile("../../../docs/guides/recovery/entries.md")
	if check(t, err); !strings.Contains(string(guide), "external-dns "+providerFlags) {
		t.Errorf("the guide lacks %q", providerFlags)
	}
}

// cloud is a webhook provider that deletes before it adds.
type cloud struct {
	sync.Mutex
	// sets are by name and type.
	sets map[string]recordSet
	// A lower TTL than minTTL "fails" the whole request, is "dropped" without an error, or is "raised".
	minTTL uint32
	lowTTL string
	// drops is how many of the next requests only delete.
	drops     int
	throttled bool
	// gaps counts the requests that took the addresses from shop.
	lists, writes, gaps int
}

func (c *cloud) put(name, kind string, ttl uint32, targets ...string) {
	c.sets[name+" "+kind] = recordSet{Name: name, Type: kind, TTL: ttl, Targets: targets}
}

func (c *cloud) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.Lock()
	defer c.Unlock()

	if r.Method == http.MethodGet {
		if c.lists++; c.throttled {
			w.WriteHeader(http.StatusInternalServerError)
		}
		_ = json.NewEncoder(w).Encode(slices.Collect(maps.Values(c.sets)))
		return
	}

	c.writes++
	var changes map[string][]recordSet
	_ = json.NewDecoder(r.Body).Decode(&changes)
	added := slices.Concat(changes["create"], changes["updateNew"])
	if c.lowTTL == "fails" && slices.ContainsFunc(added, func(s recordSet) bool { return s.TTL < c.minTTL }) {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}

	_, had := c.sets[shop+" A"]
	for _, s := range slices.Concat(changes["delete"], changes["updateOld"]) {
		delete(c.sets, s.Name+" "+s.Type)
	}
	for _, s := range added {
		if c.drops == 0 && (s.TTL >= c.minTTL || c.lowTTL == "raised") {
			c.put(s.Name, s.Type, max(s.TTL, c.minTTL), s.Targets...)
		}
	}
	c.drops = max(0, c.drops-1)
	if _, has := c.sets[shop+" A"]; had && !has {
		c.gaps++
	}
}

// newCloud returns a provider, and a runner that reaches it through pipes.
func newCloud(t *testing.T) (*cloud, *Runner) {
	c := &cloud{sets: map[string]recordSet{}}
	r := runner(file(t, "externalDNS: {cloud: 'http://127.0.0.1:8888'}\nallow: [127.0.0.1/32]"))
	r.Network.Connect = func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			if request, err := http.ReadRequest(bufio.NewReader(server)); err == nil {
				response := httptest.NewRecorder()
				c.ServeHTTP(response, request)
				_ = response.Result().Write(server)
			}
		}()
		return client, nil
	}
	return c, r
}

// resolveAt sends all lookups of a runner to a test's name server. They fail if the address is empty.
func resolveAt(r *Runner, address string) {
	r.Network.Lookup = (&net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}}).LookupNetIP
}

// serveNames starts a name server for a runner, which gives these addresses to each name that matches a regular expression.
func serveNames(t *testing.T, r *Runner, pattern string, ips ...string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)

	names := regexp.MustCompile("^(" + pattern + `)\.$`)
	answer := func(w dns.ResponseWriter, query *dns.Msg) {
		m, q := new(dns.Msg).SetReply(query), query.Question[0]
		m.RecursionAvailable = true
		for _, ip := range ips {
			if rr := (job{}).address(strings.TrimSuffix(q.Name, "."), ip); rr.Header().Rrtype == q.Qtype && names.MatchString(q.Name) {
				rr.Header().Class = dns.ClassINET
				m.Answer = append(m.Answer, rr)
			}
		}
		_ = w.WriteMsg(m)
	}

	t.Cleanup(spawn(t.Context(), func(ctx context.Context) {
		context.AfterFunc(ctx, func() { _ = listener.Close() })
		_ = dns.ActivateAndServe(listener, nil, dns.HandlerFunc(answer))
	}))
	resolveAt(r, listener.Addr().String())
}

func TestANameThatResolvesButIsNotListedStays(t *testing.T) {
	for name, test := range map[string]struct {
		resolves, ip string
		marked       bool
		want         entry.Reason
	}{
		"free":                        {"", one, false, entry.Written},
		"alias":                       {shop, "192.0.2.99", false, entry.NameTaken},
		"alias of a declared address": {shop, one, false, entry.NameTaken},
		"alias in the other family":   {shop, six, false, entry.NameTaken},
		"alias beside an old marker":  {shop, one, true, entry.NameTaken},
		"wildcard":                    {".*", two, false, entry.Written},
		"alias beside a wildcard":     {"[^.]*.example.com", two, false, entry.NameTaken},
		"alias above a wildcard":      {".*" + shop, two, false, entry.NameTaken},
	} {
		t.Run(name, func(t *testing.T) {
			c, r := newCloud(t)
			serveNames(t, r, test.resolves, test.ip)
			if test.marked {
				c.put(entry.MarkerPrefix+shop, "TXT", 20, markerText+r.Estate)
			}

			// Plans ask every agent whether it could write, also before there is an answer.
			idle := order(0)
			idle.Writer = ""
			if got := r.sync(t.Context(), idle, false, time.Now()); (got.Reason == entry.NameTaken) != (test.want == entry.NameTaken) {
				t.Errorf("an agent that doesn't write: got %+v", got)
			}

			for _, write := range []bool{true, false} {
				got := wantOutcome(t, r.sync(t.Context(), order(1, one), write, time.Now()), test.want, "")
				if got.Due || (c.writes > 0) != (test.want == entry.Written) {
					t.Errorf("got %+v after %d writes", got, c.writes)
				}
			}
		})
	}
}

func TestAFailingResolverStopsOnlyNewRecords(t *testing.T) {
	c, r := newCloud(t)
	c.put(shop, "A", 20, one)
	c.put(entry.MarkerPrefix+shop, "TXT", 20, markerText+r.Estate)
	o := order(1, two, six)
	o.Spec.Names = []string{"new.example.com", shop}

	got := wantOutcome(t, r.sync(t.Context(), o, true, time.Now()), entry.Unconfirmed, "resolver")
	if !got.Due || !got.Access || len(c.sets) != 2 || !slices.Equal(c.sets[shop+" A"].Targets, []string{two}) {
		t.Errorf("got %+v and %v, want only the listed record changed, and another attempt", got, c.sets)
	}
}

func TestCachedCopiesOfDeletedRecordsDoNotTakeTheName(t *testing.T) {
	c, r := newCloud(t)
	c.put(shop, "A", 20, one)
	c.put(shop, "AAAA", 20, six)
	serveNames(t, r, shop, one, six)

	// Pentad deletes a family.
	wantOutcome(t, r.sync(t.Context(), order(1, one), true, time.Now()), entry.Written, one)
	wantOutcome(t, r.sync(t.Context(), order(1, one), false, time.Now()), entry.Written, one)

	// The provider carries out half of an update.
	c.drops = 1
	wantOutcome(t, r.sync(t.Context(), order(2, two), true, time.Now()), entry.Written, two)

	// Somebody else deletes the record, and then the cache forgets it.
	delete(c.sets, shop+" A")
	wantOutcome(t, r.sync(t.Context(), order(2, two), false, time.Now()), entry.NameTaken, "just deleted")
	serveNames(t, r, "")
	if got := r.sync(t.Context(), order(2, two), false, time.Now()); !got.Due {
		t.Errorf("got %+v, want another write", got)
	}
}

func TestAProvidersMinimumTTLIsUsedAndReported(t *testing.T) {
	for lowTTL, minTTL := range map[string]uint32{"fails": 60, "dropped": 600, "raised": 45} {
		for _, exists := range []bool{false, true} {
			t.Run(fmt.Sprint(lowTTL, " ", exists), func(t *testing.T) {
				c, r := newCloud(t)
				c.lowTTL, c.minTTL = lowTTL, minTTL
				serveNames(t, r, "")
				if exists {
					c.put(shop, "A", 3600, two)
				}

				want := fmt.Sprintf("a TTL of %ds because it didn't accept spec.ttl (20s)", minTTL)
				wantOutcome(t, r.sync(t.Context(), order(1, one), true, time.Now()), entry.Written, want)

				// Another agent needs no trials.
				c.writes = 0
				other := runner(r.File)
				other.Network = r.Network
				wantOutcome(t, other.sync(t.Context(), order(2, two), true, time.Now()), entry.Written, want)
				if got := c.sets[shop+" A"].TTL; got != minTTL || c.writes != 2 {
					t.Errorf("got a TTL of %d after %d writes, want %d after 2", got, c.writes, minTTL)
				}

				// A new spec.ttl is tried, and one failure doesn't raise it.
				c.minTTL, c.drops = 0, 1
				o := order(3, two)
				o.Spec.TTL.Duration = 10 * time.Second
				wantOutcome(t, r.sync(t.Context(), o, false, time.Now()), entry.Differs, "TTL")
				got := wantOutcome(t, r.sync(t.Context(), o, true, time.Now()), entry.Written, two)
				if strings.Contains(got.Message, "TTL") || c.sets[shop+" A"].TTL != 10 || c.gaps > 0 {
					t.Errorf("got %+v, %v and %d gaps, want a TTL of 10 and no gap", got, c.sets, c.gaps)
				}
			})
		}
	}
}

func TestAllEntriesShareTwoListsAMinuteAlsoWhenThrottled(t *testing.T) {
	for _, throttled := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c, r := newCloud(t)
			c.throttled = throttled
			c.put(shop, "A", 20, one)
			c.put(entry.MarkerPrefix+shop, "TXT", 20, markerText+r.Estate)
			lists := func() int {
				c.Lock()
				defer c.Unlock()
				return c.lists
			}

			r.Report = func(string, []byte) error { return nil }
			r.Read = func(_ context.Context, take func(feed.Batch)) {
				value, _ := json.Marshal(order(1, one))
				for i := range 20 {
					take(feed.Batch{Records: []*feed.Record{{Kind: entry.KindOrder, Key: fmt.Sprint(i), Value: value}}})
					time.Sleep(1100 * time.Millisecond) // the orders arrive at different times
				}
				time.Sleep(time.Minute) // all orders have had their first check

				before := lists()
				time.Sleep(5 * time.Minute) // the period in which lists are counted
				if got := lists() - before; got < 9 || got > 11 {
					t.Errorf("throttled: %v: got %d lists in five minutes, want about 10", throttled, got)
				}
			}
			r.Run(t.Context())
		})
	}
}
