package upstreams

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/xds-relay/serve"
	"pentad.dev/pentad/xds-relay/upstreams/upstreamtest"
)

func TestClientsOfAKeyShareOneStreamAndGetEveryChange(t *testing.T) {
	eachCombination(t, func(t *testing.T, r *rig) {
		r.upstream.Set("red", cluster("old_a", "1"), cluster("old_b", "1"), cluster("old_c", "1"))
		r.startUpstream()
		r.startRelay()
		named := r.connect("red/1").watch("old_a", "own").gets("old_a=1 own=1")
		named.watch("old_a", "old_b", "own").gets("old_a=1 old_b=1 own=1")
		all := r.connect("red/2").watch().gets("old_a=1 old_b=1 old_c=1 own=1")

		r.upstream.Set("red", cluster("old_a", "2"), cluster("old_c", "1"), cluster("old_d", "1"))
		r.setOwn(cluster("own", "2"))
		named.gets("old_a=2 old_b=absent own=2")
		all.gets("old_a=2 old_b=absent old_c=1 old_d=1 own=2")
		until(t, "streams at the upstream", 1, r.upstream.Streams.Load)
		r.hasKeys("red:2:3")
	})
}

func TestAKeySeesOnlyItsOwnResources(t *testing.T) {
	eachCombination(t, func(t *testing.T, r *rig) {
		r.upstream.Set("red", cluster("old_a", "red"))
		r.upstream.Set("blue", cluster("old_a", "blue"), cluster("old_b", "blue"))
		r.startUpstream()
		r.startRelay()
		r.connect("blue/1").watch().gets("old_a=blue old_b=blue own=1")
		r.connect("red/1").watch().gets("old_a=red own=1")
		r.connect("red/2").watch("old_b").gets("old_b=absent")
		r.connect("no-team").watch("old_a", "own").gets("old_a=absent own=1")
	})
}

func TestAnUnansweredNameIsNotMissingAndHoldsNothingBack(t *testing.T) {
	eachCombination(t, func(t *testing.T, r *rig) {
		r.config.wait = time.Millisecond
		r.upstream.Set("red", cluster("old_a", "1"))
		r.startRelay()
		c := r.connect("red/1").watch("old_a", "old_b", "own").gets("own=1")
		r.setOwn(cluster("own", "2"))
		c.gets("own=2")
		r.startUpstream()
		c.gets("old_a=1 own=2")
		if got, want := r.cache.Status()[0].Keys[0].Unanswered, []string{`Cluster "old_b"`}; !slices.Equal(got, want) {
			t.Errorf("got the unanswered names %v, want %v", got, want)
		}
		r.connect("red/2").watch() // the answer to a wildcard shows what doesn't exist
		c.gets("old_a=1 old_b=absent own=2")
	})
}

func TestAClientFromAnotherRelayKeepsItsResourcesUntilTheUpstreamAnswers(t *testing.T) {
	eachCombination(t, func(t *testing.T, r *rig) {
		r.upstream.Set("red", cluster("old_a", "2"))
		r.startRelay()
		c := r.connect("red/1")
		c.clusters = map[string]string{"old_a": "1", "old_b": "1"}
		c.watch().request(serve.EndpointType, "own")
		for c.next().typeURL != serve.EndpointType { // the relay has then processed the request for clusters
		}
		if !strings.HasPrefix(c.String(), "old_a=1 old_b=1") {
			t.Fatalf("got %q before the upstream has answered", c)
		}
		r.startUpstream()
		c.gets("old_a=2 old_b=absent own=1")
	})
}

func TestTheLastAnswerHoldsOverARestartWhileTheUpstreamIsAway(t *testing.T) {
	eachCombination(t, func(t *testing.T, r *rig) {
		r.upstream.Set("red", cluster("old_a", "red"), cluster("old_b", "red"))
		r.upstream.Set("blue", cluster("old_a", "blue"))
		stopUpstream, stopRelay := r.startUpstream(), r.startRelay()
		connect := func() (red, blue *client) {
			return r.connect("red/1").watch().gets("old_a=red old_b=red own=1"), r.connect("blue/1").watch("old_a").gets("old_a=blue")
		}
		connect()
		stopUpstream()
		r.reports("no stream to 127.0.0.1")
		stopRelay()
		r.startRelay()
		r.cache.expire(time.Now().Add(2 * keepUnused))
		red, blue := connect()

		r.upstream.Set("red", cluster("old_a", "new"))
		r.upstream.Set("blue")
		r.startUpstream()
		red.gets("old_a=new old_b=absent own=1")
		blue.gets("old_a=absent")
		r.reports("")
	})
}

func TestAnUpstreamNeverReplacesResourcesOfTheRelay(t *testing.T) {
	eachCombination(t, func(t *testing.T, r *rig) {
		r.setOwn(cluster("old_own", "1"))
		r.upstream.Set("red", cluster("own", "theirs"), cluster("old_own", "theirs"), cluster("other", "theirs"), cluster("old_a", "1"))
		r.startUpstream()
		r.startRelay()
		c := r.connect("red/1").watch().gets("old_a=1 old_own=1 own=1")
		r.reports(`key red: Cluster "own" is refused: its name must begin with "old_"`)
		until(t, "a NACK", true, func() bool { return r.upstream.Nacks.Load() > 0 })
		r.upstream.Set("red", cluster("old_a", "2"))
		c.gets("old_a=2 old_own=1 own=1")
		r.reports("")
	})
}

