package targets

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/survey"
)

// Reports is what Explain needs beside the cells.
type Reports struct {
	// Load returns the load of a service.
	Load func(service string) load.Load
	// Pauses has the longest Cells.Pauses of all servers. A server that was down or cut off with a cell doesn't know of that outage.
	Pauses map[string]int64
	// Watched is how long the oldest server has run, if that is shorter than the age of the units. Otherwise it is 0.
	Watched time.Duration
	// Networks names the networks of all clusters.
	Networks []string
	// Relayless has, for each Unitization with guards, the centers in which no relay is heard.
	Relayless map[string][]string
	// Guarded counts only for the Unitizations in Relayless.
	Guarded load.Guarded
}

// Explain returns the state of each target of a plan, the worst first.
func (c Cells) Explain(plan []v1alpha1.PlannedMove, r Reports) (all []answers.TargetCell) {
	targets, needed := c.targets(plan)
	inherited, loads := map[string]map[string]parts{}, map[string]load.Load{}
	for _, t := range targets {
		state, s := c.cells[t], c.services[t.Service]
		row := &targetRow{answers.TargetCell{Cell: t.Cell, Service: t.Service, Instances: state.listed, Ready: state.ready, Light: answers.Green}}
		switch {
		case s == nil:
			row.warn("no cluster exports the service, so its calls fail before and after the move: check the Unitization's spec.services")
		case state.ready == 0 && c.workloads.growing[t]:
			row.warn("no instance is ready, and Pentad starts them at the approval: a planned move waits for them, a Disaster doesn't")
		case state.ready == 0:
			row.warn("no instance is ready: %s", c.Remedy(t))
			if needed[t] && c.AwaitedStore(t) == "" {
				row.Light = answers.Red
			}
		default:
			name := s.Units.Unitization
			if inherited[name] == nil {
				inherited[name] = inheritance(s.Units, plan)
			}
			if _, ok := loads[s.Name]; !ok {
				loads[s.Name] = r.Load(s.Name)
			}
			if center := state.of.Center; slices.Contains(r.Relayless[name], center) {
				row.warn("no relay is heard in center %s, and guards that reach no other one refuse writes: start the relays there", center)
			} else if _, guards := r.Relayless[name]; guards && r.Guarded.Lacks(t.Cell) {
				row.warn("no guard of the cell asks for permits, so its writes would be refused: check its sidecars, and their way to the relays")
			}
			row.checkPause(time.Duration(r.Pauses[t.Key()])*time.Millisecond, r.Watched)
			c.checkReach(row, inherited[name][t.Cell], r.Networks)
			c.checkStoreUse(row, inherited[name][t.Cell])
			c.checkCapacity(row, inherited[name][t.Cell], loads[s.Name])
		}
		all = append(all, row.TargetCell)
	}
	all = c.workloads.markMissing(all)

	lights := []string{answers.Red, answers.Yellow, answers.Green}
	slices.SortStableFunc(all, func(a, b answers.TargetCell) int {
		return cmp.Or(slices.Index(lights, a.Light)-slices.Index(lights, b.Light), cmp.Compare(b.Reconnect, a.Reconnect))
	})
	return all
}

type targetRow struct{ answers.TargetCell }

func (r *targetRow) warn(format string, args ...any) {
	r.Light = answers.Yellow
	if problem := fmt.Sprintf(format, args...); !slices.Contains(r.Problems, problem) {
		r.Problems = append(r.Problems, problem)
	}
}

func (r *targetRow) checkPause(left, watched time.Duration) {
	if watched > 0 && longestPause-watched > left {
		r.Reconnect = roundUp(longestPause - watched)
		r.warn("all servers have just started, so it is unknown whether the instances were down: if they were, wait %s for gRPC callers to reconnect",
			r.Reconnect)
	} else if left > 0 {
		r.Reconnect = roundUp(left)
		r.warn("the instances were down, and gRPC callers fail until they reconnect: wait %s", r.Reconnect)
	}
}

// parts says which part of each present cell's shards a cell serves after a plan, from 0 to 1.
type parts map[string]float64

