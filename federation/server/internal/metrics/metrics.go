// Package metrics turns what a server knows into Prometheus metrics.
package metrics

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver"
	"pentad.dev/pentad/federation/server/internal/observer"
	"pentad.dev/pentad/internal/control/overview"
)

// maxOutageSeries limits the outages that have a series. Those of Unitizations and Stores come first.
const maxOutageSeries = 1000

// Server collects the metrics of a server. They are read from its status on each scrape.
type Server struct {
	Status func() overview.Status
	// Phases counts the objects by kind and phase.
	Phases func() map[[2]string]int
	// Stalled returns the reason of each Application that is Stalled.
	Stalled func() map[string]string
	// Leaderless returns how long the server has known no leader. BackedUp is when it last sent a complete backup.
	Leaderless func() time.Duration
	BackedUp   *atomic.Int64
	// Expires returns when each certificate ends, by the name of its field in the configuration.
	Expires map[string]func() time.Time
}

func number(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("pentad_"+name, help, labels, nil)
}

// Names are part of what operators rely on: ops/package/alerts.yaml has alerts that are made of them.
var (
	gaugeHasLeader  = number("server_has_leader", "1 while the server knows of a leader.")
	gaugeLeaderless = number("server_leaderless_seconds", "For how long the server has known of no leader; 0 while it does.")
	gaugeEnrolled   = number("server_enrolled", "1 when the server belongs to a cluster; 0 while it waits for others.")
	gaugeDiskFull   = number("server_disk_full", "1 while entries are refused for want of room on the disk.")
	gaugeVotersAll  = number("server_voters", "Voters of Raft's configuration.")
	gaugeVotersHere = number("server_voters_heard", "Voters that the leader heard of lately, itself included; only at the leader.")
	gaugeBehind     = number("server_behind_entries", "Entries of the log that a server lacks; only at the leader.", "server")
	gaugeFeedsAll   = number("server_feeds", "Feeds that the server holds.")
	gaugeFeedsStale = number("server_feeds_stale", "Feeds whose copy may be old: read from disk, and nobody has confirmed it since.")
	gaugeFeedsAge   = number("server_feeds_oldest_seconds", "The longest that a feed's writer was not heard of, of those once heard.")
	gaugeClusters   = number("server_clusters", "Declared clusters by liveness, as this server hears.", "liveness")
	gaugeUndeclared = number("server_clusters_undeclared", "Clusters whose agents are heard and that have no Cluster object.")
	gaugeFailures   = number("server_cluster_failures", "Problems that a cluster's agent reports, such as a refused file.", "cluster")
	gaugeRefused    = number("server_cluster_refused", "What a cluster publishes although spec.allow lacks it: services or endpoints.", "cluster", "what")
	gaugeReachable  = number("server_policies_unreachable", "Service policies that lead to no healthy endpoint, by reason.", "reason")
	gaugeDrained    = number("server_centers_drained", "Centers that are drained.")
	gaugeShifts     = number("server_shifts", "1 for the phase of each traffic shift that is approved and has not ended.", "shift", "phase")
	gaugeObjects    = number("server_objects", "Objects of the kinds that act, by phase. The phase of a Registry or an Entry is the reason of its condition Ready.", "kind", "phase")
	gaugeStalled    = number("server_applications_stalled", "1 for each Application that needs a person, with the reason of its condition Stalled.", "application", "reason")
	gaugeHeldBack   = number("server_withdrawals_held", "1 while withdrawals of expired clusters are held back.")
	gaugeDiffer     = number("server_replicas_differ", "1 while servers hold different data at one revision; only at the leader.")
	gaugeReconciles = number("server_reconciling", "What a restored estate still waits for, in items; 0 when it is done.")
	gaugeBackup     = number("server_backup_timestamp_seconds", "When this process last sent a whole backup, unix time; 0: never.")
	gaugeExpiry     = number("server_certificate_expiry_timestamp_seconds", "When a certificate ends, unix time.", "certificate")

	gaugeAvailable = number("server_voters_available",
		"Voters that answer and confirm entries within 2 s, the leader included; only at the leader.")
	gaugeDelay        = number("server_behind_seconds", "How long a server has lacked its oldest missing entry; only at the leader.", "server")
	gaugeShortPermits = number("server_permits_too_short",
		"1 for each Unitization whose permits may expire during an election.", "unitization")

	gaugeOutages = number("server_outages", "1 for each Unitization, Store or service that fails, or may fail; only at the leader.", "kind", "name", "reason")

	gaugePlans      = number("server_recovery_plans", "1 for each RecoveryPlan, with its condition Ready; only while a leader is known.", "plan", "ready")
	gaugeRecoveries = number("server_recoveries", "1 for each Recovery that has not ended; only while a leader is known.", "recovery", "mode", "phase")

	gaugeGlass   = number("server_break_glass", "1 for each user who has broken the glass in the last hour, also after an early end.", "user")
	gaugeFreezes = number("server_change_freezes", "1 for each active ChangeFreeze.", "freeze")
	gaugeUnarmed = number("server_recovery_plans_unarmed", "1 for each RecoveryPlan with a drill or a trigger, but no standing approval.", "plan")

	gaugeStoreChecks = number("server_store_checks", "Checks of a store with keepers, by light.", "store", "light")
	gaugeStoreLag    = number("server_store_lag_seconds", "The age of the oldest write that a standby lacks; only while it is up.", "store", "member")
	gaugeStoreCare   = number("server_store_maintenance_timestamp_seconds", "When the maintenance of a member began, unix time.", "store", "member", "state")
	gaugeStorePause  = number("server_store_without_writes_seconds", "How long a store took no writes in its last switchover, by its own log.", "store")
	gaugeStoreLost   = number("server_store_lost_transactions", "Transactions that only the old primary had in a store's last switchover.", "store")
)

