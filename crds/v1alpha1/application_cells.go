package v1alpha1

import "k8s.io/apimachinery/pkg/util/validation/field"

// CellsLevel is the lowest level at which Applications render workloads for each cell, inject sidecars, and run hooks.
const CellsLevel = 6

// LabelUnit names the unit of a pod, or of an instance in a registry. With the cluster's center, it gives the cell.
const LabelUnit = "pentad.dev/unit"

// maxImage limits the name of an image, as registries do for its repository, tag and digest together.
const maxImage = 512

// Site is the cluster that gets a Variant.
type Site struct {
	// cluster is the name of the Cluster.
	Cluster string `json:"cluster"`
	// region is its region.
	Region string `json:"region"`
	// center is its center.
	Center string `json:"center"`
	// cells are the application's cells in that cluster, sorted by unit.
	// +optional
	// +listType=atomic
	Cells []SiteCell `json:"cells,omitempty"`
}

// SiteCell is a cell in a Site.
type SiteCell struct {
	// unit is the cell's unit.
	Unit string `json:"unit"`
	// unitization is the Unitization of that unit.
	Unitization string `json:"unitization"`
	// stores are the Stores of that unit.
	// +optional
	// +listType=atomic
	Stores []string `json:"stores,omitempty"`
	// overrides has the indexes of the release's overrides that apply to this cell's workloads.
	// +optional
	// +listType=atomic
	Overrides []int32 `json:"overrides,omitempty"`
	// active says that the cell serves shards, so workloads with "pentad.dev/run: active" run in it.
	// +optional
	Active bool `json:"active,omitempty"`
	// chosen says that this cluster runs the unit's workloads with "pentad.dev/run: single".
	// +optional
	Chosen bool `json:"chosen,omitempty"`
}

// Cell returns the name of a unit's cell at this site, such as rz01.hz-a.
func (s *Site) Cell(unit string) string { return unit + "." + s.Center }

// InjectedImages returns the images that the Estate declares for injected containers. They may be empty.
func InjectedImages(lookup Lookup) (sidecar, envoy string) {
	if estate, ok := Get[*Estate](lookup, EstateName); ok && estate.Spec.Workloads != nil {
		return estate.Spec.Workloads.SidecarImage, estate.Spec.Workloads.EnvoyImage
	}
	return "", ""
}

func validatePerCell(path *field.Path, spec *ApplicationSpec) field.ErrorList {
	if spec.PerCell && spec.Placement != nil && !spec.Placement.HasUnits() {
		return field.ErrorList{field.Invalid(path, true, "needs cells: set unitization, units or cells in spec.placement")}
	}
	return nil
}

func validateImage(path *field.Path, image string) field.ErrorList {
	if len(image) > maxImage {
		return field.ErrorList{field.TooLong(path, "", maxImage)}
	}
	for _, r := range image {
		if r <= ' ' || r > '~' {
			return field.ErrorList{field.Invalid(path, image, "must be the name of an image, without spaces, as in registry.example/pentad:1.0.0")}
		}
	}
	return nil
}
