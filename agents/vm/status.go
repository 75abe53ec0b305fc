package vm

import (
	"maps"
	"slices"
)

// InstanceStatus is the state of one instance, for operators.
type InstanceStatus struct {
	Service  string `json:"service"`
	Instance string `json:"instance"`
	Address  string `json:"address"`
	// State is Ready, Draining, Unhealthy, or Unchecked until the first check has ended.
	State string `json:"state"`
	// Error is the error of the last failed check.
	Error string `json:"error,omitempty"`
}

// Status returns the state of all instances, sorted by service, and then as in the file. Any goroutine may call it.
func (s *Source) Status() any {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := []InstanceStatus{}
	if s.estate == nil {
		return all
	}
	for _, name := range slices.Sorted(maps.Keys(s.estate.services)) {
		for _, i := range s.estate.services[name].instances {
			all = append(all, i.status(name))
		}
	}
	return all
}

func (i *running) status(service string) InstanceStatus {
	listed := i.unpack()
	s := InstanceStatus{Service: service, Instance: listed.Name, Address: listed.Address, State: "Ready"}
	switch {
	case listed.Draining:
		s.State = "Draining"
	case i.monitor != nil && !i.judged:
		s.State = "Unchecked"
	case i.monitor != nil && !i.healthy:
		s.State = "Unhealthy"
	}
	if i.monitor != nil && i.monitor.why != nil {
		s.Error = i.monitor.why.Error()
	}
	return s
}