// Describe implements prometheus.Collector.
func (n *Server) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		gaugeHasLeader, gaugeLeaderless, gaugeEnrolled, gaugeDiskFull, gaugeVotersAll, gaugeVotersHere, gaugeBehind, gaugeFeedsAll,
		gaugeFeedsStale, gaugeFeedsAge, gaugeClusters, gaugeUndeclared, gaugeFailures, gaugeRefused, gaugeReachable, gaugeDrained,
		gaugeShifts, gaugeObjects, gaugeStalled, gaugeHeldBack, gaugeDiffer, gaugeReconciles, gaugeBackup, gaugeExpiry,
		gaugeOutages, gaugeStoreChecks, gaugeStoreLag, gaugeStoreCare, gaugeStorePause, gaugeStoreLost, gaugePlans, gaugeRecoveries,
		gaugeGlass, gaugeFreezes, gaugeUnarmed, gaugeAvailable, gaugeDelay, gaugeShortPermits,
	} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (n *Server) Collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	s := n.Status()
	gauge(gaugeHasLeader, bit(s.Raft.Leader != ""))
	gauge(gaugeLeaderless, n.Leaderless().Seconds())
	gauge(gaugeEnrolled, bit(s.Waits == ""))
	gauge(gaugeDiskFull, bit(s.Raft.DiskFull))
	gauge(gaugeVotersAll, float64(len(s.Raft.Voters)))
	if s.Raft.State == "leader" && len(s.Members) > 0 {
		here, available := 0, 0
		for _, m := range s.Members {
			gauge(gaugeBehind, float64(m.Behind), m.Name)
			gauge(gaugeDelay, m.Delay.Seconds(), m.Name)
			if m.Role != "voter" || !overview.Available(m) {
				continue
			}

			here++
			if !overview.Late(m) {
				available++
			}
		}
		gauge(gaugeVotersHere, float64(here))
		gauge(gaugeAvailable, float64(available))
	}
	for _, p := range s.Timing.ShortPermits {
		gauge(gaugeShortPermits, 1, p.Unitization)
	}
	if s.Raft.State == "leader" && s.Outages != nil {
		seen := map[[3]string]bool{}
		for _, o := range s.Outages.List {
			if labels := [3]string{o.Kind, o.Name, o.Reason}; !seen[labels] && len(seen) < maxOutageSeries {
				seen[labels] = true
				gauge(gaugeOutages, 1, labels[:]...)
			}
		}
	}
	if s.Raft.Leader != "" { // a server that is cut off would keep an alert firing
		for _, p := range s.Plans {
			gauge(gaugePlans, 1, p.Name, string(p.Ready))
		}
		for _, r := range s.Recoveries {
			gauge(gaugeRecoveries, 1, r.Name, string(r.Mode), string(r.Phase))
		}
	}
	for _, g := range s.Changes.BreakGlass {
		gauge(gaugeGlass, 1, g.User)
	}
	for _, plan := range s.Changes.Unarmed {
		gauge(gaugeUnarmed, 1, plan)
	}
	for _, f := range s.Changes.Freezes {
		gauge(gaugeFreezes, 1, f.Name)
	}
	stale, oldest := 0, 0.0
	for _, f := range s.Feeds {
		if f.Stale {
			stale++
		}
		if f.AgeSeconds != nil {
			oldest = max(oldest, *f.AgeSeconds)
		}
	}
	gauge(gaugeFeedsAll, float64(len(s.Feeds)))
	gauge(gaugeFeedsStale, float64(stale))
	gauge(gaugeFeedsAge, oldest)
	by := map[string]int{"live": 0, "silent": 0, "expired": 0}
	for _, c := range s.Clusters {
		by[livenessOf(c)]++
		if len(c.Failures) > 0 {
			gauge(gaugeFailures, float64(len(c.Failures)), c.Name)
		}
		if c.Refused.Services+c.Refused.Endpoints > 0 {
			gauge(gaugeRefused, float64(c.Refused.Services), c.Name, "services")
			gauge(gaugeRefused, float64(c.Refused.Endpoints), c.Name, "endpoints")
		}
	}
	for liveness, count := range by {
		gauge(gaugeClusters, float64(count), liveness)
	}
	gauge(gaugeUndeclared, float64(len(s.Undeclared)))
	gauge(gaugeDrained, float64(len(s.Drains)))
	unreachable := map[string]int{v1alpha1.ReasonNoHealthyEndpoint: 0, v1alpha1.ReasonNotExported: 0}
	for _, u := range s.Unreachable {
		unreachable[u.Reason]++
	}
	for reason, count := range unreachable {
		gauge(gaugeReachable, float64(count), reason)
	}
	for _, shift := range s.Shifts {
		gauge(gaugeShifts, 1, shift.Name, string(shift.Phase))
	}
	for name, reason := range n.Stalled() {
		gauge(gaugeStalled, 1, name, reason)
	}
	for labels, count := range n.Phases() {
		gauge(gaugeObjects, float64(count), labels[:]...)
	}
	for _, store := range s.Stores {
		gauge(gaugeStoreChecks, float64(len(store.Red)), store.Name, "red")
		gauge(gaugeStoreChecks, float64(store.Yellow), store.Name, "yellow")
		gauge(gaugeStoreChecks, float64(store.Green), store.Name, "green")
		for member, lag := range store.Lags {
			gauge(gaugeStoreLag, lag.Seconds(), store.Name, member)
		}
		for member, m := range store.Maintenance {
			if !m.Since.IsZero() {
				gauge(gaugeStoreCare, float64(m.Since.Unix()), store.Name, member, m.State)
			}
		}
		if store.WithoutWrites != nil {
			gauge(gaugeStorePause, store.WithoutWrites.Seconds(), store.Name)
		}
		if store.Lost != nil {
			gauge(gaugeStoreLost, float64(*store.Lost), store.Name)
		}
	}
	gauge(gaugeHeldBack, bit(s.Held != nil))
	gauge(gaugeDiffer, bit(s.Differ != ""))
	gauge(gaugeReconciles, float64(len(s.Reconciling)))
	gauge(gaugeBackup, float64(n.BackedUp.Load()))
	for field, at := range n.Expires {
		gauge(gaugeExpiry, float64(at().Unix()), field)
	}
}

