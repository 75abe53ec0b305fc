package placement

import (
	"cmp"
	"slices"

	"pentad.dev/pentad/federation/application/manifest"
)

// slot is the part of a cell that lies in one cluster. A workload that each cell has for itself is divided among slots.
type slot struct{ cluster, unit string }

func (s slot) name() string { return s.cluster + "/" + s.unit }

// among returns the division for a workload.
func (d *division) among(id string) *division {
	if !d.Layout.Copies(id) || len(d.cells) == 0 {
		return d
	}
	if d.inCells == nil {
		d.inCells = d.bySlots()
	}
	return d.inCells
}

// bySlots returns a division that has the name of a slot wherever d has that of a cluster. So the same rules work for both.
func (d *division) bySlots() *division {
	s := &division{
		Input: d.Input, spec: d.spec, shares: d.shares, ranges: d.ranges,
		slots: map[string]slot{}, drained: map[string]bool{}, covered: map[string]bool{},
		selected: make([][]string, len(d.shares)),
		plan:     Plan{Targets: map[string]bool{}},
	}
	s.Clusters = map[string]Seen{}

	selected := make([][]cell, len(d.shares))
	for i, share := range d.shares {
		selected[i] = cellsOf(d.Lookup, share.In)
	}

	for _, c := range d.cells {
		clusters := c.clusters
		c.clusters = nil
		for _, cluster := range clusters {
			place := slot{cluster, c.unit}
			name := place.name()
			c.clusters = append(c.clusters, name)
			s.clusters = append(s.clusters, name)
			s.slots[name] = place
			s.Clusters[name], s.drained[name], s.covered[name] = d.Clusters[cluster], d.drained[cluster], d.covered[cluster]

			for i, share := range d.shares {
				if slices.Contains(d.selected[i], cluster) && (!share.In.HasUnits() || hasUnit(selected[i], c.unit, cluster)) {
					s.selected[i] = append(s.selected[i], name)
				}
			}
		}
		s.cells = append(s.cells, c)
	}

	slices.SortFunc(s.clusters, func(a, b string) int {
		return cmp.Or(cmp.Compare(s.slots[a].cluster, s.slots[b].cluster), cmp.Compare(a, b))
	})
	s.findMoves()
	s.findRecoveries()
	return s
}

// hasUnit reports whether one of the cells belongs to a unit, and lies in a cluster.
func hasUnit(cells []cell, unit, cluster string) bool {
	return slices.ContainsFunc(cells, func(c cell) bool { return c.unit == unit && slices.Contains(c.clusters, cluster) })
}

// locate returns the cluster of one of w.clusters, and the ID that the workload has there.
func (w *workload) locate(place string) (cluster, id string) {
	if s, ok := w.slots[place]; ok {
		return s.cluster, manifest.CellID(w.total.Workload, s.unit)
	}
	return place, w.total.Workload
}
