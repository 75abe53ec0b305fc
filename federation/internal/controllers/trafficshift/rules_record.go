package trafficshift

import (
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/internal/checks"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/shift"
)

// records returns the record of a shift while it runs. Before that, it has only the queries. A new message changes no record.
func records(o *v1alpha1.TrafficShift) []feed.Change {
	if !o.Status.Phase.Running() && !o.Status.TriesQueries {
		return nil
	}
	record := checks.Record(o.Name, string(o.UID), o.Spec.Checks, shift.QueryInterval(&o.Spec))
	return []feed.Change{Record(record, o.Status.Services, o.Spec.Services)}
}

// Record adds the state of services to a record, marks the steered ones, and encodes it.
func Record(record *modelpb.Shift, services []v1alpha1.ShiftedService, steered []v1alpha1.ShiftService) feed.Change {
	for _, s := range services {
		service := &modelpb.ShiftedService{Name: s.Name}
		service.Steered = slices.ContainsFunc(steered, func(spec v1alpha1.ShiftService) bool { return spec.Name == s.Name })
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
	return checks.Encode(record)
}
