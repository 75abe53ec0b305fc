package mcs

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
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
// is true: ask again later. refused is why the API server doesn't take the Service; nil: it does.
func (e existing) steps(want *Import, withdrawn func(cluster string) bool, refused error) (all []imports.Step, kept bool, err error) {
	if e.serviceImport != nil && !ours(e.serviceImport) {
		if want != nil {
			return nil, false, errForeign
		}
		e.serviceImport = nil
	}
	if want == nil {
		if slices.ContainsFunc(e.sources(), func(c string) bool { return !withdrawn(c) }) {
			return nil, true, nil
		}
		return e.removal(), false, nil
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
	if behind == nil || !e.describe(want, behind, &all) { // one change of an object at a time
		e.status(want, silent, behind, refused, &all)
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

// describe changes the import itself, with the addresses of its Service, and reports whether that is necessary.
func (e existing) describe(want *Import, behind *corev1.Service, all *[]imports.Step) (changes bool) {
	after := e.serviceImport.DeepCopy()
	after.Labels, after.Annotations, after.OwnerReferences = want.ServiceImport.Labels, want.ServiceImport.Annotations, want.ServiceImport.OwnerReferences
	after.Spec = want.ServiceImport.Spec
	after.Spec.IPFamilies = behind.Spec.IPFamilies
	if after.Spec.Type != mcsv1beta1.Headless {
		after.Spec.IPs = behind.Spec.ClusterIPs
	}
	before := len(*all)
	imports.Change(imports.Patch, e.serviceImport, after, all)
	return len(*all) > before
}

func (e existing) status(want *Import, silent []string, behind *corev1.Service, refused error, all *[]imports.Step) {
	if behind == nil && refused == nil {
		return // it is being created
	}
	after := e.serviceImport.DeepCopy()
	after.Status.EndpointSliceObjects = want.ServiceImport.Status.EndpointSliceObjects
	after.Status.Clusters = slices.Clone(want.ServiceImport.Status.Clusters)
	for _, c := range silent {
		after.Status.Clusters = append(after.Status.Clusters, mcsv1beta1.ClusterStatus{Cluster: c})
	}
	ready := mcsv1beta1.NewServiceImportCondition(mcsv1beta1.ServiceImportConditionReady, metav1.ConditionTrue, mcsv1beta1.ServiceImportReasonReady,
		"the service has an address in this cluster")
	if behind == nil {
		ready.Status, ready.Reason, ready.Message = metav1.ConditionFalse, string(mcsv1beta1.ServiceImportReasonPending), refused.Error()
		if strings.Contains(ready.Message, "ipFamilies") {
			ready.Reason = string(mcsv1beta1.ServiceImportReasonIPFamilyNotSupported)
		}
	}
	meta.SetStatusCondition(&after.Status.Conditions, ready)
	imports.Change(imports.PatchStatus, e.serviceImport, after, all)
}
