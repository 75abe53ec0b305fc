package console

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/overview"
)

// putEstate declares five centers with some clusters each, and Unitizations of four units. Two units of each are at home in hangzhou.
// Clusters are silent where the server is away.
func (f *fixture) putEstate(clusters, unitizations int) (first *v1alpha1.Unitization) {
	for _, center := range fixtureServers {
		f.put(&v1alpha1.Center{ObjectMeta: metav1.ObjectMeta{Name: center}, Spec: v1alpha1.CenterSpec{Region: fixtureRegions[center[:2]]}})
		for i := range clusters {
			f.put(&v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint(center, "-", i+1)}, Spec: v1alpha1.ClusterSpec{Center: center}})
		}
	}
	for n := range unitizations {
		u := &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: strings.TrimSuffix(fmt.Sprint("users-", n), "-0")}}
		u.Spec.Shards = 100
		for i, home := range fixtureServers[:4] {
			name := fmt.Sprintf("rz%d%d", n, i+1)
			u.Spec.Units = append(u.Spec.Units, v1alpha1.Unit{
				Name: name, Type: v1alpha1.UnitSharded, Store: name, Cells: []v1alpha1.Cell{{Center: home}, {Center: fixtureServers[(i+2)%5], Standby: true}},
			})
			u.Status.Ranges = append(u.Status.Ranges, v1alpha1.OwnedRange{
				ShardRange: v1alpha1.ShardRange{From: int32(25 * i), To: int32(25*i + 24)}, Unit: name, Cells: []string{name + "." + home}, State: v1alpha1.RangeOpen,
			})
			f.put(&v1alpha1.Store{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: v1alpha1.StoreStatus{Primary: home}})
		}
		f.put(u)
		first = cmp.Or(first, u)
	}
	f.answer("/v1/load", func(*http.Request) any {
		found := answers.EstateLoad{Known: true}
		f.locked(func() {
			for i, center := range fixtureServers {
				if !f.away(center) {
					found.Centers = append(found.Centers, answers.CenterLoad{Center: center, Calls: float64(4200 - 730*i), Unsent: float64(140 * len(f.dead))})
				}
			}
		})
		return found
	})
	f.alsoInStatus(func(s *overview.Status) {
		s.Outages, s.PeerCenters = &answers.Outages{Unitizations: unitizations, Stores: 4 * unitizations, Services: 3}, map[string]string{}
		for _, center := range fixtureServers {
			s.PeerCenters[center] = center
			for i := range clusters {
				s.Clusters = append(s.Clusters, overview.ClusterStatus{Name: fmt.Sprint(center, "-", i+1), Heard: !f.away(center)})
			}
		}
	})
	return first
}

func (f *fixture) alsoInStatus(change func(*overview.Status)) {
	f.locked(func() {
		before := f.status
		f.status = func(s *overview.Status) { before(s); change(s) }
	})
}

func silentUnit(unitization, unit string, from int, remedy string) answers.Outage {
	return answers.Outage{
		Kind: v1alpha1.KindUnitization, Name: unitization, Unit: unit, Shards: []answers.Shards{{From: from, To: from + 24}}, Remedy: remedy,
		Since: fixtureNow.Add(-42 * time.Second), Reason: answers.OutageSilent, Message: "no agent and no relay is heard in region hangzhou",
	}
}

func TestTheOverviewFollowsTheDeathOfARegion(t *testing.T) {
	f := newFixture(t)
	users := f.putEstate(2, 1)
	f.see("/", "All users can write", "rz01 users 0–24 Takes writes Stands by")
	f.golden("overview-healthy", "/")

	advise := func(remedy string) {
		f.alsoInStatus(func(s *overview.Status) {
			s.Outages.List = []answers.Outage{silentUnit("users", "rz01", 0, remedy), silentUnit("users", "rz02", 25, remedy)}
		})
	}
	f.kill("hz-a", "hz-b")
	advise("to move them, run `pentad recovery start leave-hz --mode Disaster`")
	f.see("/", "No contact with region hangzhou. Users of rz01, rz02 can't write", "50 of 100 shards of users", "42 s ago",
		`href="/recovery/plans/leave-hz"`, "Calls Unknown Unknown 2,740", "sh-a Leader", "Clusters without contact hz-a-1")
	f.golden("overview-dead", "/")
	chinese := textOf(f.get("/", "Accept-Language", "zh"))
	for _, want := range []string{"地域 hangzhou 失联。rz01、rz02 的用户无法写入", "users 的 100 个分片中的 50 个", "启动容灾预案 leave-hz"} {
		if !strings.Contains(chinese, want) {
			t.Errorf("got %s, want %q", chinese, want)
		}
	}

	move := &v1alpha1.Switchover{ObjectMeta: metav1.ObjectMeta{Name: "out-users-1"}}
	move.Status.Phase, move.Status.Message = v1alpha1.PhaseFrozen, "it waits for the end of the old permits"
	for i, r := range users.Status.Ranges[:2] {
		to := []string{r.Unit + "." + fixtureServers[i+2]}
		move.Status.Plan = append(move.Status.Plan, v1alpha1.PlannedMove{Unit: r.Unit, Cells: r.Cells, ToUnit: r.Unit, ToCells: to})
		users.Status.Ranges[i].Cells = to
	}
	f.put(move)
	advise("a Disaster has begun: see `pentad recovery explain out`")
	f.see("/", "0–24 No writes Taking over", `href="/recovery/runs/out"`, `href="/recovery/switchovers/out-users-1"`)
	f.golden("overview-moving", "/")

	advise("`pentad switchover explain out-users-1` says what it waits for")
	f.see("/", "The switchover out-users-1 is moving them")
	move.OwnerReferences = []metav1.OwnerReference{{Kind: v1alpha1.KindRecovery, Name: "out"}}
	f.put(move)
	f.see("/", "The recovery out has begun")

	move.Status.Phase = v1alpha1.PhaseDone
	f.put(move, users)
	f.alsoInStatus(func(s *overview.Status) { s.Outages.List = nil })
	f.see("/", "No contact with region hangzhou. All users can write", "verdict warn", "rz01 users Moved away 0–24 Takes writes")
	f.save("overview-moved", "/")
}

