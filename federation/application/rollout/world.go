// Package rollout decides what each cluster runs of an Application. It is a pure state machine: the state is the Application's status, and
// time and reports are its input. See DESIGN.md.
package rollout

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

const (
	// DefaultDeadline is the default of spec.rollout.deadline.
	DefaultDeadline = 10 * time.Minute
	// Drain is how long a canary stays after all relays have stopped giving it calls.
	Drain = 10 * time.Second
	// patience is how long a rollout waits for a cluster that isn't silent, but whose state is unknown. Then it skips the cluster.
	patience = 30 * time.Second
	// provisionalLevel is the level from which Assignment.Provisional exists.
	provisionalLevel = 6
)

// World is what the leader knows at one moment.
type World struct {
	Now time.Time
	// Incarnation and Revision are those of the replicated state.
	Incarnation string
	Revision    uint64
	// Level is the level of the estate.
	Level uint32
	// Digest is the digest of the spec's content. It is empty if the spec has no resources.
	Digest string
	// Clusters has the declared clusters that are placed or have an Assignment.
	Clusters map[string]Cluster
	// Switchover names a move that holds rollouts. Problem says why the spec can't be met.
	Switchover, Problem string
	// Warning names something in the spec that works, but probably not as the user expects.
	Warning string
	// Freeze describes the change freeze that keeps the next step from beginning, or is empty.
	Freeze      string
	Withdrawals v1alpha1.Withdrawals
	Releases    Releases
	// Select returns the clusters that a selector matches.
	Select func(v1alpha1.ClusterSelector) []string
	// InForce reports whether all relays have rendered the intent up to a revision.
	InForce func(revision uint64) bool
	// Judge runs the checks for a soak that began at since. Without enough data, they are neither good nor bad.
	Judge func(clusters []string, since time.Time) (good, bad bool, why string)
}

// Cluster is what the leader knows about one cluster.
type Cluster struct {
	// Placed says that the cluster should run the application. Target says that World.Switchover moves users to it.
	Placed, Standby, Target bool
	// Idle says that the cluster should get no calls.
	Idle bool
	// A cluster is neither Heard nor Silent just after the server's start, and before its agent's first connection.
	Heard, Silent bool
	// Report is the last report, however old, or nil.
	Report *application.Report
}

// Releases answers questions about the content of releases. Callers don't change the results.
type Releases interface {
	// Variant returns a release with the overrides and the share of a cluster.
	Variant(release v1alpha1.ReleaseRef, cluster string) v1alpha1.Variant
	// Outline describes a variant, without regard to its scales.
	Outline(v1alpha1.Variant) Outline
}

// Outline is what decisions need to know about the objects of a variant.
type Outline struct {
	// Sizes are the declared sizes of the workloads.
	Sizes  []v1alpha1.Scale
	Images []string
	// Canary says that one of the Deployments can run beside a copy.
	Canary bool
	// Pinned has the objects that keep data in their cluster.
	Pinned []string
	// DataHolders has the objects whose deletion may destroy data, also if they declare no volumes.
	DataHolders []string
	// Layout is set only for the variant without a site.
	Layout manifest.Layout
}

// Watch is what one leader has seen of one Application. A new leader starts with the zero Watch, so it repeats soaks and drains.
type Watch struct {
	// hashes has the hashes of the orders of hashed, by cluster.
	hashed *v1alpha1.Application
	hashes map[string]string
	// unknown says since when the state of each cluster has been unknown.
	unknown map[string]time.Time
	// weights describes the canaries, as they have been since revision. inForce is since when the relays have had them, or zero.
	weights  string
	revision uint64
	inForce  time.Time
	clock    clock
	// lapses has the clusters that were not ready a short time ago.
	lapses map[string]lapse
}

// member is a cluster, with the conclusions from its report.
type member struct {
	Cluster
	// has is its stored Assignment.
	has v1alpha1.Assignment
	// evidence is the report if it is current and answers has. Otherwise it is nil, and doubt says why.
	evidence *application.Report
	doubt    string
	// absent says that rollouts don't wait for the cluster.
	absent bool
}

// reachable reports whether the cluster's Assignment may change.
func (m *member) reachable() bool { return m.Heard && !m.absent }

// members returns the clusters, sorted by name.
func (w *Watch) members(app *v1alpha1.Application, world World) []*member {
	if w.hashed != app {
		w.hashed, w.hashes = app, map[string]string{}
		for _, a := range app.Status.Clusters {
			w.hashes[a.Cluster] = application.OrderOf(app, a).Hash()
		}
	}
	var all []*member
	unknown := map[string]time.Time{}
	for _, name := range slices.Sorted(maps.Keys(world.Clusters)) {
		m := &member{Cluster: world.Clusters[name], has: assignmentOf(&app.Status, name)}
		switch report := m.Report; {
		case !m.Heard:
			m.doubt = "the cluster is silent"
		case report == nil:
			m.doubt = "no report yet; if none comes, check that its agent has kubernetes.deploy: true"
		case report.Unknown != "":
			m.doubt = report.Unknown
		case report.UID != string(app.UID) || report.Order == "" || report.Order != w.hashes[name]:
			m.doubt = "the agent hasn't answered the latest order"
		default:
			m.evidence = report
		}
		if !m.Heard || m.Report != nil && m.Report.Unknown != "" {
			unknown[name] = cmp.Or(w.unknown[name], world.Now)
			m.absent = m.Silent || world.Now.Sub(unknown[name]) >= patience
		}
		all = append(all, m)
	}
	w.unknown = unknown
	return all
}

// followWeights notes when the relays have the stored weights. A cluster that returns counts as a change, because its relays may have been
// cut off with it.
func (w *Watch) followWeights(members []*member, world World) {
	var weights string
	for _, m := range members {
		if m.has.Canary != nil {
			weights += fmt.Sprintln(m.has.Cluster, m.has.Weight, m.Heard)
		}
	}
	if weights != w.weights {
		w.weights, w.revision, w.inForce = weights, world.Revision, time.Time{}
	}
	if weights == "" || !world.InForce(w.revision) {
		w.inForce = time.Time{}
	} else if w.inForce.IsZero() {
		w.inForce = world.Now
	}
}

// assignmentOf returns the Assignment of a cluster, or an empty one.
func assignmentOf(s *v1alpha1.ApplicationStatus, cluster string) v1alpha1.Assignment {
	i, ok := slices.BinarySearchFunc(s.Clusters, cluster, func(a v1alpha1.Assignment, name string) int { return cmp.Compare(a.Cluster, name) })
	if !ok {
		return v1alpha1.Assignment{Cluster: cluster}
	}
	return s.Clusters[i]
}

// releaseOf returns the release of a variant, or the zero value for nil.
func releaseOf(v *v1alpha1.Variant) v1alpha1.ReleaseRef {
	if v == nil {
		return v1alpha1.ReleaseRef{}
	}
	return v.ReleaseRef
}
