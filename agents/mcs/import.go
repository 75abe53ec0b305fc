package mcs

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/tools/cache"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"pentad.dev/pentad/agents/imports"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
)

// derivedService is the annotation of a ServiceImport with the name of the Service behind it (KEP-1645).
const derivedService = "multicluster.kubernetes.io/derived-service"

// exportedLabels and exportedAnnotations are annotations of a ServiceImport. They list the keys that come from the export, so that the
// agent removes no others.
const exportedLabels, exportedAnnotations = "pentad.dev/exported-labels", "pentad.dev/exported-annotations"

// Import is a service as objects of a Kubernetes cluster. They lack what the API server decides: UIDs and addresses.
type Import struct {
	ServiceImport *mcsv1beta1.ServiceImport
	Service       *corev1.Service
	// EndpointSlices are sorted by name.
	EndpointSlices []*discoveryv1.EndpointSlice
	// known are the clusters that export the service, also those without endpoints for this one.
	known []string
	// live is true if each port has a ready endpoint from a cluster and a registry that answer.
	live bool
}

// newImport returns a service's objects, or nil if it is not importable.
func newImport(v imports.View, s *catalog.Service) *Import {
	at, ok := imports.Importable(s)
	if !ok {
		return nil
	}
	names := portNames(s)
	i := &Import{Service: derived(at, s, names), ServiceImport: serviceImport(at, s, names)}
	i.ServiceImport.Annotations[derivedService] = i.Service.Name
	if v.Owner != nil {
		i.ServiceImport.OwnerReferences = []metav1.OwnerReference{*v.Owner}
	}
	i.EndpointSlices, i.live = endpointSlices(v, at, i.Service.Name, s, names)
	// With Local, kube-proxy drops all calls of a port unless one of its endpoints is on a Node of this cluster.
	if !i.ready() || len(i.portsWithout(onOwnNode)) > len(i.portsWithout(anywhere)) {
		i.Service.Spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicyCluster)
	}
	i.Service.Spec.TrafficDistribution = i.ServiceImport.Spec.TrafficDistribution
	for _, c := range s.Clusters {
		i.known = append(i.known, c.Cluster)
		if !c.Expired {
			i.ServiceImport.Status.Clusters = append(i.ServiceImport.Status.Clusters, mcsv1beta1.ClusterStatus{Cluster: c.Cluster})
		}
	}
	return i
}

// portNames returns what ports are called in the cluster. A single one called like tcp-80 had no name where it comes from, unless
// the export says otherwise.
func portNames(s *catalog.Service) map[string]string {
	ports := s.Ports
	names := make(map[string]string, len(ports))
	for _, p := range ports {
		names[p.GetName()] = p.GetName()
		if len(ports) == 1 && !s.Details.GetPortIsNamed() && p.GetName() == fmt.Sprintf("%s-%d", strings.ToLower(string(transport(p))), p.GetNumber()) {
			names[p.GetName()] = ""
		}
	}
	return names
}

func transport(p *modelpb.Port) corev1.Protocol {
	switch p.GetTransport() {
	case modelpb.Transport_TRANSPORT_UDP:
		return corev1.ProtocolUDP
	case modelpb.Transport_TRANSPORT_SCTP:
		return corev1.ProtocolSCTP
	}
	return corev1.ProtocolTCP
}

func appProtocol(p *modelpb.Port) *string {
	if p.GetAppProtocol() == "" {
		return nil
	}
	name := p.GetAppProtocol()
	return &name
}

func affinity(d *modelpb.ServiceDetails) (corev1.ServiceAffinity, *corev1.SessionAffinityConfig) {
	if d.GetAffinitySeconds() == 0 {
		return corev1.ServiceAffinityNone, nil
	}
	seconds := int32(d.GetAffinitySeconds())
	return corev1.ServiceAffinityClientIP, &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: &seconds}}
}

func internalTraffic(d *modelpb.ServiceDetails) *corev1.ServiceInternalTrafficPolicy {
	policy := corev1.ServiceInternalTrafficPolicyCluster
	if d.GetInternalTrafficPolicy() == modelpb.InternalTrafficPolicy_INTERNAL_TRAFFIC_POLICY_LOCAL {
		policy = corev1.ServiceInternalTrafficPolicyLocal
	}
	return &policy
}

// serviceImport returns the ServiceImport without the addresses, which its Service gets.
func serviceImport(at cache.ObjectName, s *catalog.Service, names map[string]string) *mcsv1beta1.ServiceImport {
	i := &mcsv1beta1.ServiceImport{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: at.Namespace, Name: at.Name, Labels: maps.Clone(s.Details.GetLabels()), Annotations: map[string]string{},
		},
		Spec: mcsv1beta1.ServiceImportSpec{Type: mcsv1beta1.ClusterSetIP, InternalTrafficPolicy: internalTraffic(s.Details)},
	}
	maps.Copy(i.Annotations, s.Details.GetAnnotations())
	i.Annotations[imports.ManagedBy] = kubernetes.Manager
	for list, exported := range map[string]map[string]string{exportedLabels: s.Details.GetLabels(), exportedAnnotations: s.Details.GetAnnotations()} {
		if delete(i.Annotations, list); len(exported) > 0 {
			i.Annotations[list] = strings.Join(slices.Sorted(maps.Keys(exported)), ",")
		}
	}
	if s.Details.GetHeadless() {
		i.Spec.Type = mcsv1beta1.Headless
	}
	if d := s.Details.GetTrafficDistribution(); d != "" {
		i.Spec.TrafficDistribution = &d
	}
	i.Spec.SessionAffinity, i.Spec.SessionAffinityConfig = affinity(s.Details)
	for _, p := range s.Ports {
		i.Spec.Ports = append(i.Spec.Ports, mcsv1beta1.ServicePort{
			Name: names[p.GetName()], Protocol: transport(p), AppProtocol: appProtocol(p), Port: int32(p.GetNumber()),
		})
	}
	i.Status.EndpointSliceObjects = mcsv1beta1.EndpointSliceObjectsPresent
	return i
}

