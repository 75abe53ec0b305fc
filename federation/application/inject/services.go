package inject

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"pentad.dev/pentad/internal/foundation/podconfig"
)

// GuardPortName names the guard's port if the application's port has no name.
const GuardPortName = "pentad-guard"

// service is a Service, as it was before injection.
type service struct {
	object   *unstructured.Unstructured
	spec     corev1.ServiceSpec
	exported bool
}

// route is one port of a Service.
type route struct {
	*service
	index int
}

// entry is the application's port that gets the guard.
type entry struct {
	port corev1.ContainerPort
	// owner declares the port. It may be nil.
	owner *container
	// service is the name of the Service that stands for the pods in the catalog.
	service string
	routes  []route
}

// name returns the name of the guard's port. It takes over the application's name, so a Service leads old pods to the application and
// new pods to the guard.
func (e *entry) name() string { return cmp.Or(e.port.Name, GuardPortName) }

func namespaceOf(object *unstructured.Unstructured) string {
	return cmp.Or(object.GetNamespace(), metav1.NamespaceDefault)
}

func kindOf(object *unstructured.Unstructured) string {
	return object.GroupVersionKind().GroupKind().String()
}

func readServices(objects []*unstructured.Unstructured) (services []*service, _ error) {
	exports := map[[2]string]bool{}
	for _, object := range objects {
		if kindOf(object) == "ServiceExport.multicluster.x-k8s.io" {
			exports[[2]string{namespaceOf(object), object.GetName()}] = true
		}
	}

	for _, object := range objects {
		if kindOf(object) != "Service" {
			continue
		}

		s := &service{object: object, exported: exports[[2]string{namespaceOf(object), object.GetName()}]}
		if err := decode(object.Object["spec"], &s.spec); err != nil {
			return nil, fmt.Errorf("the Service %s has a field of a wrong type: %w", object.GetName(), err)
		}
		services = append(services, s)
	}
	return services, nil
}

func (s *service) selects(object *unstructured.Unstructured, p *pod) bool {
	return len(s.spec.Selector) > 0 && s.spec.Type != corev1.ServiceTypeExternalName && namespaceOf(s.object) == namespaceOf(object) &&
		labels.SelectorFromValidatedSet(s.spec.Selector).Matches(labels.Set(p.Metadata.Labels))
}

func (r route) target() intstr.IntOrString {
	port := r.spec.Ports[r.index]
	if port.TargetPort.IntVal == 0 && port.TargetPort.StrVal == "" {
		return intstr.FromInt32(port.Port)
	}
	return port.TargetPort
}

// reaches returns the number of the pod's port to which the route leads, or 0. A Job's pods often share the labels of a server by
// accident, so they count only if they declare the port.
func (r route) reaches(p *pod) int32 {
	port, owner := p.find(r.target())
	if !isTCP(r.spec.Ports[r.index].Protocol) || owner == nil && p.ends() {
		return 0
	}
	return port.ContainerPort
}

// findEntry returns nil if the pod gets no guard.
func (p *plan) findEntry(services []*service) (*entry, error) {
	if p.port == noPort {
		return nil, nil
	}

	routes := map[int32][]route{}
	var reached []int32
	for _, s := range services {
		if !s.selects(p.Object, p.pod) {
			continue
		}
		for i := range s.spec.Ports {
			r := route{s, i}
			if number := r.reaches(p.pod); number != 0 {
				if routes[number] = append(routes[number], r); len(routes[number]) == 1 {
					reached = append(reached, number)
				}
			}
		}
	}

	want, err := p.choosePort(reached)
	if want == nil {
		return nil, err
	}

	e := &entry{}
	e.port, e.owner = p.pod.find(*want)
	if number := e.port.ContainerPort; number < 1 || number > 65535 {
		return nil, fmt.Errorf(`the port %q isn't a TCP port of the pod; correct the Service, or the annotation %s`, want.String(), Port)
	}
	if e.routes = routes[e.port.ContainerPort]; len(e.routes) > MaxPorts {
		return nil, fmt.Errorf("%d ports of Services lead to its guard, but injection takes at most %d", len(e.routes), MaxPorts)
	}

	if e.service, err = p.chooseService(e); err != nil {
		return nil, err
	}
	return e, p.checkEntry(e)
}

// choosePort returns nil if the pod takes no calls. reached has the ports to which Services lead.
func (p *plan) choosePort(reached []int32) (*intstr.IntOrString, error) {
	switch {
	case p.port != "":
		return new(intstr.Parse(p.port)), nil
	case len(reached) == 1:
		return new(intstr.FromInt32(reached[0])), nil
	case len(reached) > 1:
		return nil, fmt.Errorf("its Services lead to the ports %s, but the guard takes one; name the port that takes writes in the annotation %s",
			describe(reached), Port)
	}

	for _, c := range p.pod.Spec.Containers {
		if len(c.Ports) > 0 && !p.pod.ends() {
			return nil, fmt.Errorf(`container %s has the port %d, but no Service among these objects leads to the pods, so nothing would guard it; `+
				`add the Service, or set the annotation %s to "none"`, c.Name, c.Ports[0].ContainerPort, Port)
		}
	}
	return nil, nil
}

