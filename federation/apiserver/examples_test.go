package apiserver

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
)

// TestEveryExampleIsApplied applies one file after another to an empty estate, as kubectl apply --server-side does.
func TestEveryExampleIsApplied(t *testing.T) {
	t.Parallel()
	e := newEstate(t, 1)
	e.raiseTo(v1alpha1.CellsLevel)
	s := serve(t, newAuthority(t), e.members[0])
	s.ready(t)
	files, err := filepath.Glob(filepath.Join(examples, "*.yaml"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	// Objects to which others refer come first.
	first := []string{"centers.yaml", "stores.yaml", "users.yaml"}
	slices.SortStableFunc(files, func(a, b string) int {
		place := func(file string) int {
			return (slices.Index(first, filepath.Base(file)) + len(first) + 1) % (len(first) + 1)
		}
		return place(a) - place(b)
	})
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, document := range bytes.Split(content, []byte("\n---\n")) {
			var object struct {
				Kind     string
				Metadata struct{ Name string }
			}
			if err := yaml.Unmarshal(document, &object); err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			path := api + v1alpha1.Describe(object.Kind).Called().Plural + "/" + object.Metadata.Name
			a := s.do(t, admins(), "PATCH", path+"?fieldManager=test&force=true", asApply, string(document))
			atBaseline := strings.Contains(a.body, "there is nothing to move") && strings.Contains(string(document), "returnToBaseline")
			if a.code != http.StatusCreated && a.code != http.StatusOK && !atBaseline {
				t.Errorf("%s: %s %s: %d %.500s", filepath.Base(file), object.Kind, object.Metadata.Name, a.code, a.body)
			}
		}
	}
}
