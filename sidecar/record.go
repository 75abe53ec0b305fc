package sidecar

import (
	"slices"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/xds-relay/serve"
)

// maxSent is the highest number of answers of one type that are kept until the client accepts or refuses them. Relays wait for the client
// after two.
const maxSent = 4

// record follows the requests and answers of one stream, and finds out what the client has accepted. It does no I/O.
type record struct{ types map[string]*typeRecord }

// typeRecord is what a stream has requested and received of one type.
type typeRecord struct {
	names map[string]struct{}
	// all says that the stream requests every resource of the type, beside those in names. named says that it has requested a name before.
	all, named bool
	sent       []answer
	// held contains what an incremental stream has got for its wildcard, which may mean only the services that the client uses. It is nil for
	// other streams.
	held map[string]bool
}

// answer contains the resources of one answer.
type answer struct {
	typeURL, nonce string
	// changes contains the resources. Those without a value were removed.
	changes []feed.Change
	// whole says that the client has no other resources of the type after this answer.
	whole bool
}

func newRecord() *record { return &record{make(map[string]*typeRecord)} }

func (r *record) of(typeURL string) *typeRecord {
	t := r.types[typeURL]
	if t == nil {
		t = &typeRecord{names: make(map[string]struct{})}
		r.types[typeURL] = t
	}
	return t
}

// uses reports whether the stream requests a resource.
func (r *record) uses(typeURL, name string) bool {
	t := r.types[typeURL]
	if t == nil {
		return false
	}
	_, named := t.names[name]
	return named || t.all && (t.held == nil || t.held[name])
}

// hasWildcard reports whether a stream can request all resources of a type.
func hasWildcard(typeURL string) bool {
	return typeURL == serve.ListenerType || typeURL == serve.ClusterType || typeURL == serve.ScopeType
}

// request processes a request of a client that repeats all names each time. It returns the answer that the client accepts with it, if any.
func (r *record) request(q *discovery.DiscoveryRequest) *answer {
	t := r.of(q.GetTypeUrl())
	names := q.GetResourceNames()
	t.all = hasWildcard(q.GetTypeUrl()) && (slices.Contains(names, "*") || len(names) == 0 && !t.named)
	t.named = t.named || len(names) > 0
	clear(t.names)
	for _, name := range names {
		t.names[name] = struct{}{}
	}
	return t.answered(q.GetResponseNonce(), q.GetErrorDetail() != nil)
}

// requestDelta is request for a client that adds and removes single names.
func (r *record) requestDelta(q *discovery.DeltaDiscoveryRequest) *answer {
	t, first := r.types[q.GetTypeUrl()], false
	if t == nil {
		t, first = r.of(q.GetTypeUrl()), true
	}
	added, removed := q.GetResourceNamesSubscribe(), q.GetResourceNamesUnsubscribe()
	if hasWildcard(q.GetTypeUrl()) {
		t.all = (t.all || first && len(added) == 0 || slices.Contains(added, "*")) && !slices.Contains(removed, "*")
	}
	if t.all && t.held == nil {
		t.held = make(map[string]bool)
		for name := range q.GetInitialResourceVersions() {
			t.held[name] = true
		}
	}
	for _, name := range removed {
		delete(t.names, name)
	}
	for _, name := range added {
		t.names[name] = struct{}{}
	}
	return t.answered(q.GetResponseNonce(), q.GetErrorDetail() != nil)
}

// answered returns the answer with this nonce if the client accepts it. Earlier ones are forgotten, because a client answers in order.
func (t *typeRecord) answered(nonce string, refused bool) *answer {
	i := slices.IndexFunc(t.sent, func(a answer) bool { return a.nonce == nonce })
	if i < 0 {
		return nil
	}
	accepted := t.sent[i]
	t.sent = slices.Delete(t.sent, 0, i+1)
	if refused {
		return nil
	}
	for _, c := range accepted.changes {
		if c.Value == nil {
			delete(t.held, c.Key)
		} else if t.held != nil {
			t.held[c.Key] = true
		}
	}
	return &accepted
}

// answer processes an answer to a client that repeats all names each time.
func (r *record) answer(a *discovery.DiscoveryResponse) {
	t := r.of(a.GetTypeUrl())
	sent := answer{typeURL: a.GetTypeUrl(), nonce: a.GetNonce(), whole: t.all}
	for _, resource := range a.GetResources() {
		sent.add(nameOf(resource.GetValue()), resource)
	}
	t.keep(sent)
}

// answerDelta processes an answer that contains only changes.
func (r *record) answerDelta(a *discovery.DeltaDiscoveryResponse) {
	sent := answer{typeURL: a.GetTypeUrl(), nonce: a.GetNonce()}
	for _, resource := range a.GetResources() {
		sent.add(resource.GetName(), resource.GetResource())
	}
	for _, name := range a.GetRemovedResources() {
		sent.changes = append(sent.changes, feed.Change{Kind: a.GetTypeUrl(), Key: name})
	}
	r.of(a.GetTypeUrl()).keep(sent)
}

// add adds a resource if it has a name.
func (a *answer) add(name string, resource *anypb.Any) {
	value, err := proto.MarshalOptions{Deterministic: true}.Marshal(resource)
	if name != "" && err == nil {
		a.changes = append(a.changes, feed.Change{Kind: a.typeURL, Key: name, Value: value})
	}
}

func (t *typeRecord) keep(a answer) {
	if len(t.sent) == maxSent {
		t.sent = slices.Delete(t.sent, 0, 1)
	}
	t.sent = append(t.sent, a)
}

// nameOf returns the name in an encoded resource, or an empty string. In every type that relays serve, it is the first field.
func nameOf(resource []byte) string {
	for len(resource) > 0 {
		field, kind, n := protowire.ConsumeTag(resource)
		if n < 0 {
			return ""
		}
		if field == 1 && kind == protowire.BytesType {
			name, n := protowire.ConsumeString(resource[n:])
			if n < 0 {
				return ""
			}
			return name
		}
		length := protowire.ConsumeFieldValue(field, kind, resource[n:])
		if length < 0 {
			return ""
		}
		resource = resource[n+length:]
	}
	return ""
}