// derived returns the Service behind an import. It has no selector. Kubernetes doesn't let a Service change whether it is headless, or its
// first family of addresses, so another one takes its place then: the name depends on both.
func derived(at cache.ObjectName, s *catalog.Service, names map[string]string) *corev1.Service {
	service := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: at.Namespace, Labels: map[string]string{mcsv1beta1.LabelServiceName: at.Name},
			Annotations: map[string]string{imports.ManagedBy: kubernetes.Manager},
		},
		Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeClusterIP, InternalTrafficPolicy: internalTraffic(s.Details)},
	}
	service.Spec.SessionAffinity, service.Spec.SessionAffinityConfig = affinity(s.Details)
	if s.Details.GetHeadless() {
		service.Spec.ClusterIP = corev1.ClusterIPNone
		service.Spec.SessionAffinity, service.Spec.SessionAffinityConfig = corev1.ServiceAffinityNone, nil
	}
	// A cluster refuses families that it doesn't have. With several, it may choose.
	policy := corev1.IPFamilyPolicySingleStack
	if families := families(s); len(families) > 1 {
		policy = corev1.IPFamilyPolicyPreferDualStack
	} else {
		service.Spec.IPFamilies = families
	}
	service.Spec.IPFamilyPolicy = &policy
	for _, p := range s.Ports {
		service.Spec.Ports = append(service.Spec.Ports, corev1.ServicePort{
			Name: names[p.GetName()], Protocol: transport(p), AppProtocol: appProtocol(p), Port: int32(p.GetNumber()),
			TargetPort: intstr.FromInt32(int32(p.GetNumber())),
		})
	}
	const prefix = "import-"
	suffix := "-" + digest(at.Name, service.Spec.ClusterIP, policy, service.Spec.IPFamilies)
	readable := at.Name[:min(len(at.Name), validation.DNS1123LabelMaxLength-len(prefix)-len(suffix))]
	service.Name = prefix + readable + suffix
	return service
}

// families returns those of a service's addresses. The registries of VMs don't say them, so they are those of the endpoints. If they
// were left open, the Service would be replaced, and calls fail, when the deciding export is one of VMs after one of a Kubernetes cluster.
func families(s *catalog.Service) (all []corev1.IPFamily) {
	add := func(f corev1.IPFamily) {
		if !slices.Contains(all, f) {
			all = append(all, f)
		}
	}
	for _, f := range s.Details.GetIpFamilies() {
		if f == modelpb.IPFamily_IP_FAMILY_IPV6 {
			add(corev1.IPv6Protocol)
		} else {
			add(corev1.IPv4Protocol)
		}
	}
	if len(all) > 0 {
		return all
	}
	for _, port := range s.Ports {
		for i := range s.Clusters {
			for e := range s.Clusters[i].Endpoints(port.GetName()) {
				if e.Address.Is4() {
					add(corev1.IPv4Protocol)
				} else {
					add(corev1.IPv6Protocol)
				}
				if len(all) == 2 {
					return all
				}
			}
		}
	}
	return all
}

// digest is a short name for some values.
func digest(values ...any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", values))
	return hex.EncodeToString(sum[:4])
}

// ready reports whether callers reach any endpoint.
func (i *Import) ready() bool { return len(i.portsWithout(anywhere)) < len(i.Service.Spec.Ports) }

func anywhere(discoveryv1.AddressType, discoveryv1.Endpoint) bool      { return true }
func onOwnNode(_ discoveryv1.AddressType, e discoveryv1.Endpoint) bool { return e.NodeName != nil }

// portsWithout returns the ports, such as 80/TCP, that have no endpoint that is ready and usable.
func (i *Import) portsWithout(usable func(discoveryv1.AddressType, discoveryv1.Endpoint) bool) (all []string) {
	served := map[string]bool{}
	for _, s := range i.EndpointSlices {
		if slices.ContainsFunc(s.Endpoints, func(e discoveryv1.Endpoint) bool { return *e.Conditions.Ready && usable(s.AddressType, e) }) {
			for _, p := range s.Ports {
				served[*p.Name] = true
			}
		}
	}
	for _, p := range i.Service.Spec.Ports {
		if !served[p.Name] {
			all = append(all, fmt.Sprintf("%d/%s", p.Port, p.Protocol))
		}
	}
	return all
}
