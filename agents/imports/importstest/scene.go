// Package importstest makes catalogs for the tests of sinks.
package importstest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents/imports"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
	"pentad.dev/pentad/internal/foundation/yamlfile"
)

// Scene is an estate as a file in testdata/in describes it. Its center a1 is in the region a, and so on.
type Scene struct {
	Spread v1alpha1.ImportSpread `json:"spread"`
	// Clusters are what they export, by name. The imports are for a1-k8s.
	Clusters map[string]Member `json:"clusters"`
}

// Member is what one cluster exports.
type Member struct {
	Silent  bool            `json:"silent"`
	Service json.RawMessage `json:"service"`
	// Slices are what the cluster says of its endpoints.
	Slices []json.RawMessage `json:"slices"`
}

// declarations returns a batch with a Center and a Cluster for each name like a1-k8s.
func declarations(clusters ...string) feed.Batch {
	var all []*feed.Record
	for _, name := range clusters {
		center, _, _ := strings.Cut(name, "-")
		all = append(all,
			&feed.Record{Kind: "Center", Key: center, Value: fmt.Appendf(nil, `{"spec": {"region": %q}}`, center[:1])},
			&feed.Record{Kind: "Cluster", Key: name, Value: fmt.Appendf(nil, `{"spec": {"center": %q}}`, center)})
	}
	return feed.Batch{Records: all}
}

func record(t testing.TB, kind, key string, m proto.Message) *feed.Record {
	t.Helper()
	value, err := model.Encode(m)
	check(t, err, model.Check(kind, key, value))
	return &feed.Record{Kind: kind, Key: key, Value: value}
}

// Service returns the scene as a service of the catalog.
func (s Scene) Service(t *testing.T, name string) *catalog.Service {
	t.Helper()
	c := catalog.New()
	c.Keep("a1-k8s")
	c.Apply(feed.IntentID, declarations(slices.Sorted(maps.Keys(s.Clusters))...))
	for cluster, m := range s.Clusters {
		service := &modelpb.Service{}
		check(t, protojson.Unmarshal(m.Service, service))
		service.Name = name
		batch := feed.Batch{Records: []*feed.Record{record(t, model.KindService, name, service)}}
		for i, text := range m.Slices {
			slice := &modelpb.EndpointSlice{}
			check(t, protojson.Unmarshal(text, slice))
			slice.Service = name
			batch.Records = append(batch.Records, record(t, model.KindEndpointSlice, model.SliceKey(name, fmt.Sprint(i)), slice))
		}
		c.Apply(model.FeedID(cluster, "kubernetes"), batch)
		c.SetSilent(cluster, m.Silent)
	}
	service, ok := c.Service(name)
	if !ok {
		t.Fatalf("the catalog has no service %s", name)
	}
	return service
}

// View returns the view of the cluster a1-k8s.
func View(spread v1alpha1.ImportSpread) imports.View {
	return imports.View{
		Cluster: "a1-k8s", From: tiers.From{Region: "a", Center: "a1"}, Spread: spread,
		Owner: &metav1.OwnerReference{APIVersion: "v1", Kind: "Namespace", Name: "pentad-system", UID: "home"},
	}
}

// Plain is a service with one endpoint in each of some clusters.
func Plain(clusters ...string) Scene {
	s := Scene{Clusters: map[string]Member{}}
	for i, name := range clusters {
		s.Clusters[name] = Member{
			Service: json.RawMessage(`{"ports": [{"name": "http", "number": 80}]}`),
			Slices:  []json.RawMessage{fmt.Appendf(nil, `{"portNames": ["http"], "endpoints": [{"address": "10.%d.0.1", "ports": [8080]}]}`, i+1)},
		}
	}
	return s
}

// Golden renders each Scene in testdata/in, and compares the result with the file in testdata/out. With rewrite, it writes that file first.
func Golden(t *testing.T, rewrite bool, render func(*testing.T, imports.View, *catalog.Service) []byte) {
	inputs, err := filepath.Glob("testdata/in/*.yaml")
	if check(t, err); len(inputs) == 0 {
		t.Fatal("no inputs")
	}
	for _, input := range inputs {
		t.Run(strings.TrimSuffix(filepath.Base(input), ".yaml"), func(t *testing.T) {
			text, err := os.ReadFile(input)
			var s Scene
			check(t, err, yamlfile.Default().UnmarshalStrict(text, &s))
			got, output := render(t, View(s.Spread), s.Service(t, "orders.shop")), filepath.Join("testdata/out", filepath.Base(input))
			if rewrite {
				check(t, os.WriteFile(output, got, 0o644))
			}
			want, err := os.ReadFile(output)
			if check(t, err); !bytes.Equal(got, want) {
				t.Errorf("%s differs (go test -update writes it anew):\n%s", output, got)
			}
		})
	}
}

func check(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
