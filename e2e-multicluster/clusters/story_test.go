//go:build linux && e2e

package clusters

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/estate"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/providers"
	"pentad.dev/pentad/e2e-multicluster/released"
	"pentad.dev/pentad/e2e-multicluster/traffic"
	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/process"
)

// story is the whole estate, and the clients that call while things happen to it.
type story struct {
	*federation
	*callers
	vm *vms
	// home has the clusters that answer the clients of each center while everything is well.
	home map[string][]string
	// endpoints is how many endpoints the service orders has.
	endpoints int
	// joined has the serial number of the certificate with which each agent and relay has joined.
	joined map[string]string
	// watch has what the servers have reported, and leaving is when the cluster meshed began to leave.
	watch   *statusWatch
	leaving time.Time
}

const (
	// remote is the center that loses its own endpoints. Its calls then go to region hangzhou, else anywhere.
	remote = "sz-a"
	// beside is the center of the VMs.
	beside = "sh-b"
	// meshed is the cluster that gets ServiceEntries. It is killed, and leaves at the end.
	meshed = "hz-b"
	// meshless should get ServiceEntries too, but has no Istio. Its clients must not notice.
	meshless = "sh-b"
)

// hangzhou are the centers that are cut off, and killed.
var hangzhou = []string{"hz-a", "hz-b"}

// Five Kubernetes clusters in three regions and a cluster of VMs are one estate. Clients in all of them call the service orders while the
// estate changes, and while parts of it fail. The test ends with a table of what each client saw.
func TestClusters(t *testing.T) {
	envoy := envoyExecutable(t)
	before := released.Binary(t)
	var specs []kube.Spec
	for _, p := range estate.Places() {
		specs = append(specs, kube.Spec{Name: p.Center, Region: p.Region, Zone: p.Center})
	}
	s := &story{federation: open(t, specs...).federate(estate.Places()...), home: map[string][]string{}}
	s.joinAll()
	s.vm = s.startVMs(process.Place{Region: "shanghai", Center: beside}, before)
	s.endpoints = 2*len(specs) + 1
	for _, p := range estate.Places() {
		s.home[p.Center] = []string{p.Center}
	}
	s.home[beside] = []string{beside, vmCluster}
	s.prefer()
	s.callers = startCallers(append(s.startClients(), s.startEnvoys(envoy, "sh-a", remote)...))
	defer func() {
		s.callers.end()
		fmt.Printf("\nWho answered each client, how many of its calls failed, and the longest time without an answer\n"+
			"(* the client itself was down for a while):\n\n%s\n", s.Table(time.Now()))
	}()
	defer s.watchStatus()()

	s.phase("steady", nil, func() { s.catalog(s.api, s.endpoints, nil) })
	s.phase("scale", promises{rerouted: s.in(remote)}, s.scale)
	s.phase("exports", nil, s.export)
	var conformance sync.WaitGroup
	conformance.Go(func() { t.Run("Conformance", s.conformance) })
	defer conformance.Wait()
	s.phase("API server", nil, s.killAPIServer)
	s.phase("cut", promises{interrupted: s.in(remote)}, s.cut)
	s.phase("killed", promises{interrupted: s.in(remote), gone: s.in(hangzhou...)}, s.killRegion)
	s.phase("back", promises{rerouted: s.in(remote), gone: s.in(hangzhou...)}, s.restartRegion)
	conformance.Wait()
	s.phase("outage", promises{gone: s.all}, s.outage)
	s.phase("upgrade", nil, s.upgrade)
	s.phase("renewal", nil, s.renew)
	s.lacksIstio(meshless)
	s.leaving = time.Now()
	s.phase("leave", promises{gone: s.in(meshed)}, s.leave)
}

