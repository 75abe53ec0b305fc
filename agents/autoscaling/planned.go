// Package autoscaling gives autoscalers the load that TrafficShifts plan for a cluster: as a Prometheus metric, and by the external
// metrics API of Kubernetes. See DESIGN.md.
package autoscaling

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Metric is the name of the planned load, in Prometheus and in the external metrics API. Its label ServiceLabel names the service.
const Metric, ServiceLabel = "pentad_planned_calls_per_second", "service"

// ErrNoService means that the cluster doesn't export a service, and that no running shift names it.
var ErrNoService = errors.New("unknown service")

// Planned returns the calls a second that one cluster of a center prepares for, for each service that the shifts name. If several shifts
// plan for a service, the highest load counts.
func Planned(center string, shifts ...*modelpb.Shift) map[string]uint64 {
	planned := map[string]uint64{}
	for _, shift := range shifts {
		for _, service := range shift.GetServices() {
			part := planned[service.GetName()]
			for _, load := range service.GetPlanned() {
				if load.GetCenter() == center {
					calls, clusters := load.GetCallsPerSecond(), uint64(max(load.GetClusters(), 1))
					part = max(part, calls/clusters+min(calls%clusters, 1))
				}
			}
			planned[service.GetName()] = part
		}
	}
	return planned
}

// Load is the planned load of one cluster. All fields are required. Any goroutine may call its methods.
type Load struct {
	Cluster, Center string
	// Shifts returns the running shifts by name, or an error while they are unknown.
	Shifts func() (map[string]*modelpb.Shift, error)
	// Feeds are the cluster's own feeds. They say which services it exports.
	Feeds *feed.Set
}

// Of returns the planned calls a second of a service. An exported service that no shift plans for has 0. A load that is unknown is an
// error, because autoscalers would remove instances for a 0.
func (l Load) Of(service string) (uint64, error) {
	planned, err := l.planned()
	if err != nil {
		return 0, err
	}
	if calls, named := planned[service]; named {
		return calls, nil
	}
	for _, log := range l.logs() {
		if _, exported := log.Get(model.KindService, service); exported {
			return 0, nil
		}
	}
	return 0, fmt.Errorf("%w %q: cluster %s doesn't export it; `pentad service list --cluster %[3]s` lists its services", ErrNoService, service, l.Cluster)
}

// All returns the result of Of for every service that has one.
func (l Load) All() (map[string]uint64, error) {
	all, err := l.planned()
	if err != nil {
		return nil, err
	}
	for _, log := range l.logs() {
		for r := range log.All() {
			if _, named := all[r.Key]; r.Kind == model.KindService && !named {
				all[r.Key] = 0
			}
		}
	}
	return all, nil
}

func (l Load) planned() (map[string]uint64, error) {
	shifts, err := l.Shifts()
	return Planned(l.Center, slices.Collect(maps.Values(shifts))...), err
}

func (l Load) logs() (logs []*feed.Log) {
	for _, id := range l.Feeds.IDs() {
		if log, ok := l.Feeds.Get(id); ok {
			logs = append(logs, log)
		}
	}
	return logs
}
