package manifest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/internal/foundation/reason"
)

// Kubernetes applies no admission policy to admission policies, so the manifest of a second name can replace them or add its own. That
// changes nothing: namePolicy is the same for all names, and an importsPolicy applies only if the agent's ClusterRole names it.

// namePolicy refuses to give an object of one cluster's manifest to another name.
func namePolicy() []runtime.Object {
	// Manifests of earlier releases have the name in the label instance. On a stored object, Argo CD may have overwritten that label.
	const name, instance = `.metadata.?labels[?"` + ClusterLabel + `"]`, `.metadata.?labels[?"app.kubernetes.io/instance"]`
	return admissionPolicy("pentad-cluster-name", admissionv1.ValidatingAdmissionPolicySpec{
		MatchConstraints: &admissionv1.MatchResources{
			ObjectSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app.kubernetes.io/part-of": "pentad"}},
			ResourceRules:  requests([]string{"*"}, []string{"*"}, admissionv1.Update),
		},
		Variables: []admissionv1.Variable{
			{Name: "first", Expression: "oldObject" + name + `.orValue("")`},
			{Name: "second", Expression: "object" + name + ".or(object" + instance + `).orValue("")`},
		},
		Validations: []admissionv1.Validation{{
			Expression: `variables.first == "" || variables.second in ["", variables.first]`, Reason: new(metav1.StatusReasonForbidden),
			MessageExpression: `"this Kubernetes cluster has joined as " + variables.first + " already. To drop the second name, run ` + "`" +
				`pentad cluster leave " + variables.second + " --second-name` + "`" + `: without that flag, its output deletes the objects of the first"`,
		}},
	})
}

func (c Config) importsPolicyName() string { return "pentad-imports-" + c.Cluster }

// importsPolicy limits the agent to the objects that it has made, in the selected namespaces. RBAC can do neither.
func (c Config) importsPolicy() []runtime.Object {
	if !c.Imports && !c.ServiceEntries {
		return nil
	}
	rule := func(expression, message string) admissionv1.Validation {
		return admissionv1.Validation{Expression: expression, Message: message, Reason: new(metav1.StatusReasonForbidden)}
	}
	return admissionPolicy(c.importsPolicyName(), admissionv1.ValidatingAdmissionPolicySpec{
		MatchConstraints: &admissionv1.MatchResources{ResourceRules: requests(
			[]string{"", "discovery.k8s.io", multicluster, "networking.istio.io"},
			[]string{"services", "endpointslices", "serviceimports", "serviceimports/status", "serviceentries"},
			admissionv1.Create, admissionv1.Update, admissionv1.Delete)},
		MatchConditions: []admissionv1.MatchCondition{{Name: "agent", Expression: fmt.Sprintf(
			`request.userInfo.username == %q && authorizer.group(%q).resource("validatingadmissionpolicies").name(%q).check("get").allowed()`,
			"system:serviceaccount:"+Namespace+":"+Agent, admissionv1.GroupName, c.importsPolicyName())}},
		Variables: []admissionv1.Variable{
			{Name: "versions", Expression: `[dyn(object), dyn(oldObject)].filter(o, o != null)`},
			{Name: "labels", Expression: `namespaceObject.metadata.labels`},
		},
		Validations: []admissionv1.Validation{
			rule(`variables.versions.all(o, "agent.pentad.dev" in [o.metadata.?annotations[?"pentad.dev/managed-by"].orValue(""), `+
				`o.metadata.?labels[?"endpointslice.kubernetes.io/managed-by"].orValue("")])`,
				"Pentad's agent may write only its own objects"),
			rule(`object == null || request.resource.resource != "endpointslices" || object.metadata.labels["kubernetes.io/service-name"].startsWith("import-")`,
				"Pentad's agent may add endpoints only to the Services of imports"),
			rule(`object == null || request.resource.resource != "services" || object.metadata.name.startsWith("import-") && `+
				`(dyn(object).spec.type == "ClusterIP" && !has(dyn(object).spec.externalIPs) || oldObject != null && `+
				`dyn(object).spec.type == dyn(oldObject).spec.type && dyn(object).spec.?externalIPs == dyn(oldObject).spec.?externalIPs)`,
				"Pentad's agent may write only Services named import-*, and may not expose them"),
			rule(fmt.Sprintf(`object == null || (request.resource.resource == "serviceentries" ? %s : %s)`,
				selected(c.ServiceEntryNamespaces), selected(c.ImportNamespaces)),
				"the manifest of Pentad's agent doesn't select this namespace: "+reason.UpgradeManifestText),
		},
	})
}

// selected returns a valid selector as an expression of CEL about variables.labels. Nil selects everything.
func selected(s *metav1.LabelSelector) string {
	s = cmp.Or(s, &metav1.LabelSelector{})
	all := slices.Clone(s.MatchExpressions)
	for _, key := range slices.Sorted(maps.Keys(s.MatchLabels)) {
		all = append(all, metav1.LabelSelectorRequirement{Key: key, Operator: metav1.LabelSelectorOpIn, Values: []string{s.MatchLabels[key]}})
	}
	var terms []string
	for _, r := range all {
		term := fmt.Sprintf("%q in variables.labels", r.Key)
		if len(r.Values) > 0 {
			var values []string
			for _, v := range r.Values {
				values = append(values, strconv.Quote(v))
			}
			term += fmt.Sprintf(" && variables.labels[%q] in [%s]", r.Key, strings.Join(values, ", "))
		}
		if r.Operator == metav1.LabelSelectorOpNotIn || r.Operator == metav1.LabelSelectorOpDoesNotExist {
			term = "!(" + term + ")"
		}
		terms = append(terms, term)
	}
	return cmp.Or(strings.Join(terms, " && "), "true")
}

func requests(groups, resources []string, operations ...admissionv1.OperationType) []admissionv1.NamedRuleWithOperations {
	return []admissionv1.NamedRuleWithOperations{{RuleWithOperations: admissionv1.RuleWithOperations{
		Operations: operations, Rule: admissionv1.Rule{APIGroups: groups, APIVersions: []string{"*"}, Resources: resources},
	}}}
}

// admissionPolicy returns a policy with the binding that enforces it.
func admissionPolicy(name string, spec admissionv1.ValidatingAdmissionPolicySpec) []runtime.Object {
	meta := metav1.ObjectMeta{Name: name, Labels: selects(Agent)}
	return []runtime.Object{
		&admissionv1.ValidatingAdmissionPolicy{ObjectMeta: meta, Spec: spec},
		&admissionv1.ValidatingAdmissionPolicyBinding{ObjectMeta: meta, Spec: admissionv1.ValidatingAdmissionPolicyBindingSpec{
			PolicyName: name, ValidationActions: []admissionv1.ValidationAction{admissionv1.Deny},
		}},
	}
}
