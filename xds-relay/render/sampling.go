package render

import (
	"fmt"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/xds-relay/internal/sample"
)

// maxGRPCEndpoints limits a sample for gRPC, which connects to every endpoint of the priority that it uses. In grpc-go, each
// new connection rebuilds the picker from all of them (balancer/endpointsharding).
const maxGRPCEndpoints = 2500

// withSamples returns the view in which the endpoints of a service with this policy are rendered. The policy may be nil.
func (v View) withSamples(policy *v1alpha1.ServicePolicySpec) View {
	v.perCaller, v.hashed = 0, false
	if policy != nil {
		v.perCaller, v.hashed = uint32(policy.EndpointsPerCaller), policy.HashHeader != ""
	}
	return v
}

// encodeEndpoints encodes an assignment. It marks it for samples if the policy asks for them, or if it is too large for one data plane.
// It changes the assignment.
func (v View) encodeEndpoints(all *endpointv3.ClusterLoadAssignment) (Resource, error) {
	limits := sample.Limits{Bytes: maxBytes}
	switch v.Class { // gateways ignore the policy, because their loads are high and unequal
	case ClassGRPC:
		limits.Wanted, limits.Endpoints = v.perCaller, max(v.perCaller, maxGRPCEndpoints)
	case ClassEnvoy:
		limits.Wanted = v.perCaller
	}
	// A hash needs the same endpoints at all callers. MOSN's one locality mixes weights, so its samples would differ in capacity.
	if !v.Samples || v.hashed || v.Class == ClassMOSN || limits.Wanted == 0 && proto.Size(all) <= maxBytes {
		return v.encodeForAll(all)
	}
	for _, l := range all.GetEndpoints() {
		v.shuffle(l.GetLbEndpoints())
	}
	resource, err := encode(TypeEndpoint, all.GetClusterName(), all)
	if err != nil {
		return resource, err
	}
	resource.Body = sample.Mark(resource.Body, limits)
	marked := sample.Read(resource.Body)
	if marked == nil || len(resource.Body) > sample.MaxWhole-2*len(twinInfix) { // its twin must fit too
		return v.encodeForAll(all)
	}
	if v.perCaller == 0 && marked.Covering() > 1 {
		resource.reduced = fmt.Sprintf("each data plane gets only a sample of the endpoints of %s, because all would take more than 1 MiB: "+
			"check that its callers have enough replicas for an even load, and set endpointsPerCaller in its policy", all.GetClusterName())
	}
	return resource, nil
}