func TestTheOverviewVouchesForNothingWithoutEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		dead   []string
		change func(*overview.Status)
		want   string
	}{
		"no-quorum":  {dead: fixtureServers[:3], want: "sh-a No answer sh-b No leader"},
		"no-server":  {dead: fixtureServers, want: "Check the servers"},
		"old-server": {change: func(s *overview.Status) { s.Outages = nil }, want: "is of an earlier version"},
		"no-reports": {change: func(s *overview.Status) { s.Outages.CallsUnknown = hostile }, want: "reports of calls are missing"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.putEstate(1, 1)
			f.see("/", "All users can write")
			if f.kill(c.dead...); c.change != nil {
				f.alsoInStatus(c.change)
			}
			page := f.see("/", "verdict unknown", c.want)
			if strings.Contains(page, "No contact with") || name != "no-reports" && strings.Contains(page, "Takes writes") {
				t.Errorf("the page judges without evidence: %s", textOf(page))
			}
			f.save("overview-"+name, "/")
		})
	}
}

func TestSilentAgentsAloneDoNotMakeACenterLost(t *testing.T) {
	f := newFixture(t)
	f.putEstate(1, 1)
	f.alsoInStatus(func(s *overview.Status) { s.Clusters[3].Heard, s.Clusters[4].Heard = false, s.Name == "sz-a" })
	if page := f.see("/", "sh-b-1 Silent sz-a-1 Cut off"); strings.Contains(page, "data-lost") {
		t.Errorf("a center whose relays report is lost: %s", textOf(page))
	}
}

func TestTheOverviewOfAnEmptyEstateSaysHowToBegin(t *testing.T) {
	f := newFixture(t)
	f.alsoInStatus(func(s *overview.Status) { s.Outages = &answers.Outages{} })
	f.see("/", "No units or stores are declared", "No centers are declared")
	f.save("overview-empty", "/")
	for _, found := range []answers.Outages{{Unitizations: 1, Stores: 1}, {Services: 1}, {Services: 1, Vacant: []string{"a"}}} {
		for _, text := range overview.Evidence(found) {
			if f.console.languages.chinese[text] == "" {
				t.Errorf("no Chinese for %q", text)
			}
		}
	}
}

// largeEstate has 500 clusters and 50 Unitizations, and has lost a region.
func largeEstate(t testing.TB) *fixture {
	f := newFixture(t)
	f.console.source.pace.poll = 2 * time.Second
	f.putEstate(100, 50)
	f.kill("hz-a", "hz-b")
	f.alsoInStatus(func(s *overview.Status) {
		for n := 20; n < 50; n++ {
			s.Outages.List = append(s.Outages.List, silentUnit(fmt.Sprint("users-", n), fmt.Sprintf("rz%d%d", n, 1), 0, "check the agent"))
		}
		for i := range s.Clusters {
			s.Clusters[i].Failures = []string{"source nacos: no answer"}
		}
		s.Certificates = []string{hostile}
	})
	return f
}

func TestTheOverviewOfALargeEstateIsSmallAndHasTheProblems(t *testing.T) {
	f := largeEstate(t)
	if page := f.see("/", "and 26 others can't write", "0 of 100 live", "rz491 users-49 0–24 No writes", "1–50 of 200"); len(page) > 200_000 {
		t.Errorf("the page has %d bytes, want at most 200 KB", len(page))
	}
	f.save("overview-large", "/")
	if got := strings.Count(f.get("/?q=users-49"), `id="unit-`); got != 4 {
		t.Errorf("a search found %d units, want 4", got)
	}
}

func BenchmarkOverview(b *testing.B) {
	f := largeEstate(b)
	size := len(f.get("/"))
	for b.Loop() {
		f.get("/")
	}
	b.ReportMetric(float64(size), "B/page")
}
