package targets

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/federation/tiers"
)

const (
	// longestPause is gRPC's longest pause between two attempts to connect: 120 s and a fifth. Each pause is 1.6 times the one before, so it
	// is never much longer than the outage so far. See https://github.com/grpc/grpc/blob/master/doc/connection-backoff.md.
	longestPause = 144 * time.Second
	// noticeDelay is how long an outage may last before a server notices it.
	noticeDelay = 6 * time.Second
)

// Cells is what one server knows about the cells of all units at one time. It is immutable.
type Cells struct {
	at time.Time
	// bound has the names of the services of each Unitization, and services those that a cluster exports.
	bound    map[string][]string
	services catalog.Snapshot
	cells    map[Target]cell
	// failures has, by unit, the stores that fail now, or have failed within RecoveryTime.
	failures map[string]storeFailure
	// primaries has, by store, the center in which it was last seen open.
	primaries map[string]string
	// workloads is set by With.
	workloads Workloads
}

// Target is one service in one cell.
type Target struct{ Cell, Service string }

// Key returns CELL/SERVICE.
func (t Target) Key() string { return t.Cell + "/" + t.Service }

// Lack says that the target has no ready instance.
func (t Target) Lack() string {
	return fmt.Sprintf("cell %s has no ready instance of service %s", t.Cell, t.Service)
}

// cell is the state of a Target.
type cell struct {
	of *catalog.Cell
	instances
	// down is since when no listed instance is ready, or zero. reconnected is when the last pause of a caller ends.
	down, reconnected time.Time
	blame             blame
}

// instances counts the instances of a Target, at the port that has the most.
type instances struct {
	// silent counts those whose cluster or registry is not heard.
	listed, ready, silent int
	// ports names the ports that have a ready instance.
	ports []string
	// unusedStore is the value of v1alpha1.LabelUnusedStore at any instance.
	unusedStore string
	programs    Programs
}

// count fills c.cells. listening is false while the server has just started: a cluster that it doesn't hear yet is then no outage.
func (c *Cells) count(before Cells, listening bool) {
	c.cells = make(map[Target]cell, len(before.cells))
	for name, s := range c.services {
		if s.Units == nil {
			continue
		}
		for _, of := range s.Units.Cells {
			target := Target{of.Name, name}
			state := before.cells[target]
			if s != before.services[name] {
				state.of, state.instances = of, instancesOf(survey.InCell(s, of))
			}
			switch {
			case state.listed == 0: // callers forget the addresses, and their pauses
				state.down, state.reconnected = time.Time{}, time.Time{}
			case state.ready == 0 && state.down.IsZero() && listening:
				state.down = c.at
			case state.ready > 0 && !state.down.IsZero():
				pause := max(min(c.at.Sub(state.down)+noticeDelay, longestPause), state.reconnected.Sub(c.at))
				state.down, state.reconnected = time.Time{}, c.at.Add(pause)
			}
			c.cells[target] = state
		}
		c.assignBlame(s)
	}
}

// Ready counts the ready instances of a service, at the port that has the most.
func Ready(s *catalog.Service) int { return instancesOf(s).ready }

// Unhealthy reports whether current reports list instances of a service, and all of them fail their health checks.
func Unhealthy(s *catalog.Service) bool { return instancesOf(s).unhealthy() }

func instancesOf(s *catalog.Service) (most instances) {
	for _, port := range s.Ports {
		n := instancesAt(s, port.GetName())
		most.listed, most.ready, most.silent = max(most.listed, n.listed), max(most.ready, n.ready), max(most.silent, n.silent)
		most.unusedStore, most.programs = cmp.Or(most.unusedStore, n.unusedStore), most.programs.With(n.programs)
		if n.ready > 0 {
			most.ports = append(most.ports, port.GetName())
		}
	}
	return most
}

