package inject

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"

	"pentad.dev/pentad/internal/foundation/podconfig"
)

// Rendered is what one cluster gets of a release, after Into. Of Workloads, only Object, Templates and Declared count.
type Rendered struct {
	Objects   []*unstructured.Unstructured
	Workloads []Workload
}

// CheckChange refuses a release whose Service would lose the pods that run now, before the injected ones are ready. That happens if the
// Service has named their port by its number, and they lack the name that it gets now.
func CheckChange(before, after Rendered) error {
	guarded := map[string]bool{}
	for _, w := range after.Workloads {
		for _, port := range mapsAt(w.Templates[0], "spec", "containers", "ports") {
			if fmt.Sprint(port["containerPort"]) == fmt.Sprint(podconfig.PortCallers) {
				guarded[fmt.Sprint(port["name"])] = true
			}
		}
	}
	if len(guarded) == 0 {
		return nil
	}

	running, _ := readServices(before.Objects) // a Service of wrong types doesn't exist
	next, _ := readServices(after.Objects)
	for _, old := range running {
		i := slices.IndexFunc(next, func(s *service) bool {
			return s.object.GetName() == old.object.GetName() && namespaceOf(s.object) == namespaceOf(old.object)
		})
		if i < 0 {
			continue
		}

		for _, port := range next[i].spec.Ports {
			if name := port.TargetPort.StrVal; guarded[name] {
				if err := old.checkName(port.Port, name, before.Workloads); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// checkName returns an error if a port of the Service leads by number to pods that have no port of this name.
func (s *service) checkName(number int32, name string, workloads []Workload) error {
	r := route{s, slices.IndexFunc(s.spec.Ports, func(port corev1.ServicePort) bool { return port.Port == number })}
	if r.index < 0 || r.target().Type == intstr.String {
		return nil
	}

	for _, w := range workloads {
		p, err := readPod(w.Templates[0])
		if err != nil || p.ends() || !s.selects(w.Object, p) {
			continue
		}
		if _, owner := p.find(intstr.FromString(name)); owner == nil {
			return fmt.Errorf("the Service %s would lose the running pods of %s before the injected ones are ready; give their container port %d "+
				"a name in a release without the injection first, and keep that name", s.object.GetName(), w.Declared, r.target().IntVal)
		}
	}
	return nil
}
