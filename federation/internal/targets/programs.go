package targets

import (
	"cmp"
	"fmt"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/internal/foundation/podconfig"
)

// Programs says whether the instances of a service really serve. One under pentad run is also ready while it only holds requests.
type Programs struct {
	serving bool
	// idle describes a program that doesn't serve, and doubtful one that may have the wrong address for its store, or has not reported.
	idle, doubtful string
}

// ProgramsOf returns the Programs of a service, or of its part in a cell.
func ProgramsOf(s *catalog.Service) Programs { return instancesOf(s).programs }

func programOf(cluster string, labels map[string]string, ready bool) Programs {
	// An agent that has just started knows no state yet. That must not count as an outage.
	if state := labels[v1alpha1.LabelNotServing]; state == podconfig.Unreported {
		return Programs{doubtful: fmt.Sprintf("has not told the agent of cluster %s whether it serves: read its log there", cluster)}
	} else if state != "" {
		return Programs{idle: fmt.Sprintf("is not serving in cluster %s (%s): read its log there", cluster, state)}
	}
	if store := labels[v1alpha1.LabelUnusedStore]; store != "" {
		return Programs{doubtful: fmt.Sprintf("has never connected to the local address of store %s in cluster %s: correct its "+
			"configuration there, or send it a request that needs the store", store, cluster)}
	}
	return Programs{serving: ready}
}

// With returns the Programs of the instances of both.
func (p Programs) With(other Programs) Programs {
	return Programs{serving: p.serving || other.serving, idle: cmp.Or(p.idle, other.idle), doubtful: cmp.Or(p.doubtful, other.doubtful)}
}

// Problem returns an empty string unless there are programs, and none is known to serve. unknown says that one may serve all the same.
func (p Programs) Problem(service string) (text string, unknown bool) {
	if text = cmp.Or(p.doubtful, p.idle); p.serving || text == "" {
		return "", false
	}
	return "the program of service " + service + " " + text, p.doubtful != ""
}

// NotServing describes a service whose program should serve after a move, and isn't known to. It returns an empty string if there is none.
func (c Cells) NotServing(plan []v1alpha1.PlannedMove) string {
	for _, m := range plan {
		for _, service := range c.bound[m.Unitization] {
			var all Programs
			for _, name := range m.ToCells {
				all = all.With(c.cells[Target{name, service}].programs)
			}
			if problem, _ := all.Problem(service); problem != "" {
				return problem
			}
		}
	}
	return ""
}
