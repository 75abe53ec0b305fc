package metrics

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/internal/control/overview"
)

// One server leads and hears two of three voters; another one waits for servers to enrol with.
func TestTheMetricsMatchTheStatus(t *testing.T) {
	age, pause, lost := 7.0, 2*time.Second, uint64(3)
	at := time.Unix(2_000_000_000, 0)
	n := &Server{
		Phases:     func() map[[2]string]int { return map[[2]string]int{{"TrafficShift", "Ramping"}: 1} },
		Stalled:    func() map[string]string { return map[string]string{"orders": "Paused"} },
		Leaderless: func() time.Duration { return 0 }, BackedUp: &atomic.Int64{},
		Expires: map[string]func() time.Time{"certificates": func() time.Time { return at }},
	}
	n.BackedUp.Store(99)
	n.Status = func() overview.Status {
		return overview.Status{
			Raft: consensus.Status{State: "leader", Leader: "a", DiskFull: true, Voters: make([]consensus.Member, 3)},
			Members: []answers.Member{
				{Name: "a", Role: "voter"}, {Name: "b", Role: "voter", Heard: time.Second, Delay: time.Minute},
				{Name: "c", Role: "voter", Heard: -1, Behind: 5},
				{Name: "d", Role: "replica"},
			},
			Feeds: map[feed.ID]feed.Report{"one": {Stale: true}, "two": {AgeSeconds: &age}},
			Clusters: []overview.ClusterStatus{
				{Heard: true, Age: time.Second}, {Heard: true, Age: time.Minute}, {}, {Heard: true, Age: time.Hour, Expired: true},
				{Name: "vm-a", Heard: true, Age: time.Hour, Expired: true, Failures: []string{"source vms: refused"}, Refused: catalog.Refused{Endpoints: 7}},
			},
			Undeclared: []string{"vm-b", "vm-c"}, Drains: []overview.DrainStatus{{Center: "hz-a"}},
			Unreachable: []survey.Unreachable{{Policy: "orders", Reason: v1alpha1.ReasonNoHealthyEndpoint}},
			Stores: []overview.StoreStatus{{
				Name: "db", Red: []string{"disk"}, Yellow: 2, Lags: map[string]time.Duration{"sh-a": time.Second / 2},
				WithoutWrites: &pause, Lost: &lost,
			}},
			Plans:      []overview.PlanStatus{{Name: "leave", Ready: "False"}},
			Recoveries: []overview.RecoveryStatus{{Name: "out", Mode: "Disaster", Phase: "Held"}},
			Held:       &overview.Held{}, Reconciling: []string{"a store", "a unit"},
		}
	}
	expect(t, n, map[string]float64{
		"pentad_server_has_leader": 1, "pentad_server_leaderless_seconds": 0, "pentad_server_enrolled": 1, "pentad_server_disk_full": 1,
		"pentad_server_voters": 3, "pentad_server_voters_heard": 2, "pentad_server_behind_entries c": 5, "pentad_server_feeds": 2,
		"pentad_server_voters_available": 1, "pentad_server_behind_seconds b": 60,
		"pentad_server_feeds_stale": 1, "pentad_server_feeds_oldest_seconds": 7, "pentad_server_clusters live": 1,
		"pentad_server_clusters silent": 2, "pentad_server_clusters expired": 2, "pentad_server_withdrawals_held": 1,
		"pentad_server_cluster_refused vm-a services": 0, "pentad_server_cluster_refused vm-a endpoints": 7,
		"pentad_server_cluster_failures vm-a": 1, "pentad_server_clusters_undeclared": 2, "pentad_server_centers_drained": 1,
		"pentad_server_policies_unreachable NoHealthyEndpoint": 1, "pentad_server_policies_unreachable NotExported": 0,
		"pentad_server_store_checks red db": 1, "pentad_server_store_checks yellow db": 2, "pentad_server_store_lag_seconds sh-a db": 0.5,
		"pentad_server_store_without_writes_seconds db": 2, "pentad_server_store_lost_transactions db": 3,
		"pentad_server_recovery_plans leave False": 1, "pentad_server_recoveries Disaster Held out": 1,
		"pentad_server_applications_stalled orders Paused": 1, "pentad_server_reconciling": 2, "pentad_server_backup_timestamp_seconds": 99,
		"pentad_server_certificate_expiry_timestamp_seconds certificates": 2_000_000_000,
	})
	n.Status = func() overview.Status {
		return overview.Status{Waits: "others", Raft: consensus.Status{State: "follower"}}
	}
	n.Leaderless = func() time.Duration { return time.Minute }
	expect(t, n, map[string]float64{
		"pentad_server_has_leader": 0, "pentad_server_leaderless_seconds": 60, "pentad_server_enrolled": 0, "pentad_server_disk_full": 0,
		"pentad_server_withdrawals_held": 0,
	})
}

// expect compares the gathered metrics, and checks that the collector described them.
func expect(t *testing.T, n *Server, want map[string]float64) {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(n)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := f.GetName()
			for _, l := range m.GetLabel() {
				name += " " + l.GetValue()
			}
			got[name] = m.GetGauge().GetValue()
		}
	}
	for name, value := range want {
		if have, ok := got[name]; !ok || have != value {
			t.Errorf("%s is %v (there: %t), want %v", name, have, ok, value)
		}
	}
}
