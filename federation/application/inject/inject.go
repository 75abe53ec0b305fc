// Package inject adds Pentad's sidecar to pod templates, and leads their Services to its guard. It does no I/O. See DESIGN.md.
package inject

import (
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Limits.
const (
	// MaxWorkloads limits the injected workloads of one cluster. Each cell's copy counts.
	MaxWorkloads = 500
	// MaxContainers limits the containers of an injected pod, with its init containers.
	MaxContainers = 64
	// MaxPorts limits the ports of an injected pod, and the ports of Services that lead to its guard.
	MaxPorts = 100
)

// Site is the cluster that gets the objects.
type Site struct {
	Cluster, Region, Center string
	// SidecarImage and EnvoyImage are the defaults. They may be empty.
	SidecarImage, EnvoyImage string
}

// Workload is an object with pod templates.
type Workload struct {
	Object *unstructured.Unstructured
	// Templates are parts of Object.
	Templates []map[string]any
	// Declared is the ID of the object that the user has written, and Name is its name. Object may be a cell's copy of it.
	Declared, Name string
	// Inject asks for the sidecar. The other fields count only with it.
	Inject bool
	// When is "active" or "single" if the command must be wrapped, and otherwise empty.
	When string
	Unit string
	// Stores are the unit's Stores, in the order of the Unitization.
	Stores []string
}

// Into changes the workloads that ask for the sidecar, and the Services and NetworkPolicies among objects that lead to them. workloads
// must also have those that don't ask. After an error, the objects are of no use.
func Into(objects []*unstructured.Unstructured, workloads []Workload, site Site) error {
	if !slices.ContainsFunc(workloads, func(w Workload) bool { return w.Inject }) {
		return nil
	}

	services, err := readServices(objects)
	if err != nil {
		return err
	}

	// All plans are made before the first change, because cells share their Services.
	var plans []*plan
	for _, w := range workloads {
		if !w.Inject {
			continue
		}
		if len(plans) == MaxWorkloads {
			return fmt.Errorf("cluster %s would get more than %d injected workloads; split the Application", site.Cluster, MaxWorkloads)
		}

		p, err := newPlan(w, services, site)
		if err != nil {
			return fmt.Errorf("%s: %w", w.Declared, err)
		}
		plans = append(plans, p)
	}

	if err := checkRoutes(plans, workloads); err != nil {
		return err
	}
	for _, p := range plans {
		p.writePod()
		p.leadToGuard(objects)
	}
	return nil
}

// plan has all decisions about one workload.
type plan struct {
	Workload
	options
	site Site
	pod  *pod
	// main is the application's container.
	main *container
	// entry is nil if the pod takes no calls through the guard.
	entry *entry
}

func newPlan(w Workload, services []*service, site Site) (_ *plan, err error) {
	if len(w.Templates) != 1 {
		return nil, fmt.Errorf("it has %d pod templates, but injection needs exactly one; split the workload", len(w.Templates))
	}

	p := &plan{Workload: w, site: site}
	if p.pod, err = readPod(w.Templates[0]); err != nil {
		return nil, err
	}
	if p.options, err = readOptions(w, site); err != nil {
		return nil, err
	}
	if err := p.checkPod(); err != nil {
		return nil, err
	}
	if p.entry, err = p.findEntry(services); err != nil {
		return nil, err
	}
	if p.main, err = p.findMain(); err != nil {
		return nil, err
	}
	return p, errors.Join(p.checkPorts(), p.checkWrapping(), p.checkEnvoy())
}
