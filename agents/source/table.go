package source

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unique"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// SliceSize is the largest number of endpoints that a Table puts into one slice.
const SliceSize = 100

// Table turns the services and endpoints of one source into records. Only one goroutine may use it.
type Table struct {
	services map[string]*service
	// dirty are the records that have changed since the last call of Changes or Whole.
	dirty map[recordKey]struct{}
	// open are the slices that were decoded since then.
	open []*slice
}

type recordKey struct{ kind, key string }

type service struct {
	// value is the encoded Service, and err is why there is none.
	value []byte
	err   error
	// slices are indexed by number, which is the name of the slice. An empty slice is nil.
	slices []*slice
	// places has the number of the slice of each endpoint that isn't in slice 0. Most services have no other slice.
	places map[string]int
}

// slice has endpoints of one unit that serve the same ports. Between changes it keeps only their ids and the record's value, whose
// memory it shares with the feed.
type slice struct {
	key string
	// group is the unit and the names of the ports.
	group unique.Handle[string]
	// ids is sorted, and the endpoints are in the same order.
	ids   []string
	value []byte
	// message is nil unless the slice is open.
	message *modelpb.EndpointSlice
}

// NewTable returns an empty table.
func NewTable() *Table {
	return &Table{services: map[string]*service{}, dirty: map[recordKey]struct{}{}}
}

// PutService adds or changes a service. The table owns the message afterwards.
func (t *Table) PutService(s *modelpb.Service) {
	value, err := model.Encode(s)
	have := t.services[s.GetName()]
	if have == nil {
		have = &service{}
		t.services[s.GetName()] = have
	} else if bytes.Equal(have.value, value) {
		return
	}
	have.value, have.err = value, err
	t.dirty[recordKey{model.KindService, s.GetName()}] = struct{}{}
}

// DeleteService removes a service and its endpoints.
func (t *Table) DeleteService(name string) {
	s := t.services[name]
	if s == nil {
		return
	}
	for _, sl := range s.slices {
		if sl != nil {
			t.dirty[recordKey{model.KindEndpointSlice, sl.key}] = struct{}{}
		}
	}
	t.dirty[recordKey{model.KindService, name}] = struct{}{}
	delete(t.services, name)
}

// PutEndpoint adds or changes an endpoint. PutService must have added its service before. id identifies the endpoint within the
// service, and must stay the same. ports maps the names of the service's ports to port numbers. The table owns the message
// afterwards, and sets its Ports.
func (t *Table) PutEndpoint(serviceName, id string, ports map[string]uint32, e *modelpb.Endpoint) {
	t.PutUnitEndpoint(serviceName, "", id, ports, e)
}

// PutUnitEndpoint is PutEndpoint for an endpoint that belongs to one unit. Empty: it belongs to every unit with a cell in this
// center.
func (t *Table) PutUnitEndpoint(serviceName, unit, id string, ports map[string]uint32, e *modelpb.Endpoint) {
	s := t.services[serviceName]
	names := slices.Sorted(maps.Keys(ports))
	e.Ports = make([]uint32, len(names))
	for i, name := range names {
		e.Ports[i] = ports[name]
	}
	group := unique.Make(unit + "/" + strings.Join(names, ","))
	sl, at := s.find(id)
	if sl != nil && sl.group != group { // its ports or its unit changed, so it must move to another slice
		t.DeleteEndpoint(serviceName, id)
		sl = nil
	}
	if sl == nil {
		sl = s.place(serviceName, id, group)
		at, _ = slices.BinarySearch(sl.ids, id)
		m := t.decoded(sl)
		m.Service, m.Unit, m.PortNames = serviceName, unit, names
		sl.ids, m.Endpoints = slices.Insert(sl.ids, at, id), slices.Insert(m.Endpoints, at, e)
	} else if proto.Equal(t.decoded(sl).Endpoints[at], e) {
		return
	}
	sl.message.Endpoints[at] = e
	t.dirty[recordKey{model.KindEndpointSlice, sl.key}] = struct{}{}
}

// find returns the slice of an endpoint and its index there, or nil.
func (s *service) find(id string) (*slice, int) {
	if n := s.places[id]; n < len(s.slices) && s.slices[n] != nil {
		if at, ok := slices.BinarySearch(s.slices[n].ids, id); ok {
			return s.slices[n], at
		}
	}
	return nil, 0
}

