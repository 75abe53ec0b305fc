package catalog

import (
	"maps"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model"
)

// Shift is what a running TrafficShift does to the calls of a service that it steers. It is immutable.
type Shift struct {
	// Name is the name of the TrafficShift.
	Name string
	// Table has the weight of each target center, by the center of the callers or v1alpha1.OtherCenters. It is empty before the first step
	// and after the last.
	Table map[string]map[string]int32
	// Drops has the share of the calls that data planes drop, by importance. model.WholeShare stands for all calls.
	Drops map[int32]uint32
}

// Row returns the weights for the callers in a center, or nil if the shift has none for them. s may be nil.
func (s *Shift) Row(center string) map[string]int32 {
	if s == nil {
		return nil
	}
	if row, ok := s.Table[center]; ok {
		return row
	}
	return s.Table[v1alpha1.OtherCenters]
}

// Equal compares the contents. Both may be nil.
func (s *Shift) Equal(o *Shift) bool {
	if s == nil || o == nil {
		return s == o
	}
	return s == o || s.Name == o.Name && maps.Equal(s.Drops, o.Drops) && maps.EqualFunc(s.Table, o.Table, maps.Equal)
}

// Weights returns the weight of each center for the callers in a center: the row of the service's shift, or else the weights of its policy.
// It returns nil if there are none.
func (s *Service) Weights(center string) map[string]int32 {
	if row := s.Shift.Row(center); row != nil || s.Policy == nil {
		return row
	}
	return s.Policy.Weights
}

// steered holds the services that one TrafficShift steers, by name. Planned load and queries are for agents, so the catalog leaves them out.
type steered map[string]*Shift

func decodeShift(name string, value []byte) (steered, error) {
	record, err := model.DecodeShift(name, value)
	if err != nil {
		return nil, err
	}
	all := steered{}
	for _, service := range record.GetServices() {
		if !service.GetSteered() {
			continue
		}
		s := &Shift{Name: name, Table: map[string]map[string]int32{}, Drops: map[int32]uint32{}}
		for _, row := range service.GetTable() {
			if len(row.GetTo()) > 0 {
				s.Table[row.GetFrom()] = row.GetTo()
			}
		}
		for _, drop := range service.GetDrops() {
			s.Drops[int32(drop.GetImportance())] = drop.GetShare()
		}
		all[service.GetName()] = s
	}
	return all, nil
}

func (c *Catalog) declareShift(name string, value []byte, touched changes) error {
	old := c.intent.shifts[name].message
	changed, err := declare(c.intent.shifts, name, value, decodeShift)
	if !changed {
		return err
	}
	now := c.intent.shifts[name].message
	for _, service := range slices.AppendSeq(slices.Collect(maps.Keys(old)), maps.Keys(now)) {
		if !old[service].Equal(now[service]) {
			touched.add(service)
		}
	}
	return nil
}

// shift returns the shift that steers a service, or nil. The intent allows only one. If there were two, every catalog would use the first
// by name.
func (in *intent) shift(service string) (first *Shift) {
	for _, d := range in.shifts {
		if s := d.message[service]; s != nil && (first == nil || s.Name < first.Name) {
			first = s
		}
	}
	return first
}
