package registry

import (
	"strings"
	"testing"

	"pentad.dev/pentad/crds/answers"
)

func TestARegistryIsShownForEachClusterAndItsTextStaysText(t *testing.T) {
	var got strings.Builder
	err := writeRegistry(&got, answers.Registry{
		Name: "old", Type: "Consul",
		Imports: []answers.RegistryImport{
			{Cluster: "a", State: "Synced", Services: 2, Instances: 7, LeftOut: 1, Reasons: []string{"port\n0"}, Collisions: []string{"A and a"}},
			{Cluster: "b", State: "Lost", Error: "no \x1b[2Janswer"},
		},
		Export: &answers.RegistryExport{Cluster: "a", State: "Held", Entries: 20, Removal: 15, RemovalCode: "c0de"},
	})
	want := `REGISTRY  TYPE    CLUSTER  DIRECTION  STATE   SERVICES  INSTANCES  LEFT OUT  ENTRIES  PENDING
old       Consul  a        import     Synced  2         7          1
old       Consul  b        import     Lost    0         0          0
old       Consul  a        export     Held                                   20       0

old, import into b: no �[2Janswer
old: the removal of 15 entries waits, with the code c0de: run ` + "`pentad registry confirm old`" + `

a leaves out: port 0
a has names that collide: A and a
`
	if err != nil || got.String() != want {
		t.Errorf("got %v and\n%s\nwant\n%s", err, got.String(), want)
	}
}