// inheritance returns the parts of each cell. It assumes that the shards of a cell are equally busy, and that active cells share them equally.
func inheritance(u *catalog.Units, plan []v1alpha1.PlannedMove) map[string]parts {
	all, held := map[string]parts{}, map[string]float64{}
	pass := func(shards int, from, to []string) {
		for _, heir := range to {
			if all[heir] == nil {
				all[heir] = parts{}
			}
			for _, name := range from {
				part := float64(shards) / float64(len(from)*len(to))
				all[heir][name] += part
				held[name] += part
			}
		}
	}
	for _, r := range u.Ranges {
		stay := r.To - r.From + 1
		for _, m := range plan {
			if moved := min(r.To, int(m.To)) - max(r.From, int(m.From)) + 1; moved > 0 && m.Unitization == u.Unitization {
				pass(moved, r.Cells, m.ToCells)
				stay -= moved
			}
		}
		if stay > 0 {
			pass(stay, r.Cells, r.Cells)
		}
	}
	for _, p := range all {
		for name := range p {
			p[name] /= held[name]
		}
	}
	return all
}

// checkCapacity compares load and capacity. If one of them is unknown, it compares the numbers of instances.
func (c Cells) checkCapacity(row *targetRow, from parts, reported load.Load) {
	var calls, before float64
	for key, rate := range reported.Rates {
		calls += from[key.Unit+"."+key.Center] * rate.Demand()
	}
	for name, part := range from {
		source := c.cells[Target{name, row.Service}]
		before += part * float64(source.listed)
		reported.Known = reported.Known && source.ready > 0 // calls that find no instance are not counted for any cell
	}
	if reported.Known {
		row.Load = &calls
	}
	if policy := c.services[row.Service].Policy; policy != nil && policy.Capacity != nil {
		row.Capacity = new(float64(row.Ready) * float64(policy.Capacity.CallsPerInstance))
	}
	switch {
	case c.workloads.growing[Target{row.Cell, row.Service}]:
		row.warn("Pentad starts more instances at the approval: a planned move waits for them, a Disaster doesn't")
	case row.Capacity != nil && calls > *row.Capacity: // also if reports are missing, because they could only add load
		row.warn("%.0f calls/s would exceed the capacity of %.0f: add instances", calls, *row.Capacity)
	case row.Ready < row.Instances:
		row.warn("only %d of %d instances are ready: see `pentad service show %s`", row.Ready, row.Instances, row.Service)
	case (row.Capacity == nil || row.Load == nil) && math.Round(before) > float64(row.Ready):
		row.warn("its shards have %.0f instances now, and would have %d: add instances, unless you know that these are enough", math.Round(before), row.Ready)
	}
}

// checkReach warns of ports and networks that the present cells serve, and the target doesn't.
func (c Cells) checkReach(row *targetRow, from parts, networks []string) {
	s, target := c.services[row.Service], c.cells[Target{row.Cell, row.Service}]
	reaches := func(network string, state cell) bool {
		return state.ready > 0 && instancesOf(survey.InCell(s, state.of).SeenFrom(network)).ready > 0
	}
	for _, name := range slices.Sorted(maps.Keys(from)) {
		source := c.cells[Target{name, row.Service}]
		for _, port := range source.ports {
			if !slices.Contains(target.ports, port) {
				row.warn("no ready instance serves port %q: see `pentad service show %s`", port, s.Name)
			}
		}
		for _, network := range networks {
			if len(networks) > 1 && !reaches(network, target) && reaches(network, source) {
				row.warn("callers in network %q can't reach the cell: see spec.network and spec.gateways of its Clusters", network)
			}
		}
	}
}

// checkStoreUse warns of programs that don't seem to use the address that follows their store's primary. A standby's program may never have
// run, so the present cells stand in for it.
func (c Cells) checkStoreUse(row *targetRow, from parts) {
	for _, name := range append(slices.Sorted(maps.Keys(from)), row.Cell) {
		if store := c.cells[Target{name, row.Service}].unusedStore; store != "" {
			row.warn("the program in cell %s has never connected to the local address of store %s: if it names one member as its database, "+
				"it will fail after a move", name, store)
		}
	}
}
