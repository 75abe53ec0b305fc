package manifest

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
)

// orderedRun returns where a workload runs as far as the orders decide that. An injected workload that runs all the time exists in every
// cell, and its sidecar starts the program. So a standby is ready before a move, and a cluster that is cut off stops without an order.
func orderedRun(object *unstructured.Unstructured) Run {
	if Injected(object) && !slices.Contains([]string{kindCronJob, "Job.batch"}, kindOf(object)) {
		return RunEverywhere
	}
	return RunOf(object)
}

// checkSingle refuses a workload with RunSingle that would run several pods, unless its sidecars elect one.
func (c Content) checkSingle(object *unstructured.Unstructured) error {
	if orderedRun(object) != RunSingle {
		return nil
	}

	several := kindOf(object) == "DaemonSet.apps"
	if kind, ok := c.Kind(object); ok {
		replicas, _ := replicasAt(object, kind.Replicas) // the caller has checked the number
		several = replicas > 1
	}
	if several {
		return fmt.Errorf("%s is single, but the workload has several pods; give it one replica, choose active, or add the annotation %s",
			RunIn, Inject)
	}
	return nil
}

// checkAutoscalers refuses an autoscaler for a workload that must have one pod.
func checkAutoscalers(objects []*unstructured.Unstructured) error {
	scaled := map[string]string{}
	for _, object := range objects {
		if reference, target := scaleTarget(object); reference != nil && kindOf(object) != kindVerticalAutoscaler {
			scaled[target] = ID(object)
		}
	}

	for _, object := range objects {
		if autoscaler := scaled[placedID(object)]; autoscaler != "" && orderedRun(object) == RunSingle {
			return fmt.Errorf("%s is single, but %s would give it several pods; remove that, or choose active", ID(object), autoscaler)
		}
	}
	return nil
}

// takeTurns returns the objects that exist at a site, and a scale of 0 for each workload that must not run there now.
// A CronJob is left out, and not suspended: Kubernetes starts the last missed run as soon as a suspension ends.
func (c Content) takeTurns(
	objects []*unstructured.Unstructured, site *v1alpha1.Site,
) (kept []*unstructured.Unstructured, stopped []v1alpha1.Scale) {
	for _, object := range objects {
		run := orderedRun(object)
		if run == RunSingle {
			preventOverlap(object)
		}

		_, hasReplicas := c.Kind(object)
		switch {
		case hasTurn(run, unitOf(object), site):
		case hasReplicas:
			stopped = append(stopped, v1alpha1.Scale{Workload: ID(object)})
		default:
			continue
		}
		kept = append(kept, object)
	}
	return kept, stopped
}

// hasTurn reports whether a unit's workload runs at a site. A workload that all cells share has no unit,
// and runs if any of them has the turn.
func hasTurn(run Run, unit string, site *v1alpha1.Site) bool {
	return run == RunEverywhere || slices.ContainsFunc(site.Cells, func(cell v1alpha1.SiteCell) bool {
		return (unit == "" || unit == cell.Unit) && (cell.Chosen || run == RunActive && cell.Active)
	})
}

// preventOverlap keeps Kubernetes itself from running two pods of a workload that is declared single.
func preventOverlap(object *unstructured.Unstructured) {
	spec, _ := object.Object["spec"].(map[string]any)
	switch {
	case Annotation(object, RunIn) == "" || spec == nil:
	case kindOf(object) == "Deployment.apps":
		spec["strategy"] = map[string]any{"type": "Recreate"}
	case kindOf(object) == kindCronJob && spec["concurrencyPolicy"] != "Replace":
		spec["concurrencyPolicy"] = "Forbid"
	}
}

// OffTurn is a workload that doesn't run at a site now.
type OffTurn struct {
	// Object is what Render returns for it when its turn comes.
	Object *unstructured.Unstructured
	// Units has the units that would start it, if it is single. Otherwise it is nil.
	Units []string
}

// OffTurn returns the workloads of a variant that Render stops or leaves out, because it isn't their turn.
func (c Content) OffTurn(v v1alpha1.Variant) (all []OffTurn, _ error) {
	if c.Cells == nil || v.Site == nil {
		return nil, nil
	}

	site := v.Site
	v.Site, v.Scales = site.DeepCopy(), nil
	for i := range v.Site.Cells {
		v.Site.Cells[i].Chosen = true
	}
	objects, err := c.Render(v)

	for _, object := range objects {
		run, unit := orderedRun(object), unitOf(object)
		if hasTurn(run, unit, site) {
			continue
		}

		off := OffTurn{Object: object}
		for _, cell := range site.Cells {
			if run == RunSingle && (unit == "" || unit == cell.Unit) {
				off.Units = append(off.Units, cell.Unit)
			}
		}
		all = append(all, off)
	}
	return all, err
}
