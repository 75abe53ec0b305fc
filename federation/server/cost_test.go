package server

import (
	"fmt"
	"reflect"
	"runtime/debug"
	"slices"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/server/internal/sample"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/xds-relay/render"
)

// catalogServer is a running server with five clusters, whose feeds the test writes.
type catalogServer struct {
	*Server
	t      testing.TB
	client *client.Client
	logs   []*feed.Log
}

func newCatalogServer(t testing.TB) *catalogServer {
	e := layEstate(t, 1)
	e.configs[0].DataPlanes = v1alpha1.DataPlanes{Check: render.Check, CheckSize: render.CheckSize, Gaps: render.Gaps}
	e.start(0)
	s := &catalogServer{Server: e.servers[e.leader()], t: t, client: e.api(0, patient)}
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		create(t, s.client.Centers(), center(name, "east"))
		create(t, s.client.Clusters(), &v1alpha1.Cluster{ObjectMeta: named(name), Spec: v1alpha1.ClusterSpec{Center: name}})
		log := s.feeds.Log(model.FeedID(name, "vm"))
		_, err := log.Begin(1, nil)
		check(t, err)
		s.logs = append(s.logs, log)
	}
	return s
}

// export gives each cluster the services 0 to n-1, and waits for the census.
func (s *catalogServer) export(n int) {
	for cluster, log := range s.logs {
		for service := range n {
			_, err := log.Commit(sample.SixEndpoints(s.t, cluster, service, 0)...)
			check(s.t, err)
		}
	}
	eventually(s.t, "the census", patient, func() bool { return len(s.observer.ExportedServices()) == n })
}

func (s *catalogServer) createPolicies(format string, from, to int) {
	for i := from; i < to; i++ {
		service := fmt.Sprintf(format, i)
		create(s.t, s.client.ServicePolicies(), &v1alpha1.ServicePolicy{
			ObjectMeta: named("of-" + service), Spec: v1alpha1.ServicePolicySpec{Service: service},
		})
	}
}

func (s *catalogServer) list(q client.ServiceQuery, p client.Page) *answers.Services {
	page, err := s.client.Services(s.t.Context(), q, p)
	check(s.t, err)
	page.About = answers.About{}
	return page
}

func TestAFirstPageOfServicesIsTheSameWithoutTheIndex(t *testing.T) {
	t.Parallel()
	s := newCatalogServer(t)
	s.export(12)
	s.createPolicies("service-%d.shop", 10, 14)
	for _, q := range []client.ServiceQuery{{}, {Name: "-1"}, {Namespace: "shop"}, {Namespace: "hop"}} {
		for _, limit := range []int{1, 5, 14} {
			s.serviceList.FreeAfter(0)
			got := s.list(q, client.Page{Limit: limit})
			s.list(client.ServiceQuery{Problems: true}, client.Page{})
			if want := s.list(q, client.Page{Limit: limit}); !reflect.DeepEqual(got, want) {
				t.Errorf("%+v, limit %d: got %+v, want %+v", q, limit, got, want)
			}
		}
	}
	read := survey.ReadNamed(s.feeds, s.machine.View().Lookup(), s.observer.Silent(), "service-10.shop")
	if service, ok := read.Service("service-10.shop"); !ok || service.Policy == nil || len(read.Names()) != 1 {
		t.Errorf("got %v with %+v, want one service with its policy", read.Names(), service)
	}
}

func TestASurveyIsRepeatedOnlyAfterAChange(t *testing.T) {
	t.Parallel()
	s := newCatalogServer(t)
	finds := func(want int) {
		eventually(t, fmt.Sprint(want, " unreachable policies"), patient, func() bool { return len(s.observer.SurveyNow()) == want })
	}
	s.createPolicies("service-%d.shop", 0, 2)
	finds(2)
	eventually(t, "the same result twice", patient, func() bool {
		first, second := s.observer.SurveyNow(), s.observer.SurveyNow()
		return &first[0] == &second[0]
	})
	s.export(2)
	finds(0)
	if !survey.IsExported(s.feeds, "service-1.shop") || survey.IsExported(s.feeds, "service-2.shop") {
		t.Errorf("IsExported doesn't match %v", slices.Sorted(slices.Values(s.observer.ExportedServices())))
	}
	s.createPolicies("service-%d.shop", 2, 3)
	finds(1)
}

// BenchmarkLargeCatalog reports the CPU time of a server and its client with 10,000 services and 300,000 endpoints: for a new policy beside
// a catalog of a hundredth, while idle with a policy for each service beside none, and for a page of services beside building the index.
func BenchmarkLargeCatalog(b *testing.B) {
	services, idleFor := 10_000, 30*time.Second
	if testing.Short() {
		services, idleFor = 200, 100*time.Millisecond
	}
	cpu := func(f func()) (ms float64) {
		var before, after syscall.Rusage
		debug.FreeOSMemory()
		check(b, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
		f()
		check(b, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
		return float64(after.Utime.Nano()+after.Stime.Nano()-before.Utime.Nano()-before.Stime.Nano()) / 1e6
	}
	report := func(name, unit string, own, floor float64) {
		b.ReportMetric(own, name+"-"+unit)
		b.ReportMetric(own/floor, name+"-ratio")
	}
	for b.Loop() {
		s, some := newCatalogServer(b), services/100
		idle := func() (percent float64) {
			time.Sleep(idleFor / 2) // the census and the conditions follow the last write
			s.observer.SurveyNow()
			return 100 * cpu(func() { time.Sleep(idleFor) }) / float64(idleFor.Milliseconds())
		}
		// A dry run passes all checks and stores nothing, so the time has none of the periodic work that follows writes.
		admit := func(format string) (ms float64) {
			return cpu(func() {
				for i := range 5 * some {
					policy := &v1alpha1.ServicePolicy{ObjectMeta: named("new"), Spec: v1alpha1.ServicePolicySpec{Service: fmt.Sprintf(format, i%some)}}
					_, err := s.client.ServicePolicies().Create(b.Context(), policy, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
					check(b, err)
				}
			}) / float64(5*some)
		}
		s.export(some)
		small := admit("service-%d.shop")
		s.export(services)
		none := idle()
		report("policy", "ms", admit("service-%d.shop"), small)
		report("unexported", "ms", admit("planned-1%d.shop"), small)
		s.createPolicies("service-%d.shop", 0, services)
		report("idle", "%core", idle(), none)
		page := func(after string) float64 {
			return cpu(func() { s.list(client.ServiceQuery{}, client.Page{Continue: after}) })
		}
		first, index, later := page(""), page("service-1"), page("service-2")
		report("first-page", "ms", first, index)
		report("later-page", "ms", later, index)
	}
}
