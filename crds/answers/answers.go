// Package answers has the JSON responses of the API's endpoints under /v1 and /pentad, such as where services are and which servers
// vote. The servers and the client share these types. What operators declare is in package v1alpha1.
package answers

import (
	"time"
)

// About says who gave an answer, and from what.
type About struct {
	// Server is the federation server that answered. Another one may hear other clusters.
	Server string `json:"server"`
	// Revision is the revision of the declared objects that the answer reflects.
	Revision uint64 `json:"revision,string"`
	// Unknown are declared clusters from which the server has never got anything: what they export is missing in the answer.
	Unknown []string `json:"unknown,omitempty"`
	// Leaderless is true if the server knows no leader, so the declared objects and the owners in the answer may be old.
	Leaderless bool `json:"leaderless,omitempty"`
}

// Services is the answer of /v1/services: one page of services, sorted by name. With order=problems, they are first sorted by Severity.
type Services struct {
	About
	// Relays has the problems of relays that concern no single service, and names the clusters in which no relay reports. Only the first
	// page of a list of problems has it.
	Relays   []Problem `json:"relays,omitempty"`
	Services []Summary `json:"services"`
	// Counts covers all pages. Only a list with order=problems has it.
	Counts *ServiceCounts `json:"counts,omitempty"`
	// Continue asks for the next page, as the parameter of the same name. Empty: this is the last one.
	Continue string `json:"continue,omitempty"`
}

// Summary is a service in a line.
type Summary struct {
	Name string `json:"name"`
	// Clusters export the service.
	Clusters []string `json:"clusters,omitempty"`
	// Ready is how many of all endpoints are in state Ready.
	Ready int `json:"ready"`
	Total int `json:"total"`
	// Policy is the ServicePolicy that names the service, and Unitization the Unitization that binds it to units.
	Policy      string    `json:"policy,omitempty"`
	Unitization string    `json:"unitization,omitempty"`
	Problems    []Problem `json:"problems,omitempty"`
	// Vacant is true if Outages.Vacant names the service. Its lack of endpoints is then no outage.
	Vacant bool `json:"vacant,omitempty"`
}

// Severity returns 2 if calls fail or may fail, 1 if the service has only other problems, and 0 if it has none.
func (s Summary) Severity() int {
	for _, p := range s.Problems {
		switch p.Reason {
		case NoHealthyEndpoint:
			if !s.Vacant {
				return 2
			}
		case NotExported, NotServed, CallsRefused, OutageCalls, OutageMoving, OutageSilent, OutageNoRelay, OutageNoGuard,
			OutagePrimary, OutageStandbys, OutageTwoWriters:
			return 2
		}
	}
	return min(len(s.Problems), 1)
}

// ServiceCounts counts the services that a query selects.
type ServiceCounts struct {
	Total int `json:"total"`
	// Troubled services have a problem. They include the Failing ones, which have the highest Severity.
	Troubled int `json:"troubled"`
	Failing  int `json:"failing"`
}

// Problem is something that an operator should look at.
type Problem struct {
	// Reason is for programs: one of the constants below, or the reason of an Outage.
	Reason string `json:"reason"`
	// Message says what is wrong, and where it helps what to do.
	Message string `json:"message"`
}

