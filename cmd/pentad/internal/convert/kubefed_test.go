package convert

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/cmd/pentad/internal/pack"
)

// kubefedFile returns the path of a file of KubeFed's module.
func kubefedFile(t *testing.T, name string) string {
	t.Helper()
	out, err := exec.Command("go", "mod", "download", "-json", "sigs.k8s.io/kubefed").Output()
	check(t, err)
	var module struct{ Dir string }
	check(t, json.Unmarshal(out, &module))
	return filepath.Join(module.Dir, name)
}

// kubefedResults runs KubeFed's code. Its package needs old versions of many modules, so this builds three files with other imports.
func kubefedResults(t *testing.T, objects []*unstructured.Unstructured) (results map[string]*unstructured.Unstructured) {
	t.Helper()
	imports := strings.NewReplacer(
		"package util", "package main",
		`"github.com/pkg/errors"`, `errors "fmt"`,
		`"github.com/evanphx/json-patch"`, `"gopkg.in/evanphx/json-patch.v4"`,
		`fedv1b1 "sigs.k8s.io/kubefed/pkg/apis/core/v1beta1"`, "",
		"fedv1b1.KubeFedCluster", "metav1.ObjectMeta",
	)
	dir, util, cmd := t.TempDir(), kubefedFile(t, "pkg/controller/util"), exec.Command("go", "run")
	for _, source := range []string{"testdata/oracle.go", util + "/constants.go", util + "/overrides.go", util + "/placement.go"} {
		text, err := os.ReadFile(source)
		check(t, err)
		file := filepath.Join(dir, filepath.Base(source))
		check(t, os.WriteFile(file, []byte(imports.Replace(string(text))), 0o600))
		cmd.Args = append(cmd.Args, file)
	}
	input, err := json.Marshal(objects)
	check(t, err)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), t.Output()
	out, err := cmd.Output()
	check(t, err)
	check(t, json.Unmarshal(out, &results))
	return results
}

// combinations has each form of placement for namespaces and objects, with each form of override.
func combinations() string {
	placements := []string{
		"{}", "{clusterSelector: {}}", "{clusters: [], clusterSelector: {}}", "{clusterSelector: {matchLabels: {tier: gold}}}",
		"{clusters: [{name: cluster2}, {name: cluster3}, {name: gone}], clusterSelector: {matchLabels: {tier: gold}}}",
	}
	patches := []string{
		"{path: /spec/replicas, value: 0}", "{path: /spec/paused, value: false}", "{path: /spec/list/0, value: c}",
		"{op: add, path: /spec/list/0, value: c}, {op: add, path: /spec/list/-, value: d}", "{op: remove, path: /spec/replicas}", "",
	}
	var text strings.Builder
	for i := range len(placements) + 1 { // the last namespace isn't federated
		namespace := fmt.Sprint("n", i)
		if i < len(placements) {
			text.WriteString(fed("Namespace", namespace, namespace, "placement: "+placements[i]))
		}
		for j, placement := range placements {
			for k, patch := range patches {
				text.WriteString(fed("Deployment", namespace, fmt.Sprintf("d%d.%d", j, k), fmt.Sprintf(`placement: %s, template: {spec: {replicas: 2, list: [a, b]}},
					overrides: [{clusterName: cluster2, clusterOverrides: [%s]}, {clusterName: cluster3, clusterOverrides: [%s]}]`, placement, patch, patches[j])))
			}
		}
	}
	return text.String()
}

func TestEachClusterGetsTheSameObjectsAsFromKubeFed(t *testing.T) {
	objects := read(t, combinations()+`
---
apiVersion: core.kubefed.io/v1beta1
kind: FederatedTypeConfig
metadata: {name: clusterrolebindings.rbac.authorization.k8s.io}
spec:
  federatedType: {group: types.kubefed.io, kind: FederatedClusterRoleBinding}
  targetType: {group: rbac.authorization.k8s.io, version: v1, kind: ClusterRoleBinding}
`, kubefedFile(t, "example/sample1"))
	want := kubefedResults(t, objects)
	apps, _ := converted(t, objects)
	got := rendered(t, apps)
	if len(got) != len(want) || want["cluster2/Deployment/test-namespace/test-deployment"] == nil {
		t.Fatalf("got %d objects, want %d with KubeFed's samples", len(got), len(want))
	}
	for key, object := range got {
		if want[key] != nil {
			want[key].SetAPIVersion(object.GetAPIVersion())
			pack.MustExist(want[key])
		}
		if !reflect.DeepEqual(object, want[key]) {
			t.Errorf("%s:\ngot  %v\nwant %v", key, object, want[key])
		}
	}
}