// prefer makes calls that leave their center go to region hangzhou.
func (s *story) prefer() {
	s.Helper()
	policy := &v1alpha1.ServicePolicy{ObjectMeta: metav1.ObjectMeta{Name: "orders"}, Spec: v1alpha1.ServicePolicySpec{
		Service:  "orders.default",
		Failover: []v1alpha1.FailoverTier{{Scope: v1alpha1.ScopeCenter}, {Regions: []string{"hangzhou"}}, {Scope: v1alpha1.ScopeAny}},
	}}
	_, err := s.api.ServicePolicies().Create(s.within(), policy, metav1.CreateOptions{})
	s.must(err)
}

// promise is what a client is promised while something happens.
type promise int

const (
	// undisturbed: every call is answered from home. This is what other clients are promised.
	undisturbed promise = iota
	// rerouted: every call is answered, from wherever.
	rerouted
	// interrupted: calls fail, but for no longer than away.
	interrupted
	// gone: the client is down, its cluster has left, or the service has no endpoint for it.
	gone
)

type promises map[promise][]*caller

// away is the longest that nobody may answer a client after the endpoints that it used were lost. Their cluster counts as silent after
// DefaultSilentAfter. The rest is for slow machines.
const away = 6 * discovery.DefaultSilentAfter

// accepted returns how many of a client's calls may fail in a phase in which none should: one in 20, for slow machines.
func accepted(seen traffic.Seen) int {
	calls := seen.Failed
	for _, n := range seen.Answers {
		calls += n
	}
	return max(1, calls/20)
}

// phase lets something happen, and checks what the clients saw meanwhile. At its end, all clients that were promised to be undisturbed
// are answered from home.
func (s *story) phase(name string, others promises, happen func()) {
	s.Helper()
	promised := map[*caller]promise{}
	for promise, some := range others {
		for _, c := range some {
			promised[c] = promise
		}
	}
	began := time.Now()
	s.Begin(name, began)
	defer func() { // also if something fails before: what clients saw may say why
		for _, c := range s.all {
			s.check(name, c, promised[c])
		}
	}()
	happen()
	s.athome(slices.DeleteFunc(slices.Clone(s.all), func(c *caller) bool { return promised[c] != undisturbed }))
	ended := time.Now()
	s.must(kube.Until(s.within(), func() error { return s.completed(ended) }))
	s.Logf("%s: %s", name, ended.Sub(began).Round(100*time.Millisecond))
}

func (s *story) check(phase string, c *caller, promised promise) {
	s.Helper()
	seen := s.Seen(c.name, phase, time.Now())
	switch promised {
	case undisturbed:
		for _, by := range seen.By() {
			if !slices.Contains(s.home[c.center], by) {
				s.Errorf("%s: %s was answered by %s, want %v", phase, c.name, by, s.home[c.center])
			}
		}
		fallthrough
	case rerouted:
		if seen.Failed > accepted(seen) || seen.Down {
			s.Errorf("%s: %d calls of %s failed, want at most %d (the client itself was down: %v): %v",
				phase, seen.Failed, c.name, accepted(seen), seen.Down, seen.Err)
		} else if seen.Failed > 0 {
			s.Logf("%s: %d calls of %s failed: %v", phase, seen.Failed, c.name, seen.Err)
		}
	case interrupted:
		if seen.Gap > away {
			s.Errorf("%s: nobody answered %s for %s, want at most %s: %v", phase, c.name, seen.Gap, away, seen.Err)
		}
	}
}

// settle waits until the calls of some clients are answered by these clusters.
func (s *story) settle(some []*caller, by ...string) {
	s.Helper()
	for _, c := range some {
		c.expect(by)
	}
	s.must(kube.Until(s.within(), func() error { return settled(some) }))
}

// athome waits until the calls of some clients are answered from home.
func (s *story) athome(some []*caller) {
	s.Helper()
	for _, c := range some {
		c.expect(s.home[c.center])
	}
	s.must(kube.Until(s.within(), func() error { return settled(some) }))
}

// cluster returns the Kubernetes cluster of that name.
func (s *story) cluster(name string) providers.Cluster {
	return s.clusters[slices.IndexFunc(s.clusters, func(c providers.Cluster) bool { return c.Name() == name })]
}
