package serve

import (
	"math/bits"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"

	"pentad.dev/pentad/federation/feed"
)

// Field numbers of envoy.service.discovery.v3.DiscoveryResponse.
const (
	fieldVersion      = 1
	fieldResources    = 2
	fieldTypeURL      = 4
	fieldNonce        = 5
	fieldControlPlane = 6
	fieldErrors       = 7
)

// resource is the content of one name at one time, ready to be sent. It is immutable and shared by all streams.
type resource struct {
	name string
	// at is the position of the commit with this content. It is zero if the name never was in the feed.
	at feed.Position
	// frame is the resource as a field of a DiscoveryResponse. It is empty if there is no content.
	frame mem.BufferSlice
	size  int
	// wrapped caches the result of deltaFrame.
	wrapped atomic.Pointer[mem.BufferSlice]
	// hash is the hash of the content. weight is its contribution to the version of a set that contains it.
	hash, weight uint64
	// since is the highest epoch of the ownership map in the content, or 0 if it has none.
	since uint64
	// missing says that the name does not exist. The content, if any, is a substitute.
	missing bool
	// clusters returns the names of the clusters in the content. It is nil if the type names none.
	clusters func() []string
	// targets is like clusters, for Demand.Clusters.
	targets func() []string
}

func newResource(name string, body []byte, hash uint64, at feed.Position) *resource {
	r := &resource{name: name, at: at, hash: hash, weight: weigh(name, hash, false)}
	head := protowire.AppendTag(make([]byte, 0, 6), fieldResources, protowire.BytesType)
	head = protowire.AppendVarint(head, uint64(len(body)))
	// SliceBuffer has no reference count. The bytes are immutable and garbage-collected, so any number of streams may still write
	// them when the resource is replaced.
	r.frame = mem.BufferSlice{mem.SliceBuffer(head), mem.SliceBuffer(body)}
	r.size = len(head) + len(body)
	return r
}

// errorSize is the size of a resource error in wire format, without the name, which it contains twice. It is slightly more than
// necessary.
const errorSize = 160

// newMissing returns the answer for a name that does not exist. It is a substitute if body is not nil, and otherwise an error. It is
// never both, because the C core of gRPC reports errors although it has content (rule 8).
func newMissing(name string, body []byte, at feed.Position) *resource {
	r := &resource{name: name, at: at}
	if body != nil {
		r = newResource(name, body, hashOf(body), at)
	} else {
		r.size = errorSize + 2*len(name)
	}
	r.missing = true
	r.weight = weigh(name, r.hash, true)
	return r
}

// weigh mixes the name and the hash of the content. The sum of the weights in a set is a hash of the set. It does not depend on the
// order, and each change needs only one subtraction and one addition.
func weigh(name string, hash uint64, missing bool) uint64 {
	x := xxhash.Sum64String(name) + bits.RotateLeft64(hash*0x9e3779b97f4a7c15, 31)
	if missing {
		x ^= 0xa0761d6478bd642f
	}
	// This is the finalizer of MurmurHash3: every input bit changes half of the output bits.
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}

// body returns the encoded google.protobuf.Any, or nil if there is no content.
func (r *resource) body() []byte {
	if len(r.frame) == 0 {
		return nil
	}
	return r.frame[1].ReadOnlyData()
}

func hashOf(body []byte) uint64 { return xxhash.Sum64(body) }
