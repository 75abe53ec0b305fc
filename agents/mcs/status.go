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

// readiness returns the condition Ready of an import whose objects all exist.
func (e existing) readiness(want *Import, silent []string) metav1.Condition {
	kept := slices.ContainsFunc(e.slices, func(s *discoveryv1.EndpointSlice) bool {
		return slices.Contains(silent, s.Labels[mcsv1beta1.LabelSourceCluster])
	})
	switch {
	case !want.ready() && !kept:
		return condition(metav1.ConditionFalse, "NoReadyEndpoints", fmt.Sprintf(
			"calls fail, because no endpoint that this cluster can use is ready: see `pentad service show %s.%s`", e.serviceImport.Name, e.serviceImport.Namespace))
	case !want.live:
		return unconfirmed()
	case *want.Service.Spec.InternalTrafficPolicy == corev1.ServiceInternalTrafficPolicyLocal:
		return condition(metav1.ConditionTrue, mcsv1beta1.ServiceImportReasonReady,
			"the service has an address in this cluster. Its internalTrafficPolicy is Local, so only callers on Nodes with an endpoint reach it")
	}
	return condition(metav1.ConditionTrue, mcsv1beta1.ServiceImportReasonReady, "the service has an address in this cluster")
}
