package trafficshift

import (
	"fmt"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/shift"
)

// records returns the record of a shift while it runs. Before that, it has only the queries. A new message changes no record.
func records(o *v1alpha1.TrafficShift) []feed.Change {
	if !o.Status.Phase.Running() && !o.Status.TriesQueries {
		return nil
	}
	record := &modelpb.Shift{Name: o.Name, Uid: string(o.UID), QueryIntervalMs: uint32(shift.QueryInterval(&o.Spec).Milliseconds())}
	return []feed.Change{Record(record, &o.Spec, o.Status.Services)}
}

// Record adds the queries of a spec and the state of services to a record, and encodes it.
func Record(record *modelpb.Shift, spec *v1alpha1.TrafficShiftSpec, services []v1alpha1.ShiftedService) feed.Change {
	for i, check := range spec.Checks {
		if check.Query != "" {
			record.Queries = append(record.Queries, &modelpb.ShiftQuery{Check: uint32(i), Query: check.Query})
		}
	}
	for _, s := range services {
		service := &modelpb.ShiftedService{Name: s.Name}
		_, service.Steered = spec.Service(s.Name)
		for _, row := range s.Table {
			service.Table = append(service.Table, &modelpb.ShiftRow{From: row.From, To: row.To})
		}
		for _, d := range s.Dropped {
			service.Drops = append(service.Drops, &modelpb.ShiftDrop{Importance: uint32(d.Importance), Share: uint32(d.Share)})
		}
		for _, p := range s.Planned {
			service.Planned = append(service.Planned, &modelpb.PlannedLoad{
				Center: p.Center, CallsPerSecond: uint64(p.CallsPerSecond), Clusters: uint32(p.Clusters),
			})
		}
		record.Services = append(record.Services, service)
	}
	value, err := model.Encode(record)
	if err != nil {
		panic(fmt.Sprintf("intent: Shift %q cannot be encoded: %v", record.GetName(), err))
	}
	return feed.Change{Kind: model.KindShift, Key: record.GetName(), Value: value}
}
