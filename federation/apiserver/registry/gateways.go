package registry

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"pentad.dev/pentad/crds/v1alpha1"
)

// gatewayWarnings says how a change of spec.gatewayTLS can make calls from other networks fail.
func gatewayWarnings(lookup v1alpha1.Lookup, object, old v1alpha1.Object) (all []string) {
	cluster, isCluster := object.(*v1alpha1.Cluster)
	was, existed := old.(*v1alpha1.Cluster)
	if !isCluster || !existed || len(was.Spec.Gateways) == 0 {
		return nil
	}
	off := &v1alpha1.ClusterGatewayTLS{}
	before, after := cmp.Or(was.Spec.GatewayTLS, off), cmp.Or(cluster.Spec.GatewayTLS, off)
	modes := []v1alpha1.GatewayTLSMode{off.Mode, v1alpha1.GatewayTLSAccept, v1alpha1.GatewayTLSPrefer, v1alpha1.GatewayTLSRequire}
	from, to, used := slices.Index(modes, before.Mode), slices.Index(modes, after.Mode), slices.Index(modes, v1alpha1.GatewayTLSPrefer)
	if max(from-to, to-from) > 1 {
		all = append(all, "spec.gatewayTLS.mode: this change skips a mode, so calls from other networks may fail: the order is none, Accept, Prefer, Require")
	}
	if before != off && to >= used && before.Identity != after.Identity {
		all = append(all, fmt.Sprintf("spec.gatewayTLS.identity: calls fail at each gateway that has no certificate for %q", after.Identity))
	}
	secured := meta.FindStatusCondition(was.Status.Conditions, v1alpha1.ConditionGatewaysSecured)
	if to > from && secured != nil && (secured.Reason == v1alpha1.ReasonTLSUnsupported || secured.Reason == v1alpha1.ReasonTLSUnconfirmed) {
		all = append(all, fmt.Sprintf("spec.gatewayTLS.mode: calls may fail with %s, because %s", after.Mode, secured.Message))
	}
	if from >= used && to < used {
		for p := range lookup.Policies() {
			if p.Spec.MutualTLS() {
				return append(all, "spec.gatewayTLS.mode: without Prefer or Require, other networks don't reach services with access rules in this cluster")
			}
		}
	}
	return all
}
