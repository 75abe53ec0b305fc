package render

import (
	"bytes"
	"path/filepath"
	"testing"
)

// Data planes replace their connections when a cluster changes. A cell must not keep the endpoints of the earlier percent.
func TestANewPercentChangesOnlyEndpoints(t *testing.T) {
	inputs, _ := filepath.Glob("testdata/in/cutover-*.yaml")
	for _, input := range inputs {
		s := parseScenario(t, readFile(t, input))
		w := s.enact(t)
		before, err := render(rendering{}, w.service(s.Service), s.view())
		if err != nil {
			t.Fatal(err)
		}
		for _, percent := range []int32{0, 45, 100} {
			w.cutover("legacy", percent)
			anew, anewErr := Service(w.service(s.Service), s.view())
			updated, err := render(before, w.service(s.Service), s.view())
			if err != nil || anewErr != nil || len(anew) != len(before.all()) {
				t.Fatalf("%s at %d percent: got %d resources, want %d (%v, %v)", input, percent, len(anew), len(before.all()), err, anewErr)
			}
			for i, r := range anew {
				if !bytes.Equal(r.Body, updated.all()[i].Body) {
					t.Errorf("%s at %d percent: the update of %s differs from a new rendering", input, percent, r.Name)
				}
				if r.Type != TypeEndpoint && !bytes.Equal(r.Body, before.all()[i].Body) {
					t.Errorf("%s at %d percent: %s %s has changed", input, percent, r.Type, r.Name)
				}
			}
		}
	}
}
