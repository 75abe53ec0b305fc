package manifest

import (
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/federation/application/link"
)

// proxyRights lets the agent impersonate the fixed users of clusters/NAME/proxy, and lets two of them read. The role lists its resources:
// Kubernetes' own role "view" lacks Nodes, has ConfigMaps, and grows with whatever operators aggregate into it.
func (c Config) proxyRights() []runtime.Object {
	grant := func(name string, subjects []rbacv1.Subject, rules ...rbacv1.PolicyRule) []runtime.Object {
		if c.NoProxy { // an empty role revokes what an earlier manifest has granted
			rules = []rbacv1.PolicyRule{}
		}
		meta := c.named(name, Agent)
		meta.Namespace = ""
		return []runtime.Object{
			&rbacv1.ClusterRole{ObjectMeta: meta, Rules: rules},
			&rbacv1.ClusterRoleBinding{ObjectMeta: meta, Subjects: subjects, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: name}},
		}
	}
	read := func(group string, resources ...string) rbacv1.PolicyRule {
		return rbacv1.PolicyRule{APIGroups: []string{group}, Resources: resources, Verbs: []string{"get", "list", "watch"}}
	}
	user := func(name string) rbacv1.Subject {
		return rbacv1.Subject{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: name}
	}
	impersonate := []string{"impersonate"}
	agent := grant("pentad-proxy", []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Name: Agent, Namespace: Namespace}},
		rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"users"}, ResourceNames: []string{link.Admin, link.Viewer, link.Team}, Verbs: impersonate},
		rbacv1.PolicyRule{APIGroups: []string{"authentication.k8s.io"}, Resources: []string{"userextras/" + link.UserExtra}, Verbs: impersonate})
	return append(agent, grant("pentad-view", []rbacv1.Subject{user(link.Admin), user(link.Viewer)},
		read("", "endpoints", "events", "limitranges", "namespaces", "nodes", "persistentvolumeclaims", "pods", "pods/log",
			"replicationcontrollers", "resourcequotas", "serviceaccounts", "services"),
		read("apps", "controllerrevisions", "daemonsets", "deployments", "replicasets", "statefulsets"),
		read("autoscaling", "horizontalpodautoscalers"),
		read("batch", "cronjobs", "jobs"),
		read("discovery.k8s.io", "endpointslices"),
		read("events.k8s.io", "events"),
		read("metrics.k8s.io", "nodes", "pods"),
		read("networking.k8s.io", "ingresses", "networkpolicies"),
		read("policy", "poddisruptionbudgets"),
		read(gatewayAPI, "grpcroutes", "httproutes"),
		read(multicluster, "serviceexports", "serviceimports"))...)
}
