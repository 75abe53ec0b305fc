package serve

import (
	"strconv"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
)

// response is a DiscoveryResponse whose resources are already encoded. Only its head and tail, some hundred bytes, are written for
// each stream. All streams share the bytes of the resources.
type response struct {
	kind    kind
	version string
	nonce   string
	// controlPlane is the identifier of the relay. If it is empty, the field is left out.
	controlPlane string
	resources    []*resource
	// since is the time of the oldest change in the response. It is zero for answers.
	since time.Time
}

// buffers encodes the response in wire format, with the same bytes as a deterministic proto.Marshal of the message. The buffers
// have no reference count: they are immutable and garbage-collected.
func (r *response) buffers() mem.BufferSlice {
	if r.kind.incremental {
		return r.delta()
	}
	out := make(mem.BufferSlice, 1, 2*len(r.resources)+2)
	head, tail := r.edges()
	tail = r.appendControlPlane(tail, fieldControlPlane)
	for _, res := range r.resources {
		out = append(out, res.frame...)
		if res.missing && res.body() == nil {
			tail = appendBytes(tail, fieldErrors, resourceError(r.kind, res.name))
		}
	}
	out[0] = mem.SliceBuffer(head)
	return append(out, mem.SliceBuffer(tail))
}

// edges encodes the fields before and after the resources that both variants have, with room for the control plane.
func (r *response) edges() (head, tail []byte) {
	b := make([]byte, 0, 12+len(r.version)+len(r.kind.url)+len(r.nonce)+len(r.controlPlane))
	b = appendString(b, fieldVersion, r.version)
	return b, appendString(appendString(b[len(b):], fieldTypeURL, r.kind.url), fieldNonce, r.nonce)
}

func (r *response) appendControlPlane(b []byte, field protowire.Number) []byte {
	if r.controlPlane == "" {
		return b
	}
	return appendBytes(b, field, appendString(make([]byte, 0, 64), 1, r.controlPlane))
}

// resourceError encodes envoy.service.discovery.v3.ResourceError{resource_name{name}, error_detail{NOT_FOUND, message}} (gRFC A88).
func resourceError(k kind, name string) []byte {
	detail := protowire.AppendTag(nil, 1, protowire.VarintType)
	detail = protowire.AppendVarint(detail, uint64(codes.NotFound))
	detail = appendString(detail, 2, "no resource "+strconv.Quote(name)+" of type "+k.url)
	out := appendBytes(nil, 1, appendString(nil, 1, name))
	return appendBytes(out, 2, detail)
}

// appendString appends a string field. As proto3 requires, it leaves out an empty one.
func appendString(b []byte, field protowire.Number, s string) []byte {
	if s == "" {
		return b
	}
	return protowire.AppendString(protowire.AppendTag(b, field, protowire.BytesType), s)
}

func appendBytes(b []byte, field protowire.Number, v []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, field, protowire.BytesType), v)
}

// size returns the size of the resources in wire format.
func (r *response) size() int {
	n := 0
	for _, res := range r.resources {
		n += res.size
	}
	return n
}