// Reasons of problems, the worst first.
const (
	// NotExported: a policy or a Unitization names the service, and no cluster exports it.
	NotExported = "NotExported"
	// NotServed: a relay can't render the service, so its data planes have an outdated configuration or none, or refuse all calls.
	NotServed = "NotServed"
	// CallsRefused: the service is bound to units, and it isn't known which unit owns which shards.
	CallsRefused = "CallsRefused"
	// NoHealthyEndpoint: callers find no endpoint that is ready.
	NoHealthyEndpoint = "NoHealthyEndpoint"
	// PartlyServed: calls work, but a relay leaves out some endpoints, lanes, a shift or parts of the policy.
	PartlyServed = "PartlyServed"
	// DataPlaneRejects: some data planes have rejected the configuration of the service.
	DataPlaneRejects = "DataPlaneRejects"
	// Unguarded: a port of a service with units is neither HTTP nor gRPC, and no store of a unit holds a permit in place of a guard.
	Unguarded = "Unguarded"
	// EmptySubset: no ready instance has the labels by which a policy splits calls.
	EmptySubset = "EmptySubset"
	// ClusterExpired, ClusterSilent: nothing is heard from a cluster that exports the service.
	ClusterExpired = "ClusterExpired"
	ClusterSilent  = "ClusterSilent"
	// ClusterUndeclared: a cluster exports the service, but there is no Cluster object, so its endpoints are not used.
	ClusterUndeclared = "ClusterUndeclared"
	// NotAllowed: a cluster publishes what spec.allow of its Cluster object lacks, so it is not used.
	NotAllowed = "NotAllowed"
	// AmbiguousAddress: pods of another cluster may have the addresses of some endpoints, so callers elsewhere don't use them.
	AmbiguousAddress = "AmbiguousAddress"
	// SourceFailed: an agent can't read a registry, so endpoints may be out of date.
	SourceFailed = "SourceFailed"
	// RecordRefused: what a cluster says of the service can't be read, so its last readable state is used.
	RecordRefused = "RecordRefused"
	// PortConflict: clusters declare the service's ports differently.
	PortConflict = "PortConflict"
	// Unhealthy: some endpoints are not ready.
	Unhealthy = "Unhealthy"
)

// Service is the answer of /v1/services/NAME.
type Service struct {
	About
	Summary
	// Ports are what callers can name, as in orders.shop:9000.
	Ports []Port `json:"ports,omitempty"`
	// Aliases are further names that registries have for the service.
	Aliases []string `json:"aliases,omitempty"`
	// Exports are the clusters that export the service, by name.
	Exports []Export `json:"exports,omitempty"`
	// Failover is the order in which callers prefer endpoints: Center>Region>Any, unless the policy gives another one.
	Failover string `json:"failover,omitempty"`
	// Timeout is the longest that a call may take, as the policy says.
	Timeout string `json:"timeout,omitempty"`
	// Steering is set while a TrafficShift steers the service.
	Steering *Steering `json:"steering,omitempty"`
	// Cutovers say how far the calls have moved away from each Registry that has a cutover.
	Cutovers []Cutover `json:"cutovers,omitempty"`
	// Routes say where callers are sent. There are none if the service is bound to units.
	Routes []Route `json:"routes,omitempty"`
	// Owners say which units take writes, if the service is bound to units.
	Owners []Owner `json:"owners,omitempty"`
	// Load says how many calls the service gets. Older servers leave it out.
	Load *Load `json:"load,omitempty"`
	// Conflicts are the ports that clusters declare differently, one line for each cluster and port.
	Conflicts []string `json:"conflicts,omitempty"`
	// Endpoints are one page of the endpoints. Those that take no calls for a reason of their own come first; the others follow
	// by cluster and address.
	Endpoints []Endpoint `json:"endpoints,omitempty"`
	// Continue asks for the next page of endpoints, as the parameter of the same name. Empty: this is the last one.
	Continue string `json:"continue,omitempty"`
}

// Port is a port of a service.
type Port struct {
	Name   string `json:"name"`
	Number uint32 `json:"number"`
	// Protocol is TCP, HTTP, GRPC, UDP or SCTP.
	Protocol string `json:"protocol"`
}

// Export is a cluster that exports a service.
type Export struct {
	Cluster string `json:"cluster"`
	Center  string `json:"center,omitempty"`
	Region  string `json:"region,omitempty"`
	// Network is the name of the cluster's network, if it has one.
	Network string `json:"network,omitempty"`
	// Since is when the cluster began to export the service. The oldest export decides where clusters disagree.
	Since time.Time `json:"since,omitzero"`
	// Liveness is Live, Silent or Expired.
	Liveness string `json:"liveness"`
	// Drained: the cluster is in a drained center.
	Drained bool `json:"drained,omitempty"`
	// Ready is how many of all its endpoints are in state Ready.
	Ready int `json:"ready"`
	Total int `json:"total"`
	// Why says what is special about all endpoints of the cluster. Empty: nothing.
	Why string `json:"why,omitempty"`
}

