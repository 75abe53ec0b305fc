package application

import (
	"testing"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/rollout"
)

func TestTheOrderOfADistrustedClusterHasNoIncarnation(t *testing.T) {
	var app v1alpha1.Application
	if err := yaml.UnmarshalStrict([]byte(`{metadata: {name: orders, uid: u}, status: {incarnation: "2", unconfirmed: [a],
  clusters: [{cluster: a}, {cluster: b}], conditions: [{type: AllTrusted, status: "False"}]}}`), &app); err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{rollout.NoIncarnation, "2"} {
		r := records(&app)[i]
		if got, err := application.DecodeOrder(r.Key, r.Value); err != nil || got.Incarnation != want {
			t.Errorf("%s: got %q, %v, want %q", r.Key, got.Incarnation, err, want)
		}
	}
}
