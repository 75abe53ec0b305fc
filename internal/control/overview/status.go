// Package overview has the status page of a server, and the conclusions that follow from the pages of several servers. pentad status,
// pentad doctor and the console all show these conclusions, so they can't disagree. The package does no I/O.
package overview

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/process"
)

// Status is the server's status page.
type Status struct {
	Name string `json:"name"`
	process.Place
	Version string           `json:"version"`
	Raft    consensus.Status `json:"raft"`
	// Timing is left out by servers below level 6.
	Timing Timing `json:"timing,omitzero"`
	// Outages says whose calls fail. Servers of level 4 leave it out.
	Outages *answers.Outages `json:"outages,omitempty"`
	// Waits explains why the server belongs to no cluster yet. Cluster is the id of its cluster.
	Waits   string `json:"waits,omitempty"`
	Cluster string `json:"cluster,omitempty"`
	// Level is the highest level of the commands in the log that this server has applied. Knows is the level of its version.
	Level uint32 `json:"level"`
	Knows uint32 `json:"knows"`
	// BelowLevel lists what keeps the estate below the level that this server knows, and how to change that.
	BelowLevel []string `json:"belowLevel,omitempty"`
	// Differ names the servers that hold different data at one revision, as the leader finds. Empty: none.
	Differ string `json:"differ,omitempty"`
	// Paused is who paused the controllers, and since when.
	Paused *v1alpha1.Pause `json:"paused,omitempty"`
	// Members are all servers as the leader sees them. It is empty at the other servers.
	Members []answers.Member `json:"members,omitempty"`
	// Reconciling lists what a restored estate waits for.
	Reconciling []string `json:"reconciling,omitempty"`
	// Held explains why expired clusters are not withdrawn, as found by this server if it leads, else as the Estate's
	// status says.
	Held *Held `json:"held,omitempty"`
	// Certificates lists problems with the certificates of agents and relays.
	Certificates []string `json:"certificates,omitempty"`
	// Revision is the revision of the intent that this server has applied.
	Revision uint64 `json:"revision,string"`
	// Feeds are the feeds that the server holds, the intent included.
	Feeds map[feed.ID]feed.Report `json:"feeds"`
	// Clusters are the declared clusters as this server hears them.
	Clusters []ClusterStatus `json:"clusters,omitempty"`
	// Undeclared lists clusters without a Cluster object whose agents are heard.
	Undeclared []string `json:"undeclared,omitempty"`
	// Serving says what relays can't give their data planes.
	Serving survey.Serving `json:"serving,omitzero"`
	// Unreachable lists policies that lead callers to no healthy endpoint.
	Unreachable []survey.Unreachable `json:"unreachable,omitempty"`
	// Misplaced lists the services whose endpoints are in several cells, or in none.
	Misplaced []survey.Misplaced `json:"misplaced,omitempty"`
	// Drains lists the drained centers, with what is left there.
	Drains []DrainStatus `json:"drains,omitempty"`
	// Shifts lists the traffic shifts that are approved and have not ended.
	Shifts []ShiftStatus `json:"shifts,omitempty"`
	// Applications lists those that are Stalled, or not Ready after their rollout.
	Applications []ApplicationProblem `json:"applications,omitempty"`
	// Plans lists the RecoveryPlans, and Recoveries the runs that have not ended.
	Plans      []PlanStatus     `json:"recoveryPlans,omitempty"`
	Recoveries []RecoveryStatus `json:"recoveries,omitempty"`
	// LoadTest is the active load test, if there is one.
	LoadTest *LoadTestStatus `json:"loadTest,omitempty"`
	// FailingEntries names the Entries whose condition Ready is False.
	FailingEntries []string `json:"failingEntries,omitempty"`
	// Changes has the active freezes, the broken glasses and the approvals that wait for a second person.
	Changes changecontrol.Summary `json:"changes,omitzero"`
	// Stores sums up the Stores that have keepers.
	Stores []StoreStatus `json:"stores,omitempty"`
	// Peers are the connections to the other servers.
	Peers []feed.PeerStatus `json:"peers"`
	// PeerCenters has the center of each other server, also while there is no leader. Servers of level 4 leave it out.
	PeerCenters map[string]string `json:"peerCenters,omitempty"`
}

// Held explains why clusters that were silent for longer than keepFor are not withdrawn.
type Held struct {
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

// ClusterStatus is a declared cluster as one server hears it.
type ClusterStatus struct {
	Name string `json:"name"`
	// Heard: the cluster was heard since the server started. Age is the time since then.
	Heard bool          `json:"heard"`
	Age   time.Duration `json:"age"`
	// Expired: the cluster's endpoints are withdrawn, as far as this server knows.
	Expired bool `json:"expired,omitempty"`
	// NotJoined explains why the agent of a Kubernetes cluster has no certificate yet.
	NotJoined string `json:"notJoined,omitempty"`
	// Failures are problems that the cluster's agent reported last: sources that it can't read, and drivers of stores that
	// fail. They include ports of services that other clusters declare differently, and permits refused for a wrong center.
	Failures []string `json:"failures,omitempty"`
	// Refused is what the cluster publishes although spec.allow lacks it.
	Refused catalog.Refused `json:"refused,omitzero"`
}

// DrainStatus is a drained center, with what is left there.
type DrainStatus struct {
	Center string `json:"center"`
	v1alpha1.Drain
	Left survey.Left `json:"left"`
}

// ShiftStatus is a traffic shift in a line.
type ShiftStatus struct {
	Name    string              `json:"name"`
	Phase   v1alpha1.ShiftPhase `json:"phase"`
	Message string              `json:"message"`
	// Drops says that data planes drop calls for it.
	Drops bool `json:"drops,omitempty"`
}

// ApplicationProblem names an Application that is Stalled, or not Ready after its rollout.
type ApplicationProblem struct {
	Name string `json:"name"`
	// Reason is the reason in its conditions.
	Reason string `json:"reason"`
}

// StoreStatus sums up a Store with keepers, as one server knows it.
type StoreStatus struct {
	Name string `json:"name"`
	// Red describes each red check. Yellow and Green count the other checks.
	Red    []string `json:"red,omitempty"`
	Yellow int      `json:"yellow"`
	Green  int      `json:"green"`
	// Lags has the lag of each standby that is up, by center.
	Lags map[string]time.Duration `json:"lags,omitempty"`
	// Maintenance has the members that are in maintenance or should be, by center.
	Maintenance map[string]answers.StoreMaintenance `json:"maintenance,omitempty"`
	// WithoutWrites and Lost are from the store's last switchover. They are nil until they are measured.
	WithoutWrites *time.Duration `json:"withoutWrites,omitempty"`
	Lost          *uint64        `json:"lost,omitempty"`
}

// PlanStatus is a RecoveryPlan with its condition Ready.
type PlanStatus struct {
	Name  string                 `json:"name"`
	Ready metav1.ConditionStatus `json:"ready"`
}

// RecoveryStatus is a Recovery that has not ended.
type RecoveryStatus struct {
	Name     string                  `json:"name"`
	Place    string                  `json:"place"`
	Mode     v1alpha1.SwitchoverMode `json:"mode"`
	Failback bool                    `json:"failback,omitempty"`
	Phase    v1alpha1.RecoveryPhase  `json:"phase"`
	Message  string                  `json:"message"`
}

// LoadTestStatus is an active LoadTest.
type LoadTestStatus struct {
	Name       string                 `json:"name"`
	Phase      v1alpha1.LoadTestPhase `json:"phase"`
	Chain      []string               `json:"chain"`
	ApprovedBy string                 `json:"approvedBy"`
}
