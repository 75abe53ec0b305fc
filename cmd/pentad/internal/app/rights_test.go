package app

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	"sigs.k8s.io/yaml"
)

func applicationWith(spec string) string {
	return "{apiVersion: pentad.dev/v1alpha1, kind: Application, metadata: {name: orders}, spec: {" + spec + "}}\n"
}

func runRights(input string, args ...string) (out, said string, err error) {
	var stdout, stderr bytes.Buffer
	cmd := newRightsCommand()
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetIn(strings.NewReader(input))
	cmd.SetOut(&stdout)
	cmd.SetErr(&stderr)
	cmd.SetArgs(args)
	err = cmd.Execute()
	return stdout.String(), stderr.String(), err
}

// rulesOf returns a line for each printed rule.
func rulesOf(t *testing.T, out string) string {
	t.Helper()
	var lines strings.Builder
	for document := range strings.SplitSeq("\n"+out, "\n---\n") {
		var role rbacv1.Role
		if err := yaml.Unmarshal([]byte(document), &role); err != nil {
			t.Fatal(err)
		}
		for _, rule := range role.Rules {
			fmt.Fprintln(&lines, role.Namespace+":", rule.Resources, rule.ResourceNames, strings.Join(rule.Verbs, " "))
		}
	}
	return lines.String()
}

func TestRightsAreThoseThatTheReleaseNeeds(t *testing.T) {
	const rbac = "apiVersion: rbac.authorization.k8s.io/v1, kind: "
	for name, c := range map[string]struct{ spec, rules, warning string }{
		"a workload": {
			`resources: [{apiVersion: apps/v1, kind: Deployment, metadata: {name: a, namespace: shop},
			  spec: {template: {spec: {containers: [{envFrom: [{secretRef: {name: key}}]}]}}}}]`,
			"shop: [deployments] [] create delete get patch\nshop: [pods] [] create delete get\nshop: [secrets] [] create\n",
			"in the namespace shop, the rights allow running pods",
		},
		"a chart's own role": {
			`resources: [{` + rbac + `ClusterRole, metadata: {name: a}, rules: [{apiGroups: [""], resources: [secrets], verbs: [list]}]},
			  {` + rbac + `ClusterRoleBinding, metadata: {name: a}, roleRef: {kind: ClusterRole, name: a}}]`,
			": [clusterroles] [a] create delete get patch\n: [clusterroles] [] list watch\n: [secrets] [] list\n" +
				": [clusterrolebindings] [a] create delete get patch\n: [clusterrolebindings] [] list watch\n",
			"in the whole cluster, the rights allow reading Secrets",
		},
		"a built-in role": {
			`resources: [{` + rbac + `RoleBinding, metadata: {name: a}, roleRef: {kind: ClusterRole, name: admin}}]`,
			"default: [rolebindings] [] create delete get list patch watch\ndefault: [clusterroles] [admin] bind\n",
			"giving anybody the role cluster-admin, admin or edit",
		},
		"an aggregated role": {
			`resources: [{` + rbac + `ClusterRole, metadata: {name: a}, aggregationRule: {clusterRoleSelectors: []}}]`,
			": [clusterroles] [a] create delete get patch\n: [clusterroles] [] list watch\n: [clusterroles] [a] escalate\n",
			"and so everything",
		},
		"a kind of another release": {
			`resources: [{apiVersion: example.com/v1, kind: Gateway, metadata: {name: a}}]`,
			"default: [gateways] [] create delete get list patch watch\n",
			"its resource is taken to be gateways.example.com",
		},
		"an override in another file": {
			`resources: [{` + rbac + `Role, metadata: {name: a}}]}}` + "\n---\n" + strings.TrimSuffix(applicationWith(
				`overrides: [{in: {}, target: {kind: Role},
				patch: [{op: add, path: /rules, value: [{apiGroups: ["*"], resources: ["*"], verbs: ["*"]}]}]}]`), "}}\n"),
			"default: [roles] [] create delete get list patch watch\ndefault: [*] [] *\n",
			"the rights allow everything",
		},
	} {
		out, said, err := runRights(applicationWith(strings.ReplaceAll(c.spec, "\t", " ")), "-f", "-")
		if got := rulesOf(t, out); err != nil || got != c.rules || !strings.Contains(said, c.warning) || !strings.Contains(out, c.warning) {
			t.Errorf("%s: got %v and\n%s%swant\n%s%s", name, err, got, said, c.rules, c.warning)
		}
	}
}

func TestTextInAChartAddsNoObjectToTheRights(t *testing.T) {
	out, _, err := runRights(applicationWith(`resources: [{apiVersion: rbac.authorization.k8s.io/v1, kind: Role,
  metadata: {name: a, labels: {"rbac.authorization.k8s.io/aggregate-to-x\n---\nkind: Evil": "true"}}}]`), "-f", "-")
	if err != nil || strings.Contains(out, "\nkind: Evil") {
		t.Errorf("got %v and\n%s", err, out)
	}
}

func TestRightsNeedOneSourceWithResources(t *testing.T) {
	for want, args := range map[string][]string{
		"name one Application":    nil,
		"or files with -f":        {"orders", "-f", "-"},
		"spec.resources is empty": {"-f", "-"},
	} {
		if out, _, err := runRights(applicationWith("placement: {}"), args...); out != "" || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v: got %v, want %s", args, err, want)
		}
	}
}
