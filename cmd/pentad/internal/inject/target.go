package inject

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/app"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/process"
)

// target is where the objects go.
type target struct {
	site  v1alpha1.Site
	cells manifest.Cells
	// namespace may be empty.
	namespace string
}

func checkName(flag, value string) error {
	if wrong := validation.IsDNS1123Label(value); len(wrong) > 0 {
		return process.Usagef("%s: %.64q is not a name: %s", flag, value, wrong[0])
	}
	return nil
}

// cellOf parses a value of --unit.
func cellOf(text string) v1alpha1.SiteCell {
	unit, stores, hasStores := strings.Cut(text, "=")
	if !hasStores {
		return v1alpha1.SiteCell{Unit: unit}
	}
	return v1alpha1.SiteCell{Unit: unit, Stores: strings.Split(stores, ",")}
}

func (f *flags) check() error {
	switch offline := f.center != ""; {
	case f.cluster == "":
		return process.Usagef("--cluster must name the Cluster that gets the objects")
	case offline && (f.region == "" || len(f.units) == 0):
		return process.Usagef("--center needs --region, and --unit UNIT=STORE for each of the cluster's cells")
	case offline && f.unitization != "":
		return process.Usagef("--unitization doesn't apply with --center: name the cells with --unit")
	case !offline && f.region != "":
		return process.Usagef("--region applies only with --center: the estate knows the cluster's region")
	}

	for _, flag := range [][2]string{
		{"--cluster", f.cluster}, {"--region", f.region}, {"--center", f.center}, {"--unitization", f.unitization}, {"--namespace", f.namespace},
	} {
		if err := checkName(flag[0], flag[1]); flag[1] != "" && err != nil {
			return err
		}
	}
	return f.checkUnits()
}

func (f *flags) checkUnits() error {
	var seen []string
	for _, text := range f.units {
		cell := cellOf(text)
		for _, name := range append([]string{cell.Unit}, cell.Stores...) {
			if err := checkName("--unit", name); err != nil {
				return err
			}
		}

		different := len(slices.Compact(slices.Sorted(slices.Values(cell.Stores))))
		switch {
		case slices.Contains(seen, cell.Unit):
			return process.Usagef("--unit: %s is there twice: remove one", cell.Unit)
		case f.center == "" && cell.Stores != nil:
			return process.Usagef("--unit: %s names stores, which applies only with --center: the estate knows them", text)
		case different != len(cell.Stores) || different > v1alpha1.MaxAdditionalStores+1:
			return process.Usagef("--unit: %.100s must name at most %d stores, and each once", text, v1alpha1.MaxAdditionalStores+1)
		}
		seen = append(seen, cell.Unit)
	}
	return nil
}

func (f *flags) target(cmd *cobra.Command) (to target, err error) {
	if f.center == "" {
		err = cli.Call(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			estate, err := app.ReadEstate(cmd.Context(), c)
			if err == nil {
				to, err = f.targetIn(estate)
			}
			return err
		})(cmd, nil)
	} else {
		err = cli.RefuseKubeconfig(cmd, "with --center, the flags replace the estate")
		to.site = v1alpha1.Site{Cluster: f.cluster, Region: f.region, Center: f.center}
		for _, text := range f.units {
			to.site.Cells = append(to.site.Cells, cellOf(text))
		}
	}

	// No order moves these objects, so every cell has all of them, and the sidecars take turns.
	for i := range to.site.Cells {
		to.site.Cells[i].Active, to.site.Cells[i].Chosen = true, true
	}
	slices.SortFunc(to.site.Cells, func(a, b v1alpha1.SiteCell) int { return cmp.Compare(a.Unit, b.Unit) })

	to.namespace = f.namespace
	to.cells.SidecarImage = cmp.Or(f.sidecarImage, to.cells.SidecarImage)
	to.cells.EnvoyImage = cmp.Or(f.envoyImage, to.cells.EnvoyImage)
	return to, err
}

func (f *flags) targetIn(estate v1alpha1.Lookup) (to target, _ error) {
	cluster, ok := v1alpha1.Get[*v1alpha1.Cluster](estate, f.cluster)
	if !ok {
		return to, process.Usagef("--cluster: the estate has no Cluster %s: see pentad status", f.cluster)
	}
	to.site = v1alpha1.Site{Cluster: cluster.Name, Center: cluster.Spec.Center}
	if center, ok := estate.Center(cluster.Spec.Center); ok {
		to.site.Region = center.Spec.Region
	}
	to.cells.SidecarImage, to.cells.EnvoyImage = v1alpha1.InjectedImages(estate)

	for u := range estate.Unitizations() {
		if f.unitization != "" && f.unitization != u.Name {
			continue
		}
		v1alpha1.ClusterSelector{Unitization: u.Name}.EachCell(estate, func(unit *v1alpha1.Unit, _ string, clusters []string) {
			if slices.Contains(clusters, f.cluster) && (len(f.units) == 0 || slices.Contains(f.units, unit.Name)) {
				to.site.Cells = append(to.site.Cells, v1alpha1.SiteCell{Unit: unit.Name, Unitization: u.Name, Stores: unit.AllStores()})
			}
		})
	}

	cells := to.site.Cells
	for _, unit := range f.units {
		if !slices.ContainsFunc(cells, func(c v1alpha1.SiteCell) bool { return c.Unit == unit }) {
			return to, process.Usagef("--unit: %s has no cell in the Kubernetes cluster %s: correct the flags, or the Unitization", unit, f.cluster)
		}
	}
	if len(cells) == 0 {
		return to, process.Usagef("no cell is in the Kubernetes cluster %s: correct --cluster or --unitization", f.cluster)
	}
	if first, last := cells[0].Unitization, cells[len(cells)-1].Unitization; first != last {
		return to, process.Usagef("cluster %s has cells of the Unitizations %s and %s: choose one with --unitization", f.cluster, first, last)
	}
	return to, nil
}
