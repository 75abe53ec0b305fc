package console

import (
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// mapLane is one unit across all centers.
type mapLane struct {
	unitization string
	unit        v1alpha1.Unit
	cells       []mapCell
	// tone is the worst tone of its cells.
	tone tone
	// moving says that its arrows are a running switchover. Otherwise they lead from the baseline to the active cells.
	moving bool
}

// mapCell is a unit in one center. word is empty if the unit has no cell there.
type mapCell struct {
	tone tone
	word string
	// shards is empty unless the cell is active.
	shards []v1alpha1.ShardRange
	// primaries names the unit's stores that have their primary here.
	primaries []string
	// west and east say that an arrow crosses that side. arrives is "from-west" or "from-east" if an arrow ends here.
	west, east bool
	arrives    string
}

// lanes returns the units that the user searches for. They keep their order while they fit on one page; otherwise problems come first.
func (e *estate) lanes(v *view, m *estateMap) (all []mapLane) {
	outages, moves := map[string][]answers.Outage{}, map[string][]v1alpha1.PlannedMove{}
	for _, o := range e.outages.List {
		if o.Kind == v1alpha1.KindUnitization {
			outages[o.Unit] = append(outages[o.Unit], o)
		}
	}
	for _, s := range e.switchovers {
		if s.Status.Phase.Running() {
			for _, move := range s.Status.Plan {
				moves[move.ToUnit] = append(moves[move.ToUnit], move)
			}
		}
	}
	for _, u := range e.unitizations {
		for _, unit := range u.Spec.Units {
			if v.Matches(u.Name, unit.Name) {
				lane := e.lane(m, u, unit, outages[unit.Name])
				lane.drawMoves(m, moves[unit.Name])
				all = append(all, lane)
			}
		}
	}
	order := []v1alpha1.UnitType{v1alpha1.UnitSharded, v1alpha1.UnitGlobal, v1alpha1.UnitCity}
	slices.SortStableFunc(all, func(a, b mapLane) int { return slices.Index(order, a.unit.Type) - slices.Index(order, b.unit.Type) })
	if len(all) > pageSize {
		slices.SortStableFunc(all, func(a, b mapLane) int { return worstFirst(a.tone, b.tone) })
	}
	return all
}

func (e *estate) lane(m *estateMap, u *v1alpha1.Unitization, unit v1alpha1.Unit, outages []answers.Outage) mapLane {
	lane := mapLane{unitization: u.Name, unit: unit, cells: make([]mapCell, len(m.centers)), tone: neutral}
	idle := msg("Stands by")
	if !unit.Type.Owns() {
		idle = msg("Read copy")
	}
	for _, cell := range unit.Cells {
		if at, ok := m.column[cell.Center]; ok {
			lane.cells[at] = mapCell{tone: neutral, word: idle}
			if m.centers[at].lost {
				lane.cells[at].word = msg("No contact")
			}
		}
	}
	for _, name := range unit.AllStores() {
		if i, ok := findNamed(e.stores, name); ok {
			if at, ok := m.column[e.stores[i].Status.Primary]; ok {
				lane.cells[at].primaries = append(lane.cells[at].primaries, name)
			}
		}
	}
	for _, r := range u.Status.Ranges {
		if r.Unit != unit.Name {
			continue
		}
		for _, at := range m.columnsOf(r.Cells) {
			t, word := e.rangeState(r, outages, m.centers[at].lost)
			lane.cells[at].own(r.ShardRange, t, word)
			lane.tone = slices.MinFunc([]tone{lane.tone, t}, worstFirst)
		}
	}
	return lane
}

// rangeState says whether some shards take writes in one of their active cells.
func (e *estate) rangeState(r v1alpha1.OwnedRange, outages []answers.Outage, lost bool) (tone, string) {
	at := slices.IndexFunc(outages, func(o answers.Outage) bool {
		return slices.ContainsFunc(o.Shards, func(s answers.Shards) bool { return s.From <= int(r.To) && int(r.From) <= s.To })
	})
	switch {
	case e.blind:
		return unknown, msg("Unknown")
	case !lost && (r.State != v1alpha1.RangeOpen || at >= 0 && outages[at].Reason == answers.OutageMoving):
		return warn, msg("Frozen")
	case at >= 0 && outages[at].Reason == answers.OutageTwoWriters:
		return bad, msg("Data at risk")
	case r.State != v1alpha1.RangeOpen, at >= 0 && !outages[at].Unknown:
		return bad, msg("No writes")
	case at >= 0 || lost:
		return unknown, msg("Unknown")
	}
	return good, msg("Takes writes")
}

// own adds shards to a cell, which shows the worst state of its shards.
func (c *mapCell) own(shards v1alpha1.ShardRange, t tone, word string) {
	if worstFirst(t, c.tone) < 0 || c.word == "" {
		c.tone, c.word = t, word
	}
	if n := len(c.shards); n > 0 && c.shards[n-1].To+1 == shards.From {
		c.shards[n-1].To = shards.To
	} else {
		c.shards = append(c.shards, shards)
	}
}

// columnsOf returns the columns of cells, whose names are UNIT.CENTER.
func (m *estateMap) columnsOf(cells []string) (columns []int) {
	for _, name := range cells {
		_, center, _ := strings.Cut(name, ".")
		if at, ok := m.column[center]; ok {
			columns = append(columns, at)
		}
	}
	return columns
}

func (l *mapLane) drawMoves(m *estateMap, moves []v1alpha1.PlannedMove) {
	for _, move := range moves {
		l.moving = true
		l.drawArrows(m.columnsOf(move.Cells), m.columnsOf(move.ToCells))
		for _, at := range m.columnsOf(move.ToCells) {
			if c := &l.cells[at]; c.shards == nil {
				c.tone, c.word = busy, msg("Taking over")
			}
		}
	}
	if l.moving {
		return
	}
	var home, active []int
	for _, cell := range l.unit.Cells {
		at, ok := m.column[cell.Center]
		if ok && l.cells[at].shards != nil {
			active = append(active, at)
		} else if ok && !cell.Standby {
			home = append(home, at)
		}
	}
	l.drawArrows(home, active)
	for _, at := range home {
		if active != nil {
			l.cells[at].word = msg("Moved away")
		}
	}
}

// drawArrows connects the columns that shards leave with the columns that they have afterwards.
func (l *mapLane) drawArrows(before, after []int) {
	for _, from := range before {
		if slices.Contains(after, from) {
			continue
		}
		for _, to := range after {
			for at := min(from, to); at < max(from, to); at++ {
				l.cells[at].east, l.cells[at+1].west = true, true
			}
			if l.cells[to].arrives = "from-west"; to < from {
				l.cells[to].arrives = "from-east"
			}
		}
	}
}

// label names the shards of an active cell, or counts them if they are scattered.
func (c mapCell) label(v *view, unit v1alpha1.Unit) string {
	if unit.Type == v1alpha1.UnitGlobal {
		return v.T("All")
	}
	var parts []string
	var count int32
	for _, r := range c.shards {
		text := fmt.Sprint(r.From)
		if r.To > r.From {
			text += fmt.Sprint("–", r.To)
		}
		parts, count = append(parts, text), count+r.To-r.From+1
	}
	if len(parts) > 2 {
		return v.T("%d shards", count)
	}
	return strings.Join(parts, ", ")
}