// Livenesses of a cluster.
const (
	Live    = "Live"
	Silent  = "Silent"
	Expired = "Expired"
)

// Endpoint is one address that serves.
type Endpoint struct {
	Address string `json:"address"`
	// Ports are its numbers, by the name that the cluster gives to the port.
	Ports   map[string]uint16 `json:"ports,omitempty"`
	Cluster string            `json:"cluster"`
	Center  string            `json:"center,omitempty"`
	Zone    string            `json:"zone,omitempty"`
	Node    string            `json:"node,omitempty"`
	// Hostname is its own name within a headless service.
	Hostname string `json:"hostname,omitempty"`
	// Unit is the unit that it belongs to. Empty: all units with a cell in the cluster.
	Unit string `json:"unit,omitempty"`
	// Labels are what policies and lanes choose it by.
	Labels map[string]string `json:"labels,omitempty"`
	// Inside is the Registry whose cutover moves calls away from the endpoint.
	Inside string `json:"inside,omitempty"`
	// Weight compares endpoints of one cluster.
	Weight uint32 `json:"weight"`
	State  string `json:"state"`
	// Why is the reason for every State but Ready.
	Why string `json:"why,omitempty"`
}

// States of an endpoint.
const (
	// Ready endpoints take calls.
	Ready = "Ready"
	// Demoted endpoints are ready, but take calls only after all Ready ones: their cluster is silent, their registry
	// doesn't answer, or their center is drained.
	Demoted = "Demoted"
	// InLane endpoints are ready, but take only the calls for their lane.
	InLane = "InLane"
	// InCanary endpoints are ready, but take only the percentage of calls that a rollout gives them.
	InCanary = "Canary"
	// Draining endpoints finish the calls that they have, and get no new ones.
	Draining = "Draining"
	// NotReady endpoints take calls only if no endpoint is ready: their registry or a health check says so.
	NotReady = "NotReady"
	// Unused endpoints take no calls.
	Unused = "Unused"
)

// Route says where the callers in one center are sent.
type Route struct {
	// Center and Region are where the callers are.
	Center string `json:"center"`
	Region string `json:"region"`
	// Network is the name of the callers' network, if it has one.
	Network string `json:"network,omitempty"`
	// Ports are those that the route is for.
	Ports []string `json:"ports"`
	// Tiers are used in this order: all calls go to the first one that can be reached. Without any, calls fail.
	Tiers []Tier `json:"tiers,omitempty"`
	// OtherNetworks are the clusters that these callers don't reach, because they are in other networks.
	OtherNetworks []string `json:"otherNetworks,omitempty"`
	// Problem says what is wrong with the route. Empty: nothing.
	Problem string `json:"problem,omitempty"`
}

// Tier is what takes calls together.
type Tier struct {
	Targets []Target `json:"targets"`
}

// Target is a cluster that takes calls.
type Target struct {
	Cluster string `json:"cluster"`
	Center  string `json:"center"`
	// Percent is its part of the tier's calls.
	Percent float64 `json:"percent"`
	// Endpoints is how many of its endpoints take them.
	Endpoints int `json:"endpoints"`
	// ThroughGateways is true if the cluster is in another network. Only Envoy and gRPC clients use it then.
	ThroughGateways bool `json:"throughGateways,omitempty"`
}

// Owner is a unit that owns shards.
type Owner struct {
	Unit string `json:"unit"`
	// Shards is how many it owns in these cells.
	Shards int `json:"shards"`
	// Cells take the calls, each by name (<unit>.<center>). Without any, writes are refused.
	Cells []Cell `json:"cells,omitempty"`
	// Frozen shards take reads only: a switchover moves them.
	Frozen bool `json:"frozen,omitempty"`
}

// Cell is a unit's deployment in one center.
type Cell struct {
	Name string `json:"name"`
	// Ready is how many endpoints of the service are ready there.
	Ready int `json:"ready"`
}
