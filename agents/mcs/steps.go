package mcs

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"pentad.dev/pentad/agents/imports"
	"pentad.dev/pentad/agents/kubernetes"
)

// errForeign is why a service isn't imported.
const errForeign = imports.ForeignError("a ServiceImport")

// existing is what a cluster has of one import. The objects are shared with the informers.
type existing struct {
	serviceImport *mcsv1beta1.ServiceImport
	// services and slices are those that agents wrote.
	services []*corev1.Service
	slices   []*discoveryv1.EndpointSlice
}

// ours reports whether an agent wrote an object.
func ours(o metav1.Object) bool {
	return o.GetAnnotations()[imports.ManagedBy] == kubernetes.Manager || o.GetLabels()[discoveryv1.LabelManagedBy] == kubernetes.Manager
}

// sources returns the clusters from which the import comes.
func (e existing) sources() []string {
	names := map[string]bool{}
	if e.serviceImport != nil {
		for _, c := range e.serviceImport.Status.Clusters {
			names[c.Cluster] = true
		}
	}
	for _, s := range e.slices {
		names[s.Labels[mcsv1beta1.LabelSourceCluster]] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// steps returns what makes an import as it is wanted; nil: not at all. Some steps are possible only after others, so call it again when
// the objects have changed.
//
// withdrawn says of a cluster that isn't among the exporting ones whether that is certain. Otherwise what comes from it is kept, and kept
// is true: ask again later. refused is why the API server refused the last attempt, or nil.
func (e existing) steps(want *Import, withdrawn func(cluster string) bool, refused error) (all []imports.Step, kept bool, err error) {
	if e.serviceImport != nil && !ours(e.serviceImport) {
		if want != nil {
			return nil, false, errForeign
		}
		e.serviceImport = nil
	}
	if want == nil {
		if slices.ContainsFunc(e.sources(), func(c string) bool { return !withdrawn(c) }) {
			if e.serviceImport != nil {
				e.status(&Import{ServiceImport: e.serviceImport}, nil, unconfirmed(), &all)
			}
			return all, true, nil
		}
		if e.serviceImport != nil && (refused != nil || e.serviceImport.DeletionTimestamp != nil) {
			e.status(&Import{ServiceImport: e.serviceImport}, nil, leftOver(refused), &all)
		}
		return append(all, e.removal()...), false, nil
	}
	if e.serviceImport == nil {
		return []imports.Step{{Verb: imports.Create, Object: want.ServiceImport}}, false, nil // the others need its UID
	}
	silent := slices.DeleteFunc(e.sources(), func(c string) bool { return slices.Contains(want.known, c) || withdrawn(c) })
	owner := metav1.OwnerReference{
		APIVersion: mcsv1beta1.GroupVersion.String(), Kind: mcsv1beta1.ServiceImportKindName, Name: e.serviceImport.Name, UID: e.serviceImport.UID,
	}
	behind, old := e.service(want, owner, &all)
	spare := e.endpoints(want, owner, silent, &all)
	creates := slices.ContainsFunc(all, func(s imports.Step) bool { return s.Verb == imports.Create })
	addressed := behind != nil && e.describe(want, behind, &all)
	switch {
	case refused != nil && len(all)+len(spare)+len(old) > 0:
		e.status(want, silent, refusal(refused), &all)
	case addressed && !creates:
		e.status(want, silent, e.readiness(want, silent), &all)
	}
	for _, s := range spare {
		all = append(all, imports.Step{Verb: imports.Delete, Object: s})
	}
	for _, s := range old {
		if behind != nil {
			all = append(all, imports.Step{Verb: imports.Delete, Object: s})
		}
	}
	return all, len(silent) > 0, nil
}

// removal deletes the import first: that ends its name in DNS.
func (e existing) removal() (all []imports.Step) {
	if e.serviceImport != nil {
		all = append(all, imports.Step{Verb: imports.Delete, Object: e.serviceImport})
	}
	for _, s := range e.services {
		all = append(all, imports.Step{Verb: imports.Delete, Object: s})
	}
	for _, s := range e.slices {
		all = append(all, imports.Step{Verb: imports.Delete, Object: s})
	}
	return all
}

// service creates or changes the Service behind the import. It returns that one, if it is there, and those before it.
func (e existing) service(want *Import, owner metav1.OwnerReference, all *[]imports.Step) (behind *corev1.Service, old []*corev1.Service) {
	for _, s := range e.services {
		if s.Name == want.Service.Name {
			behind = s
		} else {
			old = append(old, s)
		}
	}
	want.Service.OwnerReferences = []metav1.OwnerReference{owner}
	if behind == nil {
		*all = append(*all, imports.Step{Verb: imports.Create, Object: want.Service})
		return nil, old
	}
	after := behind.DeepCopy()
	imports.Adopt(after, want.Service)
	after.Spec.Ports, after.Spec.InternalTrafficPolicy = want.Service.Spec.Ports, want.Service.Spec.InternalTrafficPolicy
	after.Spec.SessionAffinity, after.Spec.SessionAffinityConfig = want.Service.Spec.SessionAffinity, want.Service.Spec.SessionAffinityConfig
	after.Spec.TrafficDistribution = want.Service.Spec.TrafficDistribution
	imports.Change(imports.Patch, behind, after, all)
	return behind, old
}

// endpoints creates and changes EndpointSlices, and returns those that are not needed any more. Those of clusters that are silent stay
// while there is no ready endpoint elsewhere.
func (e existing) endpoints(want *Import, owner metav1.OwnerReference, silent []string, all *[]imports.Step) (spare []*discoveryv1.EndpointSlice) {
	there := map[string]*discoveryv1.EndpointSlice{}
	for _, s := range e.slices {
		there[s.Name] = s
	}
	for _, wanted := range want.EndpointSlices {
		wanted.OwnerReferences = []metav1.OwnerReference{owner}
		before := there[wanted.Name]
		if delete(there, wanted.Name); before == nil {
			*all = append(*all, imports.Step{Verb: imports.Create, Object: wanted})
			continue
		}
		after := before.DeepCopy()
		imports.Adopt(after, wanted)
		after.Endpoints, after.Ports = wanted.Endpoints, wanted.Ports
		imports.Change(imports.Patch, before, after, all)
	}
	for _, name := range slices.Sorted(maps.Keys(there)) {
		before := there[name]
		if want.ready() || !slices.Contains(silent, before.Labels[mcsv1beta1.LabelSourceCluster]) {
			spare = append(spare, before)
			continue
		}
		after := before.DeepCopy()
		after.Labels[discoveryv1.LabelServiceName] = want.Service.Name
		imports.Change(imports.Patch, before, after, all)
	}
	return spare
}

// describe changes the import itself, with the addresses of its Service, and reports whether it has them already.
func (e existing) describe(want *Import, behind *corev1.Service, all *[]imports.Step) (addressed bool) {
	after := e.serviceImport.DeepCopy()
	for list, from := range map[string]map[string]string{exportedLabels: after.Labels, exportedAnnotations: after.Annotations} {
		for key := range strings.SplitSeq(e.serviceImport.Annotations[list], ",") {
			delete(from, key)
		}
		delete(after.Annotations, list)
	}
	imports.Adopt(after, want.ServiceImport)
	after.Spec = want.ServiceImport.Spec
	after.Spec.IPFamilies = behind.Spec.IPFamilies
	if after.Spec.Type != mcsv1beta1.Headless {
		after.Spec.IPs = behind.Spec.ClusterIPs
	}
	imports.Change(imports.Patch, e.serviceImport, after, all)
	return slices.Equal(after.Spec.IPs, e.serviceImport.Spec.IPs) && slices.Equal(after.Spec.IPFamilies, e.serviceImport.Spec.IPFamilies)
}
