package upstreams

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/xds-relay/serve"
)

// answer is a response of either protocol, with its resources checked.
type answer struct {
	typeURL, version, nonce string
	resources               []resource
	// absent lists the names that don't exist.
	absent []string
	// whole says that cached resources no longer exist if the answer lacks them.
	whole bool
}

// resource has a body, which is an encoded google.protobuf.Any, or the reason why it is refused. The name is empty if it can't be read.
type resource struct {
	name string
	body []byte
	err  error
}

func readSotW(r *discovery.DiscoveryResponse, prefix string) answer {
	a := answer{typeURL: r.GetTypeUrl(), version: r.GetVersionInfo(), nonce: r.GetNonce(), absent: notFound(r.GetResourceErrors())}
	a.whole = a.typeURL == serve.ListenerType || a.typeURL == serve.ClusterType
	for _, packed := range r.GetResources() {
		wrapper := &discovery.Resource{} // servers wrap the resources that have a TTL
		if packed.UnmarshalTo(wrapper) != nil {
			wrapper = &discovery.Resource{Resource: packed}
		}
		a.add(wrapper, prefix)
	}
	// Any error but NOT_FOUND leaves out a resource that may still exist.
	a.whole = a.whole && len(a.absent) == len(r.GetResourceErrors())
	return a
}

func readDelta(r *discovery.DeltaDiscoveryResponse, prefix string) answer {
	a := answer{
		typeURL: r.GetTypeUrl(), version: r.GetSystemVersionInfo(), nonce: r.GetNonce(),
		absent: append(notFound(r.GetResourceErrors()), r.GetRemovedResources()...),
	}
	for _, wrapper := range r.GetResources() {
		a.add(wrapper, prefix)
	}
	return a
}

func notFound(errs []*discovery.ResourceError) (names []string) {
	for _, e := range errs {
		if codes.Code(e.GetErrorDetail().GetCode()) == codes.NotFound {
			names = append(names, e.GetResourceName().GetName())
		}
	}
	return names
}

func (a *answer) add(wrapper *discovery.Resource, prefix string) {
	packed := wrapper.GetResource()
	if packed == nil { // a heartbeat, whose response has only the resources with a TTL
		a.whole = false
		return
	}
	name, err := decode(a.typeURL, packed)
	r := resource{name: cmp.Or(wrapper.GetName(), name)}
	switch {
	case err != nil:
		r.err = err
	case name != r.name: // data planes use the name in the content
		r.err = fmt.Errorf("its content has the name %.100q: both must be the same", name)
	case !strings.HasPrefix(name, prefix) || len(name) > maxText:
		r.err = fmt.Errorf("its name must begin with %q, and have at most %d bytes", prefix, maxText)
	case proto.Size(packed) > feed.MaxValue:
		r.err = fmt.Errorf("it has %d bytes, but may have at most %d", proto.Size(packed), feed.MaxValue)
	case bytes.Contains(packed.GetValue(), []byte("PRIVATE KEY-----")):
		r.err = errors.New("it contains a private key, and relays pass no secrets on: name a file of the data plane instead")
	default:
		r.body, r.err = proto.Marshal(&anypb.Any{TypeUrl: a.typeURL, Value: packed.GetValue()})
	}
	a.whole = a.whole && r.name != "" // it may be any of the cached ones
	a.resources = append(a.resources, r)
}

// ownMetadata is the key under which Pentad's routes carry their epoch.
const ownMetadata = "pentad.dev"

// decode returns the name that a data plane would read in a resource.
func decode(typeURL string, packed *anypb.Any) (string, error) {
	if packed.GetTypeUrl() != typeURL {
		return "", fmt.Errorf("it has the type %.100q, but must have that of its response", packed.GetTypeUrl())
	}
	message, err := packed.UnmarshalNew()
	if err != nil {
		return "", fmt.Errorf("it can't be decoded: %w", err)
	}
	switch m := message.(type) {
	case *listenerv3.Listener:
		return m.GetName(), nil
	case *clusterv3.Cluster:
		return m.GetName(), nil
	case *endpointv3.ClusterLoadAssignment:
		return m.GetClusterName(), nil
	case *routev3.RouteConfiguration:
		if _, ok := m.GetMetadata().GetFilterMetadata()[ownMetadata]; ok {
			err = fmt.Errorf("its metadata has the key %s, which only Pentad's routes may have", ownMetadata)
		}
		return m.GetName(), err
	}
	return "", errors.New("it must be a listener, route configuration, cluster or endpoint assignment")
}

// unpack decodes a body that was checked before.
func unpack[M proto.Message](body []byte, into M) M {
	packed := &anypb.Any{}
	if proto.Unmarshal(body, packed) == nil {
		_ = packed.UnmarshalTo(into)
	}
	return into
}

// assignmentOf returns the name of a cluster's endpoints.
func assignmentOf(cluster []byte) string {
	c := unpack(cluster, &clusterv3.Cluster{})
	return cmp.Or(c.GetEdsClusterConfig().GetServiceName(), c.GetName())
}

// collision returns an error if a listener of an upstream has the port of one of Pentad's. Envoy would keep the one that it gets first.
func collision(added, own []byte) error {
	theirs, ours := unpack(added, &listenerv3.Listener{}), unpack(own, &listenerv3.Listener{})
	port := ours.GetAddress().GetSocketAddress().GetPortValue()
	same := theirs.GetAddress().GetSocketAddress().GetPortValue() == port
	for _, more := range theirs.GetAdditionalAddresses() {
		same = same || more.GetAddress().GetSocketAddress().GetPortValue() == port
	}
	if !same {
		return nil
	}
	return fmt.Errorf("listener %q has the port of Pentad's listener %s: give one of them another port", theirs.GetName(), ours.GetName())
}
