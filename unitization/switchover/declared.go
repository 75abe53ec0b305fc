package switchover

import "slices"

// World contains the declared objects, as far as plans need them.
type World struct {
	Centers      map[string]Center
	Unitizations map[string]Unitization
	Stores       map[string]StoreBaseline
}

// Center is a declared center.
type Center struct {
	Region string
	Full   bool
	// Open centers accept units, unless they are Drained.
	Open, Drained bool
}

// takes reports whether units may move into the center.
func (c Center) takes() bool { return c.Full && c.Open && !c.Drained }

// Unitization is a declared Unitization, with its baseline.
type Unitization struct {
	Shards int
	Units  []Unit
}

// Unit is a declared unit.
type Unit struct {
	Name string
	// Owns says whether the unit may own shards, as Sharded and Global units may.
	Owns     bool
	Baseline []Shards
	// Cells are in the declared order, which is the order of preference.
	Cells []Cell
	Store string
	// AdditionalStores are the unit's other stores, sorted.
	AdditionalStores []string
}

// Shards is an inclusive range.
type Shards struct{ From, To int }

// Cell is a declared cell.
type Cell struct {
	Center  string
	Standby bool
}

// StoreBaseline is a declared store.
type StoreBaseline struct {
	Primary string
	// Keepers says that keepers drive the members, so that Pentad decides how many standbys a commit waits for.
	Keepers bool
}

// Request contains the fields of a switchover's spec. Exactly one of EvacuateRegion, EvacuateCenter, Moves and ToBaseline is set,
// or none if Stores is.
type Request struct {
	Mode           Mode
	EvacuateRegion string
	EvacuateCenter string
	Moves          []MoveRequest
	ToBaseline     bool
	AcceptDataLoss bool
	// Facts maps stores to what an operator confirmed of their old primary.
	Facts      map[string]Fact
	Supersedes string
	// Stores are the entries of spec.stores.
	Stores []StoreRequest
	// WithoutStandby names the synchronous stores that open without waiting for a standby.
	WithoutStandby []string
	// Unitizations limits an evacuation or a return to the baseline. Empty: all.
	Unitizations []string
	// HashTerms makes the plan of a Disaster include its Terms. Servers below level 5 don't know them.
	HashTerms bool
}

// StoreRequest is one entry of spec.stores.
type StoreRequest struct{ Store, ToPrimary string }

// MoveRequest is one entry of spec.moves.
type MoveRequest struct {
	Unitization, Unit, ToUnit string
	Shards                    []Shards
	ToCenters                 []string
	ToPrimary                 string
}

// beside returns the cells of a unit that take writes while its store's primary is in center. If one of cells is in that center,
// they stay as they are. Otherwise it is the unit's cell in that center, if the unit has one and the center accepts units.
func (w World) beside(unit Unit, center string, cells []string) []string {
	there := CellName(unit.Name, center)
	has := slices.ContainsFunc(unit.Cells, func(c Cell) bool { return c.Center == center })
	if slices.Contains(cells, there) || !has || !w.Centers[center].takes() {
		return cells
	}
	return []string{there}
}

// unit finds a unit of a Unitization.
func (w World) unit(unitization, name string) (Unit, bool) {
	units := w.Unitizations[unitization].Units
	i := slices.IndexFunc(units, func(u Unit) bool { return u.Name == name })
	if i < 0 {
		return Unit{}, false
	}
	return units[i], true
}
