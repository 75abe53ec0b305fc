package v1alpha1

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"sigs.k8s.io/yaml"
)

// TestExamplesAreValid checks each object in docs/examples by itself, and in an estate of three regions and five centers that has
// all other examples. There must be an example of each kind.
func TestExamplesAreValid(t *testing.T) {
	d := declared{
		centers: map[string]*Center{}, clusters: map[string]*Cluster{}, policies: map[string]*ServicePolicy{},
		stores: map[string]*Store{}, unitizations: map[string]*Unitization{}, switchovers: map[string]*Switchover{},
	}
	for name, region := range map[string]string{
		"hz-a": "hangzhou", "hz-b": "hangzhou", "sh-a": "shanghai", "sh-b": "shanghai", "sz-a": "shenzhen",
	} {
		d.centers[name], d.clusters[name+"-vm"] = open(center(name, region, CenterFull)), cluster(name+"-vm", name)
	}
	files, err := filepath.Glob("../../docs/examples/*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	examples, kinds := map[string]Object{}, map[string]bool{}
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, document := range bytes.Split(content, []byte("\n---\n")) {
			object := decodeExample(t, file, document)
			Default(object)
			examples[file+" "+KindOf(object)+" "+object.GetName()] = object
			kinds[KindOf(object)] = true
			switch object := object.(type) {
			case *ServicePolicy:
				d.policies[object.Name] = object
			case *Store:
				d.stores[object.Name] = object
			case *Unitization:
				d.unitizations[object.Name] = object
			}
		}
	}
	for _, kind := range Kinds() {
		if !kinds[kind] && kind != KindRelease && kind != KindRemoval && kind != KindLoadTest { // only servers and commands write those
			t.Errorf("docs/examples has no %s", kind)
		}
	}
	for name, object := range examples {
		for _, err := range append(Validate(object), ValidateReferences(object, nil, d)...) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestTheGuideShowsARealKind checks that docs/contributing/kinds.md shows the description and the controller that are compiled.
func TestTheGuideShowsARealKind(t *testing.T) {
	guide, err := os.ReadFile("../../docs/contributing/kinds.md")
	if err != nil {
		t.Fatal(err)
	}
	const controller = "../../federation/internal/controllers/registry/"
	for _, file := range []string{"center.go", controller + "rules.go", controller + "registry.go"} {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		_, guide, _ = bytes.Cut(guide, []byte("```go\n"))
		shown, _, ended := bytes.Cut(guide, []byte("```\n"))
		if !ended || len(shown) == 0 || !bytes.Contains(source, shown) {
			t.Errorf("docs/contributing/kinds.md must show the code in %s as it is there; it shows:\n%s", file, shown)
		}
	}
}

func decodeExample(t *testing.T, file string, document []byte) Object {
	t.Helper()
	var typed struct{ APIVersion, Kind string }
	if err := yaml.Unmarshal(document, &typed); err != nil || typed.APIVersion != GroupVersion.String() {
		t.Fatalf("%s: apiVersion %q, %v", file, typed.APIVersion, err)
	}
	object := New(typed.Kind)
	if err := yaml.UnmarshalStrict(document, object); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return object
}