// instancesAt counts by the rules of relays. So instances in lanes and canaries don't count, and one with two addresses counts once.
func instancesAt(s *catalog.Service, port string) (n instances) {
	for _, tier := range (tiers.From{OneFamily: true, Gateways: true}).Tiers(s, port) {
		for _, cluster := range tier.Clusters {
			for _, e := range cluster.Endpoints {
				labels := e.Details.GetLabels()
				switch {
				case e.State == modelpb.EndpointState_ENDPOINT_STATE_DRAINING, tiers.CanaryOf(e) != "":
					continue
				case tier.Silent:
					n.silent++
				case e.State == modelpb.EndpointState_ENDPOINT_STATE_READY:
					n.ready++
				}
				n.listed++
				n.unusedStore = cmp.Or(n.unusedStore, labels[v1alpha1.LabelUnusedStore])
				n.programs = n.programs.With(programOf(cluster.Name, labels, !tier.Silent && e.State == modelpb.EndpointState_ENDPOINT_STATE_READY))
			}
		}
	}
	return n
}

// Pauses returns for how many milliseconds callers may still fail to reconnect, by Target.Key.
func (c Cells) Pauses() map[string]int64 {
	all := map[string]int64{}
	for target, state := range c.cells {
		if state.reconnected.After(c.at) {
			all[target.Key()] = state.reconnected.Sub(c.at).Milliseconds()
		}
	}
	return all
}

// targets returns each service in each of the plan's new cells, in the order of the plan. needed has those that the move depends on: the cell
// gains shards, or it is left with shards that no other cell can serve.
func (c Cells) targets(plan []v1alpha1.PlannedMove) (all []Target, needed map[Target]bool) {
	needed = map[Target]bool{}
	for _, m := range plan {
		for _, service := range c.bound[m.Unitization] {
			stranded := !slices.Equal(m.Cells, m.ToCells) &&
				!slices.ContainsFunc(m.ToCells, func(name string) bool { return c.cells[Target{name, service}].ready > 0 })
			for _, name := range m.ToCells {
				target := Target{name, service}
				if _, seen := needed[target]; !seen {
					all = append(all, target)
				}
				needed[target] = needed[target] || stranded || !slices.Contains(m.Cells, name)
			}
		}
	}
	return all, needed
}

// Lacking returns the targets that a plan needs, and that have no ready instance. It omits services that no cluster exports, because a move
// changes nothing for their callers.
func (c Cells) Lacking(plan []v1alpha1.PlannedMove) []Target {
	all, needed := c.targets(plan)
	return slices.DeleteFunc(all, func(t Target) bool { return !needed[t] || !c.lacks(t) || c.workloads.growing[t] })
}

func (c Cells) lacks(t Target) bool { return c.services[t.Service] != nil && c.cells[t].ready == 0 }

// Unserved returns the targets without a ready instance for which no other cell of the same shards can stand in.
func (c Cells) Unserved(plan []v1alpha1.PlannedMove) (all []Target) {
	seen := map[Target]bool{}
	for _, m := range plan {
		for _, service := range c.bound[m.Unitization] {
			if slices.ContainsFunc(m.ToCells, func(name string) bool { return !c.lacks(Target{name, service}) }) {
				continue
			}
			for _, name := range m.ToCells {
				if t := (Target{name, service}); !seen[t] {
					all, seen[t] = append(all, t), true
				}
			}
		}
	}
	return all
}

// Obstacle returns why a move that no operator watches must wait, or an empty string.
func (c Cells) Obstacle(plan []v1alpha1.PlannedMove) string {
	if lacking := c.Lacking(plan); len(lacking) > 0 {
		return lacking[0].Lack() + ": " + c.Remedy(lacking[0])
	}
	all, needed := c.targets(plan)
	for _, t := range all {
		if left := c.cells[t].reconnected.Sub(c.at); left > 0 && needed[t] {
			return fmt.Sprintf("service %s was down in cell %s, and gRPC callers may need %.0f s more to reconnect", t.Service, t.Cell, roundUp(left).Seconds())
		}
	}
	return ""
}

// Remedy says why a target has no ready instance, and what to do.
func (c Cells) Remedy(t Target) string {
	switch state := c.cells[t]; {
	case c.AwaitedStore(t) != "":
		return c.storeRemedy(t)
	case state.silent > 0:
		return "its cluster or its registry is silent: see `pentad status`"
	case state.listed > 0:
		return "the health checks fail: see `pentad service show " + t.Service + "`"
	}
	return "no registry lists one: start some, and check their unit and the cell's selector of clusters"
}

func roundUp(d time.Duration) time.Duration { return (d + time.Second - 1).Truncate(time.Second) }