// chooseService prefers a Service with a ServiceExport, and then one that isn't headless.
func (p *plan) chooseService(e *entry) (string, error) {
	if len(e.routes) == 0 {
		if p.service == "" || e.port.Name == "" {
			return "", fmt.Errorf("no Service among these objects leads to the port %d; add the Service. For one that is deployed elsewhere, "+
				"give the port a name, make that its targetPort, and name the Service in the annotation %s", e.port.ContainerPort, Service)
		}
		return p.service, nil
	}
	if p.service != "" {
		return p.service, nil
	}

	var names []string
	for _, fits := range []func(route) bool{
		func(r route) bool { return r.exported },
		func(r route) bool { return r.spec.ClusterIP != corev1.ClusterIPNone },
		func(route) bool { return true },
	} {
		for _, r := range e.routes {
			if fits(r) {
				names = append(names, r.object.GetName())
			}
		}
		if names = slices.Compact(names); len(names) == 1 {
			return names[0], nil
		} else if len(names) > 1 {
			break
		}
	}
	return "", fmt.Errorf("the Services %s and %s both lead to its pods; name the one that the Unitization lists in the annotation %s",
		names[0], names[1], Service)
}

// checkEntry refuses a port that the guard can't serve.
func (p *plan) checkEntry(e *entry) error {
	number := e.port.ContainerPort
	notHTTP := func(sign string) error {
		return fmt.Errorf(`the guard takes HTTP and gRPC without TLS, but the port %d has %s; name another port in the annotation %s, or "none"`,
			number, sign, Port)
	}

	if e.port.HostPort != 0 {
		return fmt.Errorf("the port %d has a hostPort, whose calls would skip the guard; remove hostPort", number)
	}
	for _, r := range e.routes {
		plain := []string{"http", "http2", "h2c", "grpc", "ws", "kubernetes.io/h2c", "kubernetes.io/ws"}
		if protocol := r.spec.Ports[r.index].AppProtocol; protocol != nil && !slices.Contains(plain, strings.ToLower(*protocol)) {
			return notHTTP(fmt.Sprintf("the appProtocol %.64q in the Service %s", *protocol, r.object.GetName()))
		}
	}
	for _, c := range p.pod.all() {
		for _, probe := range c.probes() {
			if probe = p.pod.withNumbers(probe); probe != nil && probe.HTTPGet != nil &&
				probe.HTTPGet.Scheme == corev1.URISchemeHTTPS && probe.HTTPGet.Port.IntVal == number {
				return notHTTP("a probe with the scheme HTTPS")
			}
		}
	}
	return nil
}

// checkRoutes refuses a port of a Service that would lead to the guard in some pods, and elsewhere in others.
func checkRoutes(plans []*plan, workloads []Workload) error {
	guarded := map[route]*plan{}
	var routes []route
	for _, p := range plans {
		if p.entry == nil {
			continue
		}
		for _, r := range p.entry.routes {
			if first := guarded[r]; first == nil {
				guarded[r], routes = p, append(routes, r)
			} else if first.entry.name() != p.entry.name() {
				return fmt.Errorf("the Service %s leads to a port that has different names in %s and %s; give it the same name in all pods",
					r.object.GetName(), first.Declared, p.Declared)
			}
		}
	}

	for _, w := range workloads {
		var own []route
		if i := slices.IndexFunc(plans, func(p *plan) bool { return p.Object == w.Object }); i >= 0 && plans[i].entry != nil {
			own = plans[i].entry.routes
		}

		for _, template := range w.Templates {
			other, err := readPod(template)
			if err != nil {
				continue // the API server refuses it
			}
			for _, r := range routes {
				if r.selects(w.Object, other) && r.reaches(other) != 0 && !slices.Contains(own, r) {
					return fmt.Errorf("the Service %s leads to the guard of %s, and also to %s, which has no guard at that port; "+
						"inject both, or narrow the Service's selector", r.object.GetName(), guarded[r].Declared, w.Declared)
				}
			}
		}
	}
	return nil
}

// leadToGuard changes the Services and NetworkPolicies that name the application's port by its number.
func (p *plan) leadToGuard(objects []*unstructured.Unstructured) {
	if p.entry == nil {
		return
	}

	for _, r := range p.entry.routes {
		ports, _, _ := unstructured.NestedFieldNoCopy(r.object.Object, "spec", "ports")
		ports.([]any)[r.index].(map[string]any)["targetPort"] = p.entry.name()
	}
	for _, object := range objects {
		if kindOf(object) == "NetworkPolicy.networking.k8s.io" && namespaceOf(object) == namespaceOf(p.Object) {
			p.allowGuard(object)
		}
	}
}

// allowGuard lets those who may call the application's port call the guard.
func (p *plan) allowGuard(policy *unstructured.Unstructured) {
	var declared metav1.LabelSelector
	fields, _, _ := unstructured.NestedFieldNoCopy(policy.Object, "spec", "podSelector")
	if decode(fields, &declared) != nil {
		return // the API server refuses it
	}
	if selector, err := metav1.LabelSelectorAsSelector(&declared); err != nil || !selector.Matches(labels.Set(p.pod.Metadata.Labels)) {
		return
	}

	for _, rule := range mapsAt(policy.Object, "spec", "ingress") {
		allows := func(number int32) bool {
			return slices.ContainsFunc(mapsAt(rule, "ports"), func(port map[string]any) bool {
				first, isNumber := port["port"].(int64)
				last, _ := port["endPort"].(int64)
				tcp := port["protocol"] == nil || port["protocol"] == "TCP"
				return tcp && isNumber && first <= int64(number) && int64(number) <= max(first, last)
			})
		}
		if allows(p.entry.port.ContainerPort) && !allows(podconfig.PortCallers) {
			add(rule, "ports", map[string]any{"port": int64(podconfig.PortCallers), "protocol": "TCP"})
		}
	}
}
