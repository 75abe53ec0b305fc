package render

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/cespare/xxhash/v2"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/proto"
)

// encodeForAll encodes an assignment. If that is too large, it keeps a sample of each locality, and says so in the result. The weights
// of localities stay. It changes the assignment.
func (v View) encodeForAll(all *endpointv3.ClusterLoadAssignment) (Resource, error) {
	resource, err := encode(TypeEndpoint, all.GetClusterName(), all)
	if err != nil || len(resource.Body) <= maxBytes {
		return resource, err
	}
	// Each locality keeps one endpoint. The others share the remaining room, by whether they are in the first priority.
	room, sizes := maxBytes-len(resource.Body), make([]int, len(all.GetEndpoints()))
	var needed [2]int
	for i, l := range all.GetEndpoints() {
		v.shuffle(l.GetLbEndpoints())
		sizes[i] = sizeInLocality(l.GetLbEndpoints()[1:])
		needed[min(l.GetPriority(), 1)] += sizes[i]
		room += sizes[i]
	}
	if room < 0 {
		return resource, nil // the localities alone are too large, which the Renderer reports
	}
	// The first priority takes the calls, so it may have nine tenths.
	first := min(needed[0], room-min(needed[1], room/10))
	granted := [2]int{first, room - first}
	for i, l := range all.GetEndpoints() {
		rank := min(l.GetPriority(), 1)
		left := int64(sizes[i]) * int64(granted[rank]) / int64(max(1, needed[rank]))
		for n := 1; n < len(l.GetLbEndpoints()); n++ {
			if left -= int64(sizeInLocality(l.LbEndpoints[n : n+1])); left < 0 {
				l.LbEndpoints = l.LbEndpoints[:n]
			}
		}
	}
	resource, err = encode(TypeEndpoint, all.GetClusterName(), all)
	// The text has no exact count, which would change the condition and the log with each endpoint.
	resource.reduced = fmt.Sprintf("data planes get only a sample of the endpoints of %s, because all would take more than 1 MiB: "+
		"divide the service, or name fewer centers in the failover of its policy", all.GetClusterName())
	return resource, err
}

func sizeInLocality(endpoints []*endpointv3.LbEndpoint) int {
	return proto.Size(&endpointv3.LocalityLbEndpoints{LbEndpoints: endpoints})
}

// shuffle sorts endpoints by a hash of their address and of the view's place. So a change of one endpoint hardly changes a sample, and
// callers in other places use other endpoints.
func (v View) shuffle(endpoints []*endpointv3.LbEndpoint) {
	type hashed struct {
		hash     uint64
		endpoint *endpointv3.LbEndpoint
	}
	all, place := make([]hashed, len(endpoints)), fmt.Appendf(make([]byte, 0, 256), "%s %s ", v.Center, v.Cluster)
	for i, e := range endpoints {
		at := e.GetEndpoint().GetAddress().GetSocketAddress()
		text := append(append(place, at.GetAddress()...), ' ')
		all[i] = hashed{xxhash.Sum64(strconv.AppendUint(text, uint64(at.GetPortValue()), 10)), e}
	}
	slices.SortFunc(all, func(a, b hashed) int { return cmp.Compare(a.hash, b.hash) })
	for i := range all {
		endpoints[i] = all[i].endpoint
	}
}