func TestSecretsAreNeverRequested(t *testing.T) {
	r := newRig(t, SotW, Delta)
	r.upstream.Set("red", &tlsv3.Secret{Name: "old_key"}, cluster("old_a", "1"))
	r.startUpstream()
	r.startRelay()
	c := r.connect("red/1").request(serve.SecretType, "old_key")
	if got := c.next(); !slices.Equal(got.absent, []string{"old_key"}) {
		t.Errorf("got %+v, want that the secret is absent", got)
	}
	c.watch("old_a").gets("old_a=1")
	r.hasKeys("red:1:1")
}

func TestEndpointsWithAnotherNameFollowTheirChangedCluster(t *testing.T) {
	eachCombination(t, func(t *testing.T, r *rig) {
		r.startUpstream()
		r.startRelay()
		c := r.connect("red/1").watch()
		for _, text := range []string{"1", "2"} {
			service := upstreamtest.Service("old_a", "", "127.0.0.1:1")
			service[2].(*clusterv3.Cluster).AltStatName = text
			r.upstream.Set("red", service...)
			if c.gets("old_a=" + text + " own=1"); text == "1" {
				c.request(serve.EndpointType, "old_a-endpoints")
			}
			if got := c.next(); len(got.resources) != 1 || got.resources[0].name != "old_a-endpoints" {
				t.Fatalf("after cluster %s: got %+v, want its endpoints", text, got)
			}
		}
	})
}

func TestNamesAndKeysWithoutClientsEnd(t *testing.T) {
	eachCombination(t, func(t *testing.T, r *rig) {
		r.upstream.Set("red", cluster("old_a", "1"), cluster("old_b", "1"))
		r.startUpstream()
		r.startRelay()
		stays := r.connect("red/1").watch("old_a").gets("old_a=1")
		for range 2 { // the second time, the name is fetched again
			r.connect("red/2").watch("old_b").gets("old_b=1").close()
			r.cache.expire(time.Now())
			r.hasKeys("red:1:2")
			r.cache.expire(time.Now().Add(keepUnused))
			r.hasKeys("red:1:1")
		}
		stays.close()
		r.hasKeys("red:0:1")
		r.cache.expire(time.Now().Add(keepUnused))
		r.hasKeys("")
		until(t, "streams at the upstream", 0, r.upstream.Streams.Load)
		until(t, "stored keys", 0, func() int { return len(must(os.ReadDir(r.config.Dir))) })
	})
}

func TestStoredAnswersEndWithTheirPrefix(t *testing.T) {
	r := newRig(t, SotW, Delta)
	stop := r.startRelay()
	r.connect("red/1").watch().gets("own=1")
	r.reports("no stream")
	stop()
	r.config.Servers[0].Prefix = "new_"
	r.startRelay()
	if got := must(os.ReadDir(r.config.Dir)); len(got) > 0 {
		t.Errorf("got the folders %v, want none", got)
	}
}

func TestAKeyBeyondTheLimitGetsOnlyTheResourcesOfTheRelay(t *testing.T) {
	r := newRig(t, SotW, SotW)
	r.config.Servers[0].Limits.Keys = 1
	r.upstream.Set("red", cluster("old_a", "red"))
	r.upstream.Set("blue", cluster("old_a", "blue"))
	r.startUpstream()
	r.startRelay()
	red := r.connect("red/1").watch("old_a").gets("old_a=red")
	blue := r.connect("blue/1").watch("old_a", "own").gets("own=1")
	r.reports("raise limits.keys")
	red.close()
	blue.close()
	r.hasKeys("red:0:1")
	r.connect("blue/1").watch("old_a").gets("old_a=blue")
	r.hasKeys("blue:1:1")
	r.reports("")
}

func TestNamesBeyondTheLimitGetNoAnswer(t *testing.T) {
	r := newRig(t, Delta, Delta)
	r.config.Servers[0].Limits.Names = 1
	r.upstream.Set("red", cluster("old_a", "1"), cluster("old_b", "1"))
	r.startUpstream()
	r.startRelay()
	c := r.connect("red/1").watch("old_a", "old_b").gets("old_a=1")
	r.reports("raise limits.names")
	c.close()
	r.reports("")
	r.connect("red/2").watch("old_b").gets("old_b=1")
}

func TestAResourceBeyondTheLimitKeepsItsContentAndShowsInMetrics(t *testing.T) {
	r := newRig(t, Delta, SotW)
	r.config.Servers[0].Limits.Bytes = 500
	r.upstream.Set("red", cluster("old_a", "1"), cluster("old_b", "1"))
	r.startUpstream()
	r.startRelay()
	metrics := prometheus.NewPedanticRegistry()
	metrics.MustRegister(r.cache)
	c := r.connect("red/1").watch().gets("old_a=1 old_b=1 own=1")
	r.upstream.Set("red", cluster("old_a", strings.Repeat("x", 500)), cluster("old_b", "2"))
	c.gets("old_a=1 old_b=2 own=1")
	r.reports("limits.bytes")
	until(t, "NACKs", 1, r.upstream.Nacks.Load)
	got := map[string]float64{}
	for _, family := range must(metrics.Gather()) {
		m := family.GetMetric()[0]
		got[strings.TrimPrefix(family.GetName(), "pentad_xds_upstream_")] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
	}
	if got["problems"] != 1 || got["refused_total"] != 1 || got["keys"] != 1 || got["disconnected_keys"] != 0 {
		t.Errorf("got the metrics %v, want one connected key with one refusal", got)
	}
}
