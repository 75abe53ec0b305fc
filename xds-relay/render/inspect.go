package render

import (
	"slices"
	"strconv"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"
)

// sinceKey and sinceField locate the highest since of a RouteConfiguration in its metadata.
const sinceKey, sinceField = "pentad.dev", "since"

func sinceMetadata(since uint64) *corev3.Metadata {
	return &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{sinceKey: {Fields: map[string]*structpb.Value{
		// A number would be a double, which can't hold 64 bits.
		sinceField: structpb.NewStringValue(strconv.FormatUint(since, 10)),
	}}}}
}

// Since returns the highest since of the ownership map in a resource's Body: the part of its version that has an order (rule 7). It
// returns 0 for resources without one: other types, services without units, and services to which all calls are refused.
func Since(typeURL string, body []byte) uint64 {
	// A body may have thousands of routes, and Since is called for each one that changes. So it decodes only the metadata.
	const metadataOfRoutes = 17
	var encoded []byte
	switch typeURL {
	case TypeRoute:
		encoded = lastField(lastField(body, valueOfAny), metadataOfRoutes)
	case TypeGenericRoute:
		encoded = genericMetadata(lastField(body, valueOfAny))
	default:
		return 0
	}
	metadata := &corev3.Metadata{}
	if proto.Unmarshal(encoded, metadata) != nil {
		return 0
	}
	text := metadata.GetFilterMetadata()[sinceKey].GetFields()[sinceField].GetStringValue()
	since, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0
	}
	return since
}

// Clusters returns the names of the clusters in a resource's Body. Only routes name clusters.
func Clusters(typeURL string, body []byte) []string {
	var names []string
	switch typeURL {
	case TypeRoute:
		names = httpClusters(lastField(body, valueOfAny))
	case TypeGenericRoute:
		names = genericClusters(lastField(body, valueOfAny))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// httpClusters returns the clusters that an encoded RouteConfiguration names.
func httpClusters(encoded []byte) []string {
	config := &routev3.RouteConfiguration{}
	if proto.Unmarshal(encoded, config) != nil {
		return nil
	}
	return clustersIn(config)
}

// clustersIn returns the clusters to which routes send calls. Copies of calls don't count, because nothing waits for them.
func clustersIn(config *routev3.RouteConfiguration) (names []string) {
	for _, host := range config.GetVirtualHosts() {
		for _, r := range routesIn(host) {
			if name := r.GetRoute().GetCluster(); name != "" {
				names = append(names, name)
			}
			for _, c := range r.GetRoute().GetWeightedClusters().GetClusters() {
				names = append(names, c.GetName())
			}
		}
	}
	return names
}

// valueOfAny is the number of the field value in google.protobuf.Any.
const valueOfAny = 2

// lastField returns the content of the last field with this number, if the field has a length. Otherwise it returns nil.
func lastField(message []byte, number protowire.Number) (content []byte) {
	for len(message) > 0 {
		field, kind, n := protowire.ConsumeTag(message)
		if n < 0 {
			return nil
		}
		message = message[n:]
		if n = protowire.ConsumeFieldValue(field, kind, message); n < 0 {
			return nil
		}
		if field == number && kind == protowire.BytesType {
			content, _ = protowire.ConsumeBytes(message)
		}
		message = message[n:]
	}
	return content
}
