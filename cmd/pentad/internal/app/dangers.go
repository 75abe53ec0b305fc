package app

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"

	join "pentad.dev/pentad/agents/kubernetes/manifest"
)

// danger is a kind of rule that reaches beyond an application's own objects.
type danger struct {
	// verbs, groups and resources are lists of words. A rule is dangerous if it has one of each.
	verbs, groups, resources string
	// names are the objects that make a rule with names dangerous. Empty: any.
	names string
	// allows continues the sentence "the rights allow".
	allows string
}

const (
	writes         = "create update patch"
	admissionGroup = "admissionregistration.k8s.io"
)

var dangers = []danger{
	{"*", "*", "*", "", "everything"},
	{"escalate", rbacv1.GroupName, "roles clusterroles", "", "writing any rule into a role, and so everything"},
	{"bind", rbacv1.GroupName, "clusterroles", "cluster-admin admin edit", "giving anybody the role cluster-admin, admin or edit"},
	{"update patch delete", rbacv1.GroupName, "clusterroles", "cluster-admin admin edit view", "changing the built-in roles"},
	{"impersonate", "", "users groups serviceaccounts", "", "acting as other users"},
	{"create", "", "serviceaccounts/token", "", "creating tokens of ServiceAccounts"},
	{"get list watch update patch", "", "secrets", "", "reading Secrets"},
	{"create get", "", "pods/exec nodes/proxy", "", "running commands in containers"},
	{writes, "apps batch", "deployments statefulsets daemonsets jobs cronjobs", "", runsPods},
	{writes, "", "pods", "", runsPods},
	{writes, rbacv1.GroupName, "rolebindings clusterrolebindings", "", "passing the deployer's rights on to anybody"},
	{writes, admissionGroup, "validatingwebhookconfigurations mutatingwebhookconfigurations", "",
		"webhooks, which can see and refuse any request"},
	{writes, admissionGroup, "validatingadmissionpolicies mutatingadmissionpolicies", "", "admission policies, which can refuse any request"},
	{writes, "apiregistration.k8s.io", "apiservices", "", "serving a part of the cluster's API"},
	{writes, "apiextensions.k8s.io", "customresourcedefinitions", "", "changing CRDs that other teams may use"},
	{writes, "", "persistentvolumes", "", "volumes with any path of a node"},
	{"update patch", "", "namespaces", "", "changing the labels of a namespace, such as those of Pod Security"},
}

const runsPods = "running pods, which can use any Secret and ServiceAccount of their namespace"

func (d danger) matches(rule rbacv1.PolicyRule) bool {
	has := func(list []string, words string) bool {
		return slices.ContainsFunc(list, func(item string) bool { return item == "*" || slices.Contains(strings.Split(words, " "), item) })
	}
	named := d.names == "" || len(rule.ResourceNames) == 0 || has(rule.ResourceNames, d.names)
	return named && has(rule.Verbs, d.verbs) && has(rule.APIGroups, d.groups) && has(rule.Resources, d.resources)
}

// warnings says what is dangerous about the rules, and what else an administrator must know.
func (g *grants) warnings() (all []string) {
	for _, namespace := range slices.Sorted(maps.Keys(g.rules)) {
		where := "in the namespace " + namespace
		if namespace == "" {
			where = "in the whole cluster"
		}

		for i, d := range dangers {
			warning := fmt.Sprintf("%s, the rights allow %s", where, d.allows)
			if slices.ContainsFunc(g.rules[namespace], d.matches) && !slices.Contains(all, warning) {
				if all = append(all, warning); i == 0 { // it includes the others
					break
				}
			}
		}
	}

	if len(g.rules[""]) > 0 {
		all = append(all, fmt.Sprintf("the cluster-wide rights go to %s:%s, which all Applications share", join.Namespace, join.Deployer))
	}
	return append(all, union(g.notes, nil)...)
}
