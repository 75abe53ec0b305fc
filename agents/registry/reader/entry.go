package reader

import (
	"cmp"
	"hash/fnv"
	"net/netip"
	"strings"
	"unique"

	"pentad.dev/pentad/federation/model/modelpb"
)

// entry is an instance as the registry has it now. Entries and endpoints take most of a reader's memory, so they are small.
type entry struct {
	// id is the hash of the instance's ID, which can be a long URL.
	id uint64
	// at is set only if the entry is usable.
	at     netip.AddrPort
	traits unique.Handle[traits]
	weight uint16
	state  state
	use    use
	// foreign says that the entry has an origin.
	foreign      bool
	stateUnknown bool
	// inherited says that the entry is from an earlier connection, or from the feed's last content.
	inherited bool
}

// use says what the reader does with an entry.
type use uint8

const (
	usable use = iota
	// elsewhere: the instance runs in another cluster. It only holds the name of its service.
	elsewhere
	// leftOut: the entry is bad. Its traits say why.
	leftOut
	// named: the instance has a host name, and the entry only its port. The core stores the entries that expand makes of it.
	named
)

// unused returns an entry that gets no endpoint.
func unused(id uint64, use use, why string) entry {
	return entry{id: id, use: use, traits: unique.Make(traits{fault: why})}
}

// compareEntries sorts by address. Of several entries with one address, the first one becomes the endpoint: a native one before a copy
// (rule 19), and then the one in the worst state (rule 7).
func compareEntries(a, b entry) int {
	if order := a.at.Compare(b.at); order != 0 {
		return order
	}
	return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.id, b.id))
}

func (e entry) rank() int {
	rank := [...]int{draining: 0, unhealthy: 1, ready: 2}[e.state]
	if e.foreign {
		rank += 3
	}
	return rank
}

// endpoint is an address that the feed has. It can outlive its entry.
type endpoint struct {
	at     netip.AddrPort
	traits unique.Handle[traits]
	slice  int32
	weight uint16
	// state is the registry's opinion. failed is the result of the health check.
	state  state
	failed bool
	// missing says that there is no entry any more. inherited says that the current connection has never shown one.
	missing, inherited bool
	// confirmed says that the registry was asked again, and doesn't have the endpoint.
	confirmed bool
}

// published returns the state in the feed.
func (e endpoint) published() state {
	if e.failed && e.state == ready {
		return unhealthy
	}
	return e.state
}

// state is a modelpb.EndpointState in one byte.
type state uint8

const (
	ready     = state(modelpb.EndpointState_ENDPOINT_STATE_READY)
	draining  = state(modelpb.EndpointState_ENDPOINT_STATE_DRAINING)
	unhealthy = state(modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY)
)

// traits are the parts of an instance that many instances have in common. They are stored once. Each list is joined into one string.
type traits struct {
	// labels has the form key=value, sorted by key.
	labels, aliases, origin string
	// dubbo is Instance.Dubbo.
	dubbo string
	// fault is the reason why an entry is left out, or the network or metadata that puts it elsewhere.
	fault string
}

// sliceTraits are the traits that all endpoints of a slice share.
type sliceTraits struct{ origin, dubbo string }

func (t traits) ofSlice() sliceTraits { return sliceTraits{t.origin, t.dubbo} }

// details returns the labels as a message, or nil if there are none.
func (t traits) details() *modelpb.EndpointDetails {
	if t.labels == "" {
		return nil
	}
	labels := map[string]string{}
	for _, label := range split(t.labels) {
		key, value, _ := strings.Cut(label, "=")
		labels[key] = value
	}
	return &modelpb.EndpointDetails{Labels: labels}
}

// separator is in no valid label, alias or origin.
const separator = "\n"

func join(list []string) string { return strings.Join(list, separator) }

func split(joined string) []string {
	if joined == "" {
		return nil
	}
	return strings.Split(joined, separator)
}

func hash(id string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(id))
	return h.Sum64()
}
