package app

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

func TestOnlyWorkloadsSelectPods(t *testing.T) {
	const template = "template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}]}}"
	for _, c := range []struct{ version, kind, spec, want string }{
		{"apps/v1", "Deployment", "selector: {matchLabels: {a: b}, matchExpressions: [{key: c, operator: Exists}]}, " + template, "a=b,c"},
		{"apps/v1", "Deployment", template, ""},
		{"batch/v1", "Job", template, "job-name=x"},
		{"batch/v1", "CronJob", "jobTemplate: {spec: {" + template + "}}", "job-name,a=b"},
		{"v1", "Pod", "", "metadata.name=x"},
		{"policy/v1", "PodDisruptionBudget", "selector: {matchLabels: {a: b}}", ""},
	} {
		var object unstructured.Unstructured
		if err := yaml.Unmarshal([]byte("{apiVersion: "+c.version+", kind: "+c.kind+", metadata: {name: x}, spec: {"+c.spec+"}}"), &object); err != nil {
			t.Fatal(err)
		}
		if got := podSelector(&object); got.LabelSelector+got.FieldSelector != c.want {
			t.Errorf("%s {%s}: got %q, want %q", c.kind, c.spec, got.LabelSelector+got.FieldSelector, c.want)
		}
	}
}
