package mcs

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"pentad.dev/pentad/agents/imports"
)

// status adds the step that writes the status of the import, if it differs.
func (e existing) status(want *Import, silent []string, ready metav1.Condition, all *[]imports.Step) {
	after := e.serviceImport.DeepCopy()
	after.Status.EndpointSliceObjects = want.ServiceImport.Status.EndpointSliceObjects
	after.Status.Clusters = slices.Clone(want.ServiceImport.Status.Clusters)
	for _, c := range silent {
		after.Status.Clusters = append(after.Status.Clusters, mcsv1beta1.ClusterStatus{Cluster: c})
	}
	meta.SetStatusCondition(&after.Status.Conditions, ready)
	imports.Change(imports.PatchStatus, e.serviceImport, after, all)
}

func condition(status metav1.ConditionStatus, reason mcsv1beta1.ServiceImportConditionReason, message string) metav1.Condition {
	return mcsv1beta1.NewServiceImportCondition(mcsv1beta1.ServiceImportConditionReady, status, reason, message)
}

// refusal returns the condition Ready for an import after the API server has refused one of its objects.
func refusal(err error) metav1.Condition {
	reason := mcsv1beta1.ServiceImportReasonPending
	if strings.Contains(err.Error(), "ipFamilies") {
		reason = mcsv1beta1.ServiceImportReasonIPFamilyNotSupported
	}
	return condition(metav1.ConditionFalse, reason, fmt.Sprintf("%.2000s", err))
}

// unconfirmed returns the condition Ready of an import whose endpoints may be out of date.
func unconfirmed() metav1.Condition {
	return condition(metav1.ConditionUnknown, "Silent", "calls go to the last known endpoints of clusters or registries that are silent: see `pentad status`")
}

// leftOver returns the condition Ready of an import that should be gone. A refusal keeps it, or else a finalizer.
func leftOver(refused error) metav1.Condition {
	why := "it has a finalizer"
	if refused != nil {
		why = refusal(refused).Message
	}
	return condition(metav1.ConditionFalse, "Withdrawn", "the service is no longer imported, but the agent can't delete this object: "+why)
}

// inFamily reports whether callers can use endpoints of a family. kube-proxy doesn't translate between IPv4 and IPv6.
func (e existing) inFamily(family discoveryv1.AddressType, _ discoveryv1.Endpoint) bool {
	spec := &e.serviceImport.Spec
	return spec.Type == mcsv1beta1.Headless || slices.Contains(spec.IPFamilies, corev1.IPFamily(family))
}

// readiness returns the condition Ready of an import whose objects all exist.
func (e existing) readiness(want *Import, silent []string) metav1.Condition {
	kept := slices.ContainsFunc(e.slices, func(s *discoveryv1.EndpointSlice) bool {
		return slices.Contains(silent, s.Labels[mcsv1beta1.LabelSourceCluster])
	})
	failing := func(what string) metav1.Condition {
		return condition(metav1.ConditionFalse, "NoReadyEndpoints",
			fmt.Sprintf("%s: see `pentad service show %s.%s`", what, e.serviceImport.Name, e.serviceImport.Namespace))
	}
	dead, foreign := want.portsWithout(anywhere), want.portsWithout(e.inFamily)
	switch {
	case !want.ready() && kept:
		return unconfirmed()
	case !want.ready():
		return failing("calls fail, because no endpoint that this cluster can use is ready")
	case len(dead) > 0:
		return failing(fmt.Sprintf("calls to %s fail, because only other ports have a ready endpoint that this cluster can use", strings.Join(dead, ", ")))
	case len(foreign) > 0:
		return failing(fmt.Sprintf("calls to %s fail, because the ready endpoints have another IP family than the import", strings.Join(foreign, ", ")))
	case !want.live:
		return unconfirmed()
	case *want.Service.Spec.InternalTrafficPolicy == corev1.ServiceInternalTrafficPolicyLocal:
		return condition(metav1.ConditionTrue, mcsv1beta1.ServiceImportReasonReady,
			"the service has an address in this cluster. Its internalTrafficPolicy is Local, so only callers on Nodes with an endpoint reach it")
	}
	return condition(metav1.ConditionTrue, mcsv1beta1.ServiceImportReasonReady, "the service has an address in this cluster")
}
