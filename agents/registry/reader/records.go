package reader

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"unique"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// record names a record of the feed: a slice of a service, or the service itself.
type record struct {
	service string
	slice   int32
}

const serviceRecord = -1

// slice is an EndpointSlice.
type slice struct {
	sliceTraits
	size int
}

// room returns the first slice that has room for an endpoint with these traits, or else an empty one.
func (s *service) room(t sliceTraits) int32 {
	i := slices.IndexFunc(s.slices, func(sl slice) bool { return sl.size > 0 && sl.size < source.SliceSize && sl.sliceTraits == t })
	if i < 0 {
		i = slices.IndexFunc(s.slices, func(sl slice) bool { return sl.size == 0 })
	}
	if i < 0 {
		i = len(s.slices)
	}
	return int32(i)
}

// enter counts an endpoint into its slice.
func (c *core) enter(s *service, e endpoint) {
	for len(s.slices) <= int(e.slice) {
		s.slices = append(s.slices, slice{})
	}
	s.slices[e.slice] = slice{e.traits.Value().ofSlice(), s.slices[e.slice].size + 1}
	c.stale[record{s.name, e.slice}] = struct{}{}
}

// leave counts an endpoint out of its slice.
func (c *core) leave(s *service, e endpoint) {
	s.slices[e.slice].size--
	c.stale[record{s.name, e.slice}] = struct{}{}
}

// updateAliases gives a service the aliases of all its endpoints (rule 2), up to the limit of the record.
func (c *core) updateAliases(s *service) {
	var all []string
	var last unique.Handle[traits]
	seen := map[string]bool{"": true}
	for _, e := range s.endpoints {
		if e.traits == last {
			continue
		}
		last = e.traits
		if aliases := last.Value().aliases; !seen[aliases] {
			seen[aliases] = true
			all = append(all, split(aliases)...)
		}
	}
	slices.Sort(all)
	all = slices.Compact(all)
	if aliases := join(all[:min(len(all), model.MaxAliases)]); aliases != s.aliases {
		s.aliases = aliases
		c.stale[record{s.name, serviceRecord}] = struct{}{}
	}
}

// changes encodes the stale records, sorted. Before the first call, all records are stale. If whole is true, it leaves deletions out.
func (c *core) changes(whole bool) ([]feed.Change, error) {
	if len(c.stale) == 0 {
		return nil, nil
	}
	stale := slices.SortedFunc(maps.Keys(c.stale), func(a, b record) int {
		return cmp.Or(cmp.Compare(a.service, b.service), cmp.Compare(a.slice, b.slice))
	})
	c.stale = map[record]struct{}{} // a cleared map would keep the memory of the first import
	changes := make([]feed.Change, 0, len(stale))
	for _, r := range stale {
		change := feed.Change{Kind: model.KindService, Key: r.service}
		if r.slice != serviceRecord {
			change = feed.Change{Kind: model.KindEndpointSlice, Key: model.SliceKey(r.service, strconv.Itoa(int(r.slice)))}
		}
		if message := c.message(r); message != nil {
			var err error
			if change.Value, err = model.Encode(message); err != nil {
				return nil, fmt.Errorf("%s %q: %w", change.Kind, change.Key, err)
			}
		} else if whole {
			continue
		}
		changes = append(changes, change)
	}
	return changes, nil
}

