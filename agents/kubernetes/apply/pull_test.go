//go:build linux && e2e

package apply

import (
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A policy stands in for OpenShift, which refuses a user that it hasn't chosen.
func pullsWhereTheUserIsRefused(r *rig) {
	const version = "apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy"
	must(r, r.Apply(r.Context(), fmt.Sprintf(`{%s, metadata: {name: users}, spec: {
matchConstraints: {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %s}},
  resourceRules: [{apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}]},
validations: [{expression: "!has(object.spec.securityContext.runAsUser)", reason: Forbidden}]}}
---
{%[1]sBinding, metadata: {name: users}, spec: {policyName: users, validationActions: [Deny]}}`, version, r.name)))

	r.until(func() error {
		const withUser = `{metadata: {name: a}, spec: {securityContext: {runAsUser: 1}, containers: [{name: a, image: a}]}}`
		pod := typed[corev1.Pod](parse(r, withUser).Object)
		if _, err := r.CoreV1().Pods(r.name).Create(r.Context(), pod, metav1.CreateOptions{DryRun: dryRunAll}); err == nil {
			return errors.New("the policy isn't in force")
		}
		return nil
	})

	r.assign(assignment{Next: r.release(deployment), Pull: true}, `"pull":`)
	r.until(func() error {
		pods, err := r.CoreV1().Pods(r.name).List(r.Context(), metav1.ListOptions{LabelSelector: pullLabel})
		if pull := r.report(r.name).Pull; err == nil && len(pods.Items) == 0 && len(pull.Problems) > 0 {
			return fmt.Errorf("no pod pulls: %v", pull.Problems)
		}
		return err
	})
}
