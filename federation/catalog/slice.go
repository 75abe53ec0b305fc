package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Slice is a decoded EndpointSlice. It is immutable. Most of a catalog's memory holds endpoints, so they are stored
// without pointers. That makes them small, and the garbage collector needn't scan them.
type Slice struct {
	unit      string
	portNames []string
	endpoints []packed
	// ports holds the endpoints' port numbers, len(portNames) for each endpoint.
	ports []uint16
	// details holds further data from the registry for each endpoint. It is nil if no endpoint has any.
	details []*modelpb.EndpointDetails
	origin  []string
	dubbo   string
	// canaries names the applications whose canaries have endpoints in the record.
	canaries []string
	marks
}

type packed struct {
	address [16]byte
	weight  uint32
	is4     bool
	state   uint8
}

func (e packed) ip() netip.Addr {
	address := netip.AddrFrom16(e.address)
	if e.is4 {
		return address.Unmap()
	}
	return address
}

func decodeSlice(key string, value []byte) (*Slice, error) {
	m, err := model.DecodeEndpointSlice(key, value)
	if err != nil {
		return nil, err
	}
	shareLabels(m.GetEndpoints())
	return NewSlice(m)
}

// shareLabels lets endpoints with equal labels use one map. The pods of a Service have only a few different sets of labels.
func shareLabels(endpoints []*modelpb.Endpoint) {
	const most = 8
	var seen []map[string]string
	for _, e := range endpoints {
		labels := e.GetDetails().GetLabels()
		if len(labels) == 0 {
			continue
		}
		if at := slices.IndexFunc(seen, func(other map[string]string) bool { return maps.Equal(other, labels) }); at >= 0 {
			e.Details.Labels = seen[at]
		} else if len(seen) < most {
			seen = append(seen, labels)
		}
	}
}

// NewSlice converts a valid EndpointSlice.
func NewSlice(m *modelpb.EndpointSlice) (*Slice, error) {
	s := &Slice{
		unit:      m.GetUnit(),
		portNames: m.GetPortNames(),
		origin:    m.GetOrigin(),
		dubbo:     m.GetDubbo(),
		endpoints: make([]packed, len(m.GetEndpoints())),
		ports:     make([]uint16, 0, len(m.GetEndpoints())*len(m.GetPortNames())),
	}
	for i, e := range m.GetEndpoints() {
		a, err := netip.ParseAddr(e.GetAddress())
		if err != nil {
			return nil, fmt.Errorf("endpoints[%d].address: %w", i, err)
		}
		if len(e.GetPorts()) != len(s.portNames) {
			return nil, fmt.Errorf("endpoints[%d].ports: %d entries: must have %d, as port_names has",
				i, len(e.GetPorts()), len(s.portNames))
		}
		s.endpoints[i] = packed{address: a.As16(), weight: max(e.GetWeight(), 1), is4: a.Is4(), state: uint8(e.GetState())}
		for _, p := range e.GetPorts() {
			s.ports = append(s.ports, uint16(p))
		}
		if d := e.GetDetails(); d != nil {
			if s.details == nil {
				s.details = make([]*modelpb.EndpointDetails, len(m.GetEndpoints()))
			}
			s.details[i] = d
			if app := model.CanaryOf(d); app != "" && !slices.Contains(s.canaries, app) {
				s.canaries = append(s.canaries, app)
			}
		}
	}
	return s, nil
}

// Len returns the number of endpoints.
func (s *Slice) Len() int { return len(s.endpoints) }

// Unit returns the unit that the record names for all its endpoints. If it is empty, each endpoint may have its own: see UnitOf.
func (s *Slice) Unit() string { return s.unit }

// UnitOf returns the unit of an endpoint of the slice: that of the record, or else the endpoint's label pentad.dev/unit. If it is
// empty, the endpoint belongs to every unit with a cell in its cluster.
func (s *Slice) UnitOf(details *modelpb.EndpointDetails) string {
	return cmp.Or(s.unit, details.GetLabels()[v1alpha1.LabelUnit])
}

// inUnit returns the slice with the endpoints that have this unit or none. It returns s itself if all do, and nil if none does.
func (s *Slice) inUnit(unit string) *Slice {
	if s.unit != "" && s.unit != unit {
		return nil
	}
	if s.unit != "" || s.details == nil {
		return s
	}

	kept := s.only(func(i int) bool { return cmp.Or(s.UnitOf(s.details[i]), unit) == unit })
	if kept.Len() == 0 {
		return nil
	}
	return kept
}

// Origin returns the registries by which the endpoints came from other estates, the first one first. The caller must not change it.
func (s *Slice) Origin() []string { return s.origin }

// Dubbo returns the settings with which Dubbo's consumers call the endpoints. It is empty if no registry has given any.
func (s *Slice) Dubbo() string { return s.dubbo }

func (s *Slice) equal(o *Slice) bool {
	return s == o || s.unit == o.unit && s.marks == o.marks && slices.Equal(s.portNames, o.portNames) && slices.Equal(s.origin, o.origin) &&
		s.dubbo == o.dubbo && slices.Equal(s.endpoints, o.endpoints) && slices.Equal(s.ports, o.ports) && slices.EqualFunc(s.details, o.details, sameDetails)
}

func sameDetails(a, b *modelpb.EndpointDetails) bool { return a == b || proto.Equal(a, b) }

// all calls yield for each endpoint that serves the named port, until yield returns false.
func (s *Slice) all(port string, yield func(Endpoint) bool) bool {
	at := slices.Index(s.portNames, port)
	if at < 0 {
		return true
	}
	for i, e := range s.endpoints {
		one := Endpoint{
			Address: e.ip(), Port: s.ports[i*len(s.portNames)+at], State: modelpb.EndpointState(e.state), Weight: e.weight,
			Side: s.side, Lost: s.lost,
		}
		if s.details != nil {
			one.Details = s.details[i]
		}
		if !yield(one) {
			return false
		}
	}
	return true
}

// admitted is a slice as its cluster may publish it. It is worked out once for each slice and each Bounds.
type admitted struct {
	of     *Slice
	by     *Bounds
	result *Slice
}

// within is the slice without the endpoints that its cluster may not publish.
func (s *namedSlice) within(b *Bounds) *Slice {
	if b.allow == nil {
		return s.message
	}
	if s.admitted == nil || s.admitted.of != s.message || s.admitted.by != b {
		allowed := s.message.only(func(i int) bool { return b.admits(s.message.endpoints[i].ip()) })
		s.admitted = &admitted{of: s.message, by: b, result: allowed}
	}
	return s.admitted.result
}

// only returns the slice with the endpoints whose indexes are wanted. It returns s itself if all are wanted.
func (s *Slice) only(wanted func(int) bool) *Slice {
	first := 0
	for first < s.Len() && wanted(first) {
		first++
	}
	if first == s.Len() {
		return s
	}
	kept := &Slice{unit: s.unit, portNames: s.portNames, origin: s.origin, dubbo: s.dubbo, canaries: s.canaries, marks: s.marks}
	for i, e := range s.endpoints {
		if !wanted(i) {
			continue
		}
		kept.endpoints = append(kept.endpoints, e)
		kept.ports = append(kept.ports, s.ports[i*len(s.portNames):][:len(s.portNames)]...)
		if s.details != nil {
			kept.details = append(kept.details, s.details[i])
		}
	}
	return kept
}