// message returns the content of a record, or nil if it is deleted.
func (c *core) message(r record) proto.Message {
	s := c.owner(r.service)
	switch v, vacant := c.vacancies[r.service]; {
	case vacant && r.slice == serviceRecord:
		return c.mapping.service(r.service, v.native, split(v.aliases), v.createdUnixMs)
	case s == nil || len(s.endpoints) == 0:
		return nil
	case r.slice == serviceRecord:
		return c.mapping.service(s.name, s.native, split(s.aliases), s.createdUnixMs)
	case int(r.slice) >= len(s.slices) || s.slices[r.slice].size == 0:
		return nil
	}
	message := &modelpb.EndpointSlice{Service: s.name, PortNames: []string{c.mapping.port.GetName()}, Origin: split(s.slices[r.slice].origin)}
	message.Dubbo = s.slices[r.slice].dubbo
	details := map[unique.Handle[traits]]*modelpb.EndpointDetails{}
	for i := range s.endpoints {
		e := &s.endpoints[i]
		if e.slice != r.slice {
			continue
		}
		if _, ok := details[e.traits]; !ok {
			details[e.traits] = e.traits.Value().details()
		}
		message.Endpoints = append(message.Endpoints, &modelpb.Endpoint{
			Address: e.at.Addr().String(), Ports: []uint32{uint32(e.at.Port())}, State: modelpb.EndpointState(e.published()),
			Weight: uint32(e.weight), Details: details[e.traits],
		})
	}
	return message
}

// resume continues from the last content of the feed (rule 9). Call it before the first connection. Services keep their names, their ages
// and their slices. The current spec applies: a service that it no longer imports is dropped, and a new mapping renames it.
func (c *core) resume(last []*feed.Record) {
	c.resumed = true
	if c.faults.NoResume.Active() {
		return
	}
	byName := map[string]*service{}
	for _, r := range last {
		if r.Kind != model.KindService || r.Value == nil {
			continue
		}
		message, err := model.DecodeService(r.Key, r.Value)
		if err != nil {
			continue
		}
		s := c.service(cmp.Or(message.GetDetails().GetNativeName(), r.Key), 1)
		if s == nil || s.name == "" || c.owner(s.name) != nil {
			continue
		}
		s.createdUnixMs, s.aliases, s.claimed = message.GetCreatedUnixMs(), join(message.GetDetails().GetAliases()), true
		byName[r.Key], c.claims[s.name] = s, []*service{s}
		c.stale[record{s.name, serviceRecord}] = struct{}{}
	}
	for _, r := range last {
		name, number, _ := model.SplitSliceKey(r.Key)
		s := byName[name]
		if r.Kind != model.KindEndpointSlice || r.Value == nil || s == nil {
			continue
		}
		message, err := model.DecodeEndpointSlice(r.Key, r.Value)
		if n, _ := strconv.Atoi(number); err == nil && strconv.Itoa(n) == number && n >= 0 && n < MaxInstances {
			c.resumeSlice(s, int32(n), message)
		}
	}
	for _, s := range byName {
		if len(s.endpoints) == 0 {
			c.resumedVacant = append(c.resumedVacant, s)
		}
		s.sortEndpoints()
		slices.SortFunc(s.entries, compareEntries)
	}
}

// resumeSlice adds the endpoints of a slice. Each gets an entry too, so that it stays if the first answer is incomplete.
func (c *core) resumeSlice(s *service, number int32, message *modelpb.EndpointSlice) {
	s.endpoints = slices.Grow(s.endpoints, len(message.GetEndpoints()))
	for _, m := range message.GetEndpoints() {
		address, _ := netip.ParseAddr(m.GetAddress())
		var labels []string
		for _, key := range c.mapping.labels {
			if value, ok := m.GetDetails().GetLabels()[key]; ok {
				labels = append(labels, key+"="+value)
			}
		}
		e := endpoint{
			at: netip.AddrPortFrom(address, uint16(m.GetPorts()[0])), slice: number, weight: uint16(m.GetWeight()), state: state(m.GetState()),
			traits: unique.Make(traits{labels: join(labels), aliases: s.aliases, origin: join(message.GetOrigin()), dubbo: message.GetDubbo()}), inherited: true,
		}
		// The record doesn't say whether the registry or the check made the endpoint unhealthy. It stays so until both agree.
		e.failed = e.state == unhealthy && c.checked(e.at)
		c.add(s, e)
		s.entries = append(s.entries, entry{id: hash(e.at.String()), at: e.at, traits: e.traits, weight: e.weight, state: e.state, inherited: true})
		c.entries++
	}
}