// livenessOf returns the state of a cluster in one word, as this server hears it.
func livenessOf(c overview.ClusterStatus) string {
	switch {
	case c.Expired:
		return "expired"
	case c.Heard && c.Age <= observer.SilentAfter:
		return "live"
	}
	return "silent"
}

func bit(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

var (
	gaugeIssuerKeys = number("server_issuer_keys", "Keys with which the server verifies an issuer's tokens.", "issuer")
	gaugeIssuerAge  = number("server_issuer_keys_age_seconds", "Time since the server last fetched and saved an issuer's keys.", "issuer")
)

// Issuers collects the state of the keys that verify tokens.
type Issuers []apiserver.TrustedIssuer

// Describe implements prometheus.Collector.
func (Issuers) Describe(out chan<- *prometheus.Desc) {
	out <- gaugeIssuerKeys
	out <- gaugeIssuerAge
}

// Collect implements prometheus.Collector.
func (m Issuers) Collect(out chan<- prometheus.Metric) {
	for _, issuer := range m {
		keys := issuer.Keys
		out <- prometheus.MustNewConstMetric(gaugeIssuerKeys, prometheus.GaugeValue, float64(keys.Len()), keys.Issuer())
		out <- prometheus.MustNewConstMetric(gaugeIssuerAge, prometheus.GaugeValue, keys.Age().Seconds(), keys.Issuer())
	}
}
