package intent

import (
	"bytes"
	"fmt"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/shift"
)

// shiftChanges returns the changes of the records of shifts in an entry. A new message changes no record.
func (e *entry) shiftChanges() (changes []feed.Change) {
	of := func(name string, object *Object) feed.Change {
		var o *v1alpha1.TrafficShift
		if object != nil {
			o, _ = object.decoded.(*v1alpha1.TrafficShift)
		}
		return shiftChange(name, o)
	}
	for _, event := range e.events {
		if event.Kind != v1alpha1.KindTrafficShift {
			continue
		}
		if change := of(event.Name, event.Object); !bytes.Equal(change.Value, of(event.Name, event.Prev).Value) {
			changes = append(changes, change)
		}
	}
	return changes
}

// shiftChange returns the record of a shift. It has no value if the shift is nil or doesn't run.
func shiftChange(name string, o *v1alpha1.TrafficShift) feed.Change {
	change := feed.Change{Kind: model.KindShift, Key: name}
	if o == nil || !o.Status.Phase.Running() {
		return change
	}
	record := &modelpb.Shift{Name: name, Uid: string(o.UID), QueryIntervalMs: uint32(shift.QueryInterval(&o.Spec).Milliseconds())}
	for i, check := range o.Spec.Checks {
		if check.Query != "" {
			record.Queries = append(record.Queries, &modelpb.ShiftQuery{Check: uint32(i), Query: check.Query})
		}
	}
	for _, s := range o.Status.Services {
		service := &modelpb.ShiftedService{Name: s.Name}
		_, service.Steered = o.Spec.Service(s.Name)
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
	var err error
	if change.Value, err = model.Encode(record); err != nil {
		panic(fmt.Sprintf("intent: Shift %q cannot be encoded: %v", name, err))
	}
	return change
}
