package v1alpha1

import (
	"maps"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// LabelLane is the label that puts an instance into a lane. It then gets only the calls that name this lane in HeaderLane.
	LabelLane = "pentad.dev/lane"
	// HeaderLane names the lane of a call.
	HeaderLane = "x-pentad-lane"
	// LabelVersion is the label with the version of an instance. For an instance without it, LabelAppVersion counts.
	LabelVersion    = "version"
	LabelAppVersion = "app.kubernetes.io/version"
)

// Route treats some calls differently from the others.
type Route struct {
	// match selects the calls. Empty means all calls.
	// +optional
	Match RouteMatch `json:"match,omitzero"`
	// split replaces spec.split for these calls.
	// +optional
	// +listType=atomic
	Split []Subset `json:"split,omitempty"`
	// timeout replaces spec.timeouts.request for these calls. A duration of at most 1h, or 0s for no limit, as streams need.
	// +optional
	Timeout *metav1.Duration `json:"timeout,omitempty"`
	// retries replaces spec.retries for these calls.
	// +optional
	Retries *Retries `json:"retries,omitempty"`
	// mirror sends copies of these calls elsewhere. Their answers are dropped.
	// +optional
	Mirror *Mirror `json:"mirror,omitempty"`
	// fault delays or fails some of these calls, for a test.
	// +optional
	Fault *Fault `json:"fault,omitempty"`
	// importance replaces spec.importance for these calls. Only admins may set or change it.
	// +optional
	Importance int32 `json:"importance,omitempty"`
}

// RouteMatch selects the calls that meet all of its conditions.
type RouteMatch struct {
	// path is a condition on the path without its query. The path of a gRPC call is /PACKAGE.SERVICE/METHOD.
	// +optional
	Path *PathMatch `json:"path,omitempty"`
	// methods lists methods of HTTP, such as GET. gRPC calls use POST.
	// +optional
	// +listType=set
	Methods []string `json:"methods,omitempty"`
	// headers are conditions on headers of HTTP or metadata of gRPC. Names are in lower case.
	// +optional
	// +listType=atomic
	Headers []ValueMatch `json:"headers,omitempty"`
	// query are conditions on parameters of the query. gRPC calls have none.
	// +optional
	// +listType=atomic
	Query []ValueMatch `json:"query,omitempty"`
}

// PathMatch is a condition on a path. Exactly one field must be set.
type PathMatch struct {
	// exact is the whole path.
	// +optional
	Exact string `json:"exact,omitempty"`
	// prefix is a path with all below it: /orders includes /orders/7, but not /orders7.
	// +optional
	Prefix string `json:"prefix,omitempty"`
	// regex is a regular expression in the syntax of RE2 that matches the whole path.
	// +optional
	Regex string `json:"regex,omitempty"`
}

// ValueMatch is a condition on a header or a parameter. At most one of exact, prefix and regex may be set. Without them, any value matches.
type ValueMatch struct {
	// name is the name of the header or the parameter.
	Name string `json:"name"`
	// exact is the whole value.
	// +optional
	Exact string `json:"exact,omitempty"`
	// prefix is the start of the value.
	// +optional
	Prefix string `json:"prefix,omitempty"`
	// regex is a regular expression in the syntax of RE2 that matches the whole value.
	// +optional
	Regex string `json:"regex,omitempty"`
}

// Subset is the instances with a version or with labels, and their part of the calls.
type Subset struct {
	// version selects the instances with this value of the label version, or else of app.kubernetes.io/version.
	// +optional
	Version string `json:"version,omitempty"`
	// labels selects the instances that have all of these labels.
	// +optional
	Labels map[string]string `json:"labels,omitempty"`
	// weight is their part of the calls, relative to the other weights in the list: 0 to 1000. It may be left out in a list of one.
	// +optional
	Weight *int32 `json:"weight,omitempty"`
}

// Selector returns all labels that the instances need, with the version as LabelVersion.
func (s Subset) Selector() map[string]string {
	selector := map[string]string{}
	maps.Copy(selector, s.Labels)
	if s.Version != "" {
		selector[LabelVersion] = s.Version
	}
	return selector
}

// Share returns the weight, or its default.
func (s Subset) Share() int32 {
	if s.Weight == nil {
		return 1
	}
	return *s.Weight
}

// Mirror says where copies of calls go. Either lane or service must be set. Copies of writes are writes, so the receiver needs data of
// its own.
type Mirror struct {
	// lane sends the copies to the instances of this service in a lane.
	// +optional
	Lane string `json:"lane,omitempty"`
	// service sends the copies to the port with the same name of another service. Only admins may name a new one.
	// +optional
	Service string `json:"service,omitempty"`
	// percent is how many of the calls are copied: 1 to 100.
	Percent int32 `json:"percent"`
}

// Fault is a fault that callers inject into their calls. At least one of delay and status must be set.
type Fault struct {
	// percent is how many of the calls are delayed, and how many fail: 1 to 100.
	Percent int32 `json:"percent"`
	// delay is how long calls wait before they are sent. A duration of at most 1h.
	// +optional
	Delay *metav1.Duration `json:"delay,omitempty"`
	// status is the status of HTTP with which calls fail, without being sent: 400 to 599. For gRPC, 503 means UNAVAILABLE.
	// +optional
	Status int32 `json:"status,omitempty"`
}
