// Package application has the records by which servers, agents and relays talk about Applications. Their values are JSON.
package application

import (
	"encoding/json"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Kinds of records.
const (
	// KindAssignment is an Order in the intent feed. Its key is CLUSTER/APPLICATION, or CLUSTER/APPLICATION/UID if it comes from a Removal.
	KindAssignment = "Assignment"
	// KindWeights is Weights in the intent feed. Its key is the application's name.
	KindWeights = "CanaryWeights"
	// KindReport is a Report in the feed of a cluster's reports. Its key is that of its Order, without the cluster.
	KindReport = "ApplicationReport"
)

// Labels and annotations of objects in member clusters.
const (
	// NameLabel has the application's name. It is on every applied object, and on the pods that have TrackLabel.
	NameLabel = "pentad.dev/application"
	// TrackLabel is Stable or Canary. It is in the selector and the pod template of each Deployment that Pentad has created.
	TrackLabel = "pentad.dev/track"
	// Stable and Canary are the tracks.
	Stable, Canary = "stable", "canary"
	// HandsOff is the annotation that makes an agent leave an object alone.
	HandsOff = "pentad.dev/hands-off"
)

// Order is an Assignment with all else that an agent needs, except the content of releases.
type Order struct {
	// Application is the application's name.
	Application string `json:"application"`
	// UID is its uid. An order to run takes over the objects of an earlier Application of that name. An order to remove is only for this uid.
	UID string `json:"uid"`
	// Incarnation is the incarnation of the estate in which the order was last trusted. In another one, agents keep their previous order.
	Incarnation string `json:"incarnation,omitempty"`
	v1alpha1.Assignment
	// Adopt is spec.adopt.
	Adopt v1alpha1.Adoption `json:"adopt,omitzero"`
	// Deletion is spec.deletion.
	Deletion v1alpha1.Deletion `json:"deletion,omitzero"`
	// Queries has the queries to run, by their index in spec.rollout.checks.
	Queries map[int]string `json:"queries,omitempty"`
}

// Hash identifies what the order asks of the cluster's objects. Weights, queries and the incarnation don't count.
// Nor does Provisional, so the reports that made a release good stay valid.
func (o Order) Hash() string {
	o.Weight, o.Query, o.Queries, o.Incarnation = 0, false, nil, ""
	o.Provisional = false
	text, _ := json.Marshal(o) // it has only strings and numbers
	return strconv.FormatUint(xxhash.Sum64(text), 16)
}

// Weights has an entry for each cluster that has a canary: the percentage of the cluster's calls that it gets. A canary without an entry gets none.
type Weights map[string]int32

// Report is what an agent knows about an application. It changes only when that does.
type Report struct {
	// UID is the uid of the Application.
	UID string `json:"uid"`
	// Order is the Hash of the order that the rest answers. It is empty if the cluster has objects of the application, but no order.
	Order string `json:"order,omitempty"`
	// Unknown says why the rest may be out of date, as when the cluster's API server doesn't answer.
	Unknown string `json:"unknown,omitempty"`
	// Run is about Assignment.Run.
	Run *Outcome `json:"run,omitempty"`
	// Canary is about Assignment.Canary. Without that, it is set until the canary's objects are gone.
	Canary *Outcome `json:"canary,omitempty"`
	// Next is about Assignment.Next. It is Ready if the dry run has passed.
	Next *Outcome `json:"next,omitempty"`
	// Pull is about Assignment.Pull. It is Ready if the images have been pulled.
	Pull *Outcome `json:"pull,omitempty"`
	// Removed says that an order to remove has been carried out, or that there was nothing to remove.
	Removed bool `json:"removed,omitempty"`
	// Services has the names in the catalog of the application's Services.
	Services []string `json:"services,omitempty"`
	// Holds has the units whose single workloads may run in the cluster: it is chosen for them, or hasn't stopped them yet.
	Holds []string `json:"holds,omitempty"`
	// Round changes each time the agent has run the queries.
	Round uint64 `json:"round,omitzero"`
	// Results has an entry for each query.
	Results []Result `json:"results,omitempty"`
}

// Health sums up an Outcome.
type Health string

// The values of Health.
const (
	// Progressing may still become Ready.
	Progressing Health = "Progressing"
	// Ready means that all objects are applied, and Current by kstatus.
	Ready Health = "Ready"
	// Refused means that the cluster doesn't accept an object. The agent keeps trying.
	Refused Health = "Refused"
	// Failed means that an applied object is Failed by kstatus.
	Failed Health = "Failed"
)

// Outcome says how far a cluster is with a release.
type Outcome struct {
	v1alpha1.ReleaseRef
	// Health sums up all objects.
	Health Health `json:"health"`
	// Workloads has the workloads that have replicas.
	Workloads []Workload `json:"workloads,omitempty"`
	// Problems has the first MaxProblems objects that aren't ready, followed by those that pruning has left.
	Problems []Problem `json:"problems,omitempty"`
	// Findings has the worst MaxFindings. Only Report.Run has any. They don't count for Health.
	Findings []Finding `json:"findings,omitempty"`
}

// MaxProblems limits Outcome.Problems, and MaxText the bytes of each text in a Report.
const MaxProblems, MaxText = 20, 1024

// Workload has the numbers of a workload's pods.
type Workload struct {
	// Name has the form of Scale.Workload. A canary has the name of its original.
	Name string `json:"name"`
	// Wanted is the object's number of replicas, which an autoscaler may have set.
	Wanted int32 `json:"wanted"`
	// Ready counts the ready pods.
	Ready int32 `json:"ready"`
	// Unschedulable counts the pods that have found no node for a minute.
	Unschedulable int32 `json:"unschedulable,omitempty"`
	// Untracked marks a Deployment without TrackLabel, which can't have a canary.
	Untracked bool `json:"untracked,omitempty"`
	// Max is the maximum of the workload's autoscaler, which needn't be part of the application. It is 0 without one.
	Max int32 `json:"max,omitempty"`
	// Unreserved says why that autoscaler may remove replicas that Scale.Reserved asks for. A lower Max is no such reason.
	Unreserved string `json:"unreserved,omitempty"`
}

// Problem says why an object isn't ready.
type Problem struct {
	// Object has the form of Scale.Workload.
	Object string `json:"object"`
	// Message names the field and the remedy where they are known.
	Message string `json:"message"`
}

// Result has the value of a query, or an error.
type Result struct {
	// Query is the text that was run.
	Query string `json:"query"`
	// Value is finite.
	Value float64 `json:"value"`
	// Error says why there is no value.
	Error string `json:"error,omitempty"`
}
