package catalog

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Units describes how a service is bound to units. Like the Service, it is immutable and shared.
type Units struct {
	// Unitization is the name of the Unitization that binds the service.
	Unitization string
	// Type is the type of the binding: Sharded or Global.
	Type v1alpha1.UnitType
	// Reads holds the methods that change nothing, as declared: /package.Service/Method, /package.Service/*, or like GET /orders/*.
	Reads []string
	// Shards is the number of shards. If there is only one, callers don't name it.
	Shards int
	// Header is the metadata key with the sharding key. It is empty if there is none.
	Header string
	// Epoch is the epoch of the map's last change. It is 0 if the service refuses calls.
	Epoch uint64
	// Ranges is the ownership map: sorted and disjoint, with every shard once. It is empty if the service refuses
	// calls.
	Ranges []Range
	// Wanted holds the names of the cells to which a switchover is about to move shards, sorted.
	Wanted []string
	// Cells holds the candidates: every cell of every unit, by name.
	Cells []*Cell
	// Hold says that guards keep the requests for frozen shards waiting, so that routes must not refuse them.
	Hold bool
	// Refused is why no call may be routed: the records don't say which unit owns the shards. It is empty if they do.
	Refused string
}

// Range is a range of shards with its owner.
type Range struct {
	// From and To are the first and the last shard.
	From, To int
	Unit     string
	// Cells holds the names of the cells that accept writes, sorted. If it is empty, no cell does.
	Cells []string
	// Frozen is true if the range accepts only reads.
	Frozen bool
	// Since is the epoch of the range's last change of owner, cells or state.
	Since uint64
}

// Cell is a unit's deployment in one center, limited to one service.
type Cell struct {
	// Name is <unit>.<center>.
	Name, Unit string
	Type       v1alpha1.UnitType
	// Region is empty if the center has no Center object.
	Center, Region string
	// Clusters holds the clusters in which the cell runs, by name. They contain only the slices that name the cell's
	// unit or no unit.
	Clusters []ClusterEndpoints
}

// Since returns the highest epoch of the ranges, or 0 if there are none. Everything that is rendered for the service is
// at least that new.
func (u *Units) Since() uint64 {
	var highest uint64
	if u != nil {
		for _, r := range u.Ranges {
			highest = max(highest, r.Since)
		}
	}
	return highest
}

// Cell returns a candidate by its name, or nil if there is none with that name.
func (u *Units) Cell(name string) *Cell {
	at := slices.IndexFunc(u.Cells, func(c *Cell) bool { return c.Name == name })
	if at < 0 {
		return nil
	}
	return u.Cells[at]
}

// CellsIn returns the cells that include a cluster. It finds none for a cluster that doesn't export the service.
func (u *Units) CellsIn(cluster string) (cells []*Cell) {
	for _, cell := range u.Cells {
		if cell.includes(cluster) {
			cells = append(cells, cell)
		}
	}
	return cells
}

// HasCell reports whether one of CellsIn belongs to a unit.
func (u *Units) HasCell(unit, cluster string) bool {
	return slices.ContainsFunc(u.Cells, func(cell *Cell) bool { return cell.Unit == unit && cell.includes(cluster) })
}

func (c *Cell) includes(cluster string) bool {
	return slices.ContainsFunc(c.Clusters, func(of ClusterEndpoints) bool { return of.Cluster == cluster })
}

// Alike reports whether two bindings differ only in the cells' endpoints and in the wanted cells.
func (u *Units) Alike(o *Units) bool {
	if u == nil || o == nil || u == o {
		return u == o
	}
	return u.Unitization == o.Unitization && u.Type == o.Type && u.Shards == o.Shards && u.Header == o.Header &&
		u.Epoch == o.Epoch && u.Refused == o.Refused && u.Hold == o.Hold && slices.Equal(u.Reads, o.Reads) &&
		slices.EqualFunc(u.Ranges, o.Ranges, Range.equal) && slices.EqualFunc(u.Cells, o.Cells, (*Cell).samePlace)
}

func (u *Units) equal(o *Units) bool {
	if u == nil || o == nil || u == o {
		return u == o
	}
	return u.Alike(o) && slices.Equal(u.Wanted, o.Wanted) && slices.EqualFunc(u.Cells, o.Cells, (*Cell).equal)
}

func (r Range) equal(o Range) bool {
	return r.From == o.From && r.To == o.To && r.Unit == o.Unit && r.Frozen == o.Frozen && r.Since == o.Since &&
		slices.Equal(r.Cells, o.Cells)
}

func (c *Cell) samePlace(o *Cell) bool {
	return c == o || c.Name == o.Name && c.Unit == o.Unit && c.Type == o.Type && c.Center == o.Center &&
		c.Region == o.Region
}

func (c *Cell) equal(o *Cell) bool {
	return c == o || c.samePlace(o) &&
		slices.EqualFunc(c.Clusters, o.Clusters, func(a, b ClusterEndpoints) bool { return a.equal(&b) })
}

// Rules contains what clients and guards must know about one Unitization: which key belongs to which shard, and which
// methods of which services change nothing.
type Rules struct {
	Unitization string
	// Spec is immutable and shared.
	Spec *v1alpha1.UnitizationSpec
	// Services holds the services that no other Unitization binds too.
	Services []v1alpha1.ServiceBinding
}

// declaredCluster is the part of a Cluster that the catalog uses.
type declaredCluster struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              v1alpha1.ClusterSpec `json:"spec"`
	// bounds follow from the spec. They are the same value as long as they say the same.
	bounds *Bounds
}