// decoded opens a slice until the next call of Changes, and returns its message.
func (t *Table) decoded(sl *slice) *modelpb.EndpointSlice {
	if sl.message == nil {
		sl.message = &modelpb.EndpointSlice{}
		if err := proto.Unmarshal(sl.value, sl.message); err != nil {
			panic(fmt.Sprintf("the value of slice %s was modified after Table.Changes: %v", sl.key, err))
		}
		t.open = append(t.open, sl)
	}
	return sl.message
}

// DeleteEndpoint removes an endpoint, if it exists.
func (t *Table) DeleteEndpoint(serviceName, id string) {
	s := t.services[serviceName]
	if s == nil {
		return
	}
	sl, at := s.find(id)
	if sl == nil {
		return
	}
	m := t.decoded(sl)
	sl.ids, m.Endpoints = slices.Delete(sl.ids, at, at+1), slices.Delete(m.Endpoints, at, at+1)
	if len(sl.ids) == 0 {
		s.slices[s.places[id]] = nil
	}
	delete(s.places, id)
	t.dirty[recordKey{model.KindEndpointSlice, sl.key}] = struct{}{}
}

// place chooses the slice for a new endpoint: the first one of its group that has room, so that new endpoints fill gaps before they
// need new slices.
func (s *service) place(name, id string, group unique.Handle[string]) *slice {
	n := slices.IndexFunc(s.slices, func(sl *slice) bool { return sl != nil && sl.group == group && len(sl.ids) < SliceSize })
	if n < 0 {
		if n = slices.Index(s.slices, nil); n < 0 {
			n, s.slices = len(s.slices), append(s.slices, nil)
		}
		s.slices[n] = &slice{key: model.SliceKey(name, strconv.Itoa(n)), group: group}
	}
	if n > 0 {
		if s.places == nil {
			s.places = map[string]int{}
		}
		s.places[id] = n
	}
	return s.slices[n]
}

// Changes returns the records that have changed since the last call of Changes or Whole, sorted. Its cost depends on the number of
// changes, not on the size of the table. The table keeps the values too, so they must not be modified.
func (t *Table) Changes() ([]feed.Change, error) {
	changes := make([]feed.Change, 0, len(t.dirty))
	for k := range t.dirty {
		change, err := t.record(k)
		if err != nil {
			return nil, err
		}
		changes = append(changes, change)
	}
	for _, sl := range t.open {
		sl.message, sl.ids = nil, slices.Clone(sl.ids) // without spare capacity
	}
	t.dirty, t.open = map[recordKey]struct{}{}, nil // clear would keep the memory of the whole set
	slices.SortFunc(changes, func(a, b feed.Change) int {
		return strings.Compare(a.Kind+"\x00"+a.Key, b.Kind+"\x00"+b.Key)
	})
	return changes, nil
}

// Whole returns every record, sorted.
func (t *Table) Whole() ([]feed.Change, error) {
	clear(t.dirty)
	for name, s := range t.services {
		t.dirty[recordKey{model.KindService, name}] = struct{}{}
		for _, sl := range s.slices {
			if sl != nil {
				t.dirty[recordKey{model.KindEndpointSlice, sl.key}] = struct{}{}
			}
		}
	}
	return t.Changes()
}

func (t *Table) record(k recordKey) (feed.Change, error) {
	change := feed.Change{Kind: k.kind, Key: k.key}
	var err error
	switch k.kind {
	case model.KindService:
		if s := t.services[k.key]; s != nil {
			change.Value, err = s.value, s.err
		}
	case model.KindEndpointSlice:
		if sl := t.slice(k.key); sl != nil {
			if sl.message != nil {
				sl.value, err = model.Encode(sl.message)
			}
			change.Value = sl.value
		}
	}
	if err != nil {
		return change, fmt.Errorf("%s %q: %w", k.kind, k.key, err)
	}
	return change, nil
}

// slice returns the slice with this key, or nil if it was removed.
func (t *Table) slice(key string) *slice {
	name, number, _ := model.SplitSliceKey(key)
	s := t.services[name]
	i, err := strconv.Atoi(number)
	if s == nil || err != nil || i >= len(s.slices) {
		return nil
	}
	return s.slices[i]
}
