package placement

import (
	"fmt"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Ungranted returns why injected pods would get no certificate for a cell in one of some clusters, or an empty string.
// A standby without replicas wouldn't show that until a move needs it.
func Ungranted(in Input, clusters ...string) string {
	where := in.Application.Spec.Placement
	if where == nil || len(in.Layout.Accounts) == 0 {
		return ""
	}

	sites := newDivision(in).placedSites()
	for cluster := range in.Lookup.Clusters() {
		site := sites[cluster.Name]
		if site == nil || !slices.Contains(clusters, cluster.Name) {
			continue
		}

		for _, cell := range site.Cells {
			for _, account := range in.Layout.Accounts {
				granted := slices.ContainsFunc(cluster.Spec.Workloads, func(w v1alpha1.ClusterWorkload) bool {
					return w.Namespace == account.Namespace && w.ServiceAccount == account.Name &&
						(slices.Contains(w.Unitizations, cell.Unitization) || slices.Contains(w.Names, "cell/"+site.Cell(cell.Unit)))
				})
				if !granted {
					return fmt.Sprintf("injected pods get no certificate for cell %s: an admin must add {namespace: %s, serviceAccount: %s, "+
						"unitizations: [%s]} to spec.workloads of Cluster %s",
						site.Cell(cell.Unit), account.Namespace, account.Name, cell.Unitization, cluster.Name)
				}
			}
		}
	}
	return ""
}
