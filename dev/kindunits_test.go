package dev

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/tooling/kind"
	"pentad.dev/pentad/process"
)

func TestTheObjectsOfTheKindEstateAreValid(t *testing.T) {
	s := &Site{cfg: Config{Kind: &KindConfig{Prefix: "a"}}, image: archive{name: "registry.example:5000/pentad:1.2.3"}}
	estate, err := s.cfg.estate()
	if err != nil {
		t.Fatal(err)
	}
	for i, place := range estate.Places() {
		s.members = append(s.members, member{
			Cluster: &kind.Cluster{Number: firstRange + i, Region: place.Region},
			spec:    Spec{Name: place.Center + "-k8s", Place: process.Place{Region: place.Region, Center: place.Center}},
		})
	}

	var files []string
	for _, name := range []string{"assets", "caller", "gateway", "orders", "units"} {
		text, err := s.render(name + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, string(text))
	}
	for _, store := range kindStores {
		rendered, err := s.renderStore(store, s.members[2])
		if err != nil || !strings.Contains(rendered.Objects, `image: "`+s.image.name+`"`) {
			t.Fatalf("got the error %v, and want the image %s in:\n%s", err, s.image.name, rendered.Objects)
		}
		files = append(files, rendered.Store)
	}

	objects, err := decodeAll([]byte(strings.Join(files, "\n---\n")))
	if err != nil {
		t.Fatal(err)
	}
	for _, object := range objects {
		v1alpha1.Default(object)
		if errs := v1alpha1.Validate(object); len(errs) > 0 {
			t.Errorf("%s %s: %v", v1alpha1.KindOf(object), object.GetName(), errs)
		}
	}
}

func TestTheFrontPassesOverAGatewayThatRefuses(t *testing.T) {
	live := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "live") }))
	defer live.Close()
	listener, err := net.Listen("tcp", loopback+":0")
	if err != nil {
		t.Fatal(err)
	}
	dead := httptest.NewServer(nil)
	dead.Close()

	f := &front{address: listener.Addr().String()}
	f.gateways.Store(&[]string{dead.Listener.Addr().String(), live.Listener.Addr().String()})
	stop := f.serve(listener)
	defer stop() // it must return although the client keeps its connection

	if err := probe(t.Context(), f.url()); err != nil {
		t.Error(err)
	}
}
