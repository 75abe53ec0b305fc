package registry

import (
	"slices"
	"strings"

	"pentad.dev/pentad/federation/model/modelpb"
)

// Instance is one entry of a service, as the registry has it. The reader checks its host, its port and its size.
type Instance struct {
	// ID is unique in the service, and stays the same while the instance is registered.
	ID   string
	Host string
	Port int
	// State is DRAINING also if the registry gives the instance the weight 0.
	State modelpb.EndpointState
	// StateUnknown says that the registry calls the instance healthy without knowing it. The instance then keeps its last state.
	StateUnknown bool
	// Weight is relative within the service. 0: the registry has no weights.
	Weight uint32
	// Metadata is without OriginKey.
	Metadata map[string]string
	// Aliases are other native names of the service, such as the interfaces of a Dubbo application.
	Aliases []string
	// Dubbo holds the settings with which Dubbo's consumers call the instance, as in EndpointSlice.dubbo. Other layouts ignore it.
	Dubbo string
	// Origin is empty unless Pentad has written the entry.
	Origin Origin
	// Err says why the entry can't be decoded. Only ID is set then. The reader leaves the entry out, and counts it.
	Err error
}

// UsualWeight is the weight of an Entry that gets as many calls as an ordinary instance of the registry.
const UsualWeight = 100

// Entry is an instance that Pentad writes into a registry. Its metadata are the labels of the endpoint.
type Entry struct {
	// Service is the native name.
	Service string
	Instance
}

// OriginKey is the key of the metadata that holds an entry's Origin.
const OriginKey = "pentad-origin"

// Origin is the way by which an entry came into a registry. Each step is <estate>/<cluster>/<registry>, and the last one wrote the entry.
type Origin []string

// ParseOrigin reads the value of OriginKey.
func ParseOrigin(text string) Origin {
	if text == "" {
		return nil
	}
	return strings.Split(text, ",")
}

// String returns the value of OriginKey.
func (o Origin) String() string { return strings.Join(o, ",") }

// WrittenBy reports whether step is the last one.
func (o Origin) WrittenBy(step string) bool { return len(o) > 0 && o[len(o)-1] == step }

// Passed reports whether the entry has come through an estate.
func (o Origin) Passed(estate string) bool {
	return slices.ContainsFunc(o, func(step string) bool { return strings.HasPrefix(step, estate+"/") })
}
