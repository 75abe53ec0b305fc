package manifest

import (
	"maps"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Deployer is the name of the ServiceAccount that the agent impersonates to apply Applications. The manifest binds no role to it.
const Deployer = "pentad-deployer"

// watched has resources by API group. It leaves out those that may hold private data, such as ConfigMaps.
var watched = map[string][]string{
	"":            {"namespaces", "pods", "resourcequotas", "serviceaccounts", "services"},
	"apps":        {"daemonsets", "deployments", "statefulsets"},
	"autoscaling": {"horizontalpodautoscalers"},
	"batch":       {"cronjobs", "jobs"},
	"policy":      {"poddisruptionbudgets"},
}

// Watches reports whether an agent with Config.Deploy may list and watch a resource in all namespaces.
func Watches(r schema.GroupResource) bool { return slices.Contains(watched[r.Group], r.Resource) }

// deployRules are part of the agent's own ClusterRole, so that a later manifest without Deploy revokes them.
func (c Config) deployRules() []rbacv1.PolicyRule {
	if !c.Deploy {
		return nil
	}
	rules := []rbacv1.PolicyRule{
		{APIGroups: []string{""}, Resources: []string{"serviceaccounts"}, ResourceNames: []string{Deployer}, Verbs: []string{"impersonate"}},
	}
	for _, group := range slices.Sorted(maps.Keys(watched)) {
		rules = append(rules, rbacv1.PolicyRule{APIGroups: []string{group}, Resources: watched[group], Verbs: []string{"list", "watch"}})
	}
	return rules
}

// inventoryRules let the agent keep the inventories, orders and releases of Applications in its namespace.
func (c Config) inventoryRules() []rbacv1.PolicyRule {
	if !c.Deploy {
		return nil
	}
	return []rbacv1.PolicyRule{
		{APIGroups: []string{""}, Resources: []string{"configmaps"}, Verbs: []string{"get", "list", "watch", "create", "update", "patch", "delete"}},
	}
}
