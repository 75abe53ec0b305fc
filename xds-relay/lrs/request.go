package lrs

import (
	"fmt"
	"slices"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// Limits of one request. Clusters without calls don't count.
const (
	maxLocalities = 10_000
	maxBytes      = 1 << 20
	// maxNode limits the id of a node, in bytes.
	maxNode = 1024
)

// The numbers of fields in LoadStatsRequest, Node and ClusterStats.
const (
	fieldNode, fieldClusters      = 1, 2
	fieldNodeID, fieldUserAgent   = 1, 6
	fieldMetadata                 = 3
	fieldLocalities, fieldDropped = 2, 3
)

// request has the parts of a LoadStatsRequest that a relay needs. Envoy repeats its node of 60 KB in each request, and lists every
// cluster, also those without calls. Decoding all that would take most of the relay's time.
type request struct {
	node, agent string
	// metadata is the encoded metadata of the node.
	metadata []byte
	// clusters has only the clusters with calls.
	clusters []*endpointv3.ClusterStats
	// size is the length of the whole request, in bytes.
	size int
	// err says why the request is refused.
	err error
}

// UnmarshalWire decodes a LoadStatsRequest for serve.Codec. It puts an error into r.err, so that the client gets INVALID_ARGUMENT.
func (r *request) UnmarshalWire(wire []byte) {
	*r = request{size: len(wire)}
	localities, bytes := 0, 0
	r.err = fields(wire, func(number protowire.Number, value []byte) error {
		if value == nil { // protobuf ignores a field of the wrong type
			return nil
		}
		if number == fieldNode {
			return fields(value, r.readNode)
		}
		if number != fieldClusters {
			return nil
		}
		hasCalls := false
		err := fields(value, func(number protowire.Number, _ []byte) error {
			if hasCalls = hasCalls || number == fieldLocalities || number == fieldDropped; number == fieldLocalities {
				localities++
			}
			return nil
		})
		if err != nil || !hasCalls {
			return err
		}
		if bytes += len(value); bytes > maxBytes || localities > maxLocalities || len(r.clusters) >= maxLocalities {
			return fmt.Errorf("cluster_stats: the clusters with calls may have %d bytes and %d localities: call fewer services through one data plane",
				maxBytes, maxLocalities)
		}
		cluster := &endpointv3.ClusterStats{}
		r.clusters = append(r.clusters, cluster)
		return proto.Unmarshal(value, cluster)
	})
}

func (r *request) readNode(number protowire.Number, value []byte) error {
	switch {
	case value == nil:
	case number == fieldNodeID:
		if len(value) > maxNode {
			return fmt.Errorf("node.id has %d bytes, but may have at most %d: %.64q", len(value), maxNode, value)
		}
		r.node = string(value)
	case number == fieldMetadata:
		if len(value) > maxBytes {
			return fmt.Errorf("node.metadata has %d bytes, but may have at most %d", len(value), maxBytes)
		}
		r.metadata = slices.Clone(value)
	case number == fieldUserAgent:
		r.agent = string(value[:min(len(value), maxNode)])
	}
	return nil
}

// fields calls visit for each field of an encoded message. The value is nil unless the field has a length.
func fields(wire []byte, visit func(protowire.Number, []byte) error) error {
	for len(wire) > 0 {
		number, kind, n := protowire.ConsumeTag(wire)
		var value []byte
		if n >= 0 {
			if wire = wire[n:]; kind == protowire.BytesType {
				value, n = protowire.ConsumeBytes(wire)
			} else {
				n = protowire.ConsumeFieldValue(number, kind, wire)
			}
		}
		if n < 0 {
			return fmt.Errorf("the request is no LoadStatsRequest: %w", protowire.ParseError(n))
		}
		wire = wire[n:]
		if err := visit(number, value); err != nil {
			return err
		}
	}
	return nil
}
