package kubernetes

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/tools/cache"
	"pgregory.net/rapid"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

var rewrite = flag.Bool("update", false, "write testdata/out anew")

// emptyObjects are those of a cluster with nothing in it.
func emptyObjects() objects {
	empty := func() cache.Indexer { return cache.NewIndexer(cache.MetaNamespaceKeyFunc, indexers) }
	return objects{services: empty(), slices: empty(), namespaces: empty(), nodes: empty(), exports: empty(), pods: empty()}
}

// add puts an object where informers would.
func (o objects) add(t testing.TB, object any) {
	t.Helper()
	into := map[string]cache.Indexer{
		"*v1.Service": o.services, "*v1.EndpointSlice": o.slices, "*v1.Namespace": o.namespaces, "*v1.Node": o.nodes,
		"*v1beta1.ServiceExport": o.exports, "*v1.PartialObjectMetadata": o.pods,
	}[fmt.Sprintf("%T", object)]
	slimmed, err := slim(object)
	check(t, err, into.Add(slimmed))
}

// manifest reads the objects of a file. A Cluster among them says what is selected.
func manifest(t *testing.T, path string) *translator {
	t.Helper()
	text, err := os.ReadFile(path)
	check(t, err)
	translated := newTranslator(emptyObjects())
	for reader := utilyaml.NewYAMLReader(newLines(text)); ; {
		document, err := reader.Read()
		if err == io.EOF {
			return translated
		}
		check(t, err)
		kind := metav1.TypeMeta{}
		check(t, yaml.Unmarshal(document, &kind))
		object, known := map[string]any{
			"Service": &corev1.Service{}, "EndpointSlice": &discoveryv1.EndpointSlice{}, "Namespace": &corev1.Namespace{},
			"Node": &corev1.Node{}, "ServiceExport": &mcsv1beta1.ServiceExport{}, "Cluster": &v1alpha1.Cluster{},
		}[kind.Kind]
		if !known {
			t.Fatalf("%s: kind %q", path, kind.Kind)
		}
		check(t, yaml.UnmarshalStrict(document, object))
		if cluster, ok := object.(*v1alpha1.Cluster); ok {
			translated.selected, err = namespaces(cluster.Spec.Exports)
			check(t, err)
			continue
		}
		translated.add(t, object)
	}
}

// written returns records and refusals as YAML.
func written(t *testing.T, records []feed.Change, verdicts map[cache.ObjectName]*refusal) []byte {
	t.Helper()
	all := map[string]any{}
	for _, r := range records {
		check(t, model.Check(r.Kind, r.Key, r.Value))
		var message proto.Message = &modelpb.Service{}
		if r.Kind == model.KindEndpointSlice {
			message = &modelpb.EndpointSlice{}
		}
		check(t, proto.Unmarshal(r.Value, message))
		text, err := protojson.Marshal(message)
		check(t, err)
		var fields any
		check(t, yaml.Unmarshal(text, &fields))
		all[r.Kind+" "+r.Key] = fields
	}
	for at, why := range verdicts {
		if why != nil {
			all["refused "+at.String()] = fmt.Sprintf("%s %s: %s", why.condition, why.reason, why.message)
		}
	}
	text, err := yaml.Marshal(all)
	check(t, err)
	return text
}

func TestObjectsBecomeTheRecordsInTestdata(t *testing.T) {
	inputs, err := filepath.Glob("testdata/in/*.yaml")
	if check(t, err); len(inputs) == 0 {
		t.Fatal("no inputs")
	}
	for _, input := range inputs {
		t.Run(strings.TrimSuffix(filepath.Base(input), ".yaml"), func(t *testing.T) {
			translated := manifest(t, input)
			translated.now = time.Unix(1_800_000_000, 0)
			translated.look()
			got := written(t, translated.all(), translated.verdicts)
			output := filepath.Join("testdata/out", filepath.Base(input))
			if *rewrite {
				check(t, os.WriteFile(output, got, 0o644))
			}
			want, err := os.ReadFile(output)
			if check(t, err); !bytes.Equal(got, want) {
				t.Errorf("%s differs (go test -update writes it anew):\n%s", output, got)
			}
		})
	}
}

// However the objects change, the records of all changes add up to those of a translator that sees the last state only.
func TestChangesAddUpToTheWholeSet(t *testing.T) {
	ready, not := true, false
	rapid.Check(t, func(r *rapid.T) {
		o := emptyObjects()
		incremental := newTranslator(o)
		incremental.selected, _ = namespaces(&v1alpha1.ClusterExports{NamespaceSelector: metav1.LabelSelector{MatchLabels: map[string]string{"export": "all"}}})
		held := map[string][]byte{}
		take := func(changes []feed.Change) {
			for _, c := range changes {
				if c.Value == nil {
					delete(held, c.Kind+" "+c.Key)
				} else {
					held[c.Kind+" "+c.Key] = c.Value
				}
			}
		}
		take(incremental.all())
		name := rapid.SampledFrom([]string{"catalog", "orders"})
		namespace := rapid.SampledFrom([]string{"shop", "bank"})
		r.Repeat(map[string]func(*rapid.T){
			"service": func(r *rapid.T) {
				s := service(namespace.Draw(r, "namespace"), name.Draw(r, "name"))
				s.Spec.Ports = s.Spec.Ports[:rapid.IntRange(0, 2).Draw(r, "ports")]
				put(r, o.services, s, rapid.Bool().Draw(r, "exists"))
				take(incremental.update(cache.MetaObjectToName(s), nil))
			},
			"export": func(r *rapid.T) {
				e := &mcsv1beta1.ServiceExport{ObjectMeta: metav1.ObjectMeta{Namespace: namespace.Draw(r, "namespace"), Name: name.Draw(r, "name")}}
				put(r, o.exports, e, rapid.Bool().Draw(r, "exists"))
				take(incremental.update(cache.MetaObjectToName(e), nil))
			},
			"slice": func(r *rapid.T) {
				of, number := name.Draw(r, "service"), rapid.IntRange(0, 2).Draw(r, "slice")
				s := slice(namespace.Draw(r, "namespace"), of, fmt.Sprintf("slice-%d", number))
				for i := range rapid.IntRange(0, 3).Draw(r, "endpoints") {
					state := rapid.SampledFrom([]*bool{&ready, &not}).Draw(r, "ready")
					s.Endpoints = append(s.Endpoints, discoveryv1.Endpoint{
						Addresses: []string{fmt.Sprintf("10.0.%d.%d", number, i+1)}, Conditions: discoveryv1.EndpointConditions{Ready: state},
					})
				}
				before := get[discoveryv1.EndpointSlice](o.slices, cache.MetaObjectToName(s).String())
				put(r, o.slices, s, rapid.Bool().Draw(r, "exists"))
				for _, changed := range []*discoveryv1.EndpointSlice{before, s} {
					if changed != nil {
						take(incremental.update(serviceOf(changed), map[string]bool{changed.Name: true}))
					}
				}
			},
			"namespace": func(r *rapid.T) {
				n := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace.Draw(r, "namespace")}}
				n.Labels = map[string]string{"export": rapid.SampledFrom([]string{"all", "none"}).Draw(r, "export")}
				put(r, o.namespaces, n, true)
				for _, s := range []string{"catalog", "orders"} {
					take(incremental.update(cache.NewObjectName(n.Name, s), nil))
				}
			},
			"": func(r *rapid.T) {
				fresh := newTranslator(o)
				fresh.selected = incremental.selected
				whole := fresh.all()
				if len(whole) != len(held) {
					r.Fatalf("%d records, want %d", len(held), len(whole))
				}
				for _, c := range whole {
					if got := held[c.Kind+" "+c.Key]; !bytes.Equal(got, c.Value) {
						r.Fatalf("%s %s: %q, want %q", c.Kind, c.Key, got, c.Value)
					}
				}
			},
		})
	})
}

func put(t *rapid.T, into cache.Indexer, object any, exists bool) {
	change := into.Add
	if !exists {
		change = into.Delete
	}
	if err := change(object); err != nil {
		t.Fatal(err)
	}
}

func service(namespace, name string) *corev1.Service {
	return &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, CreationTimestamp: metav1.Unix(1_700_000_000, 0)},
		Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "http", Port: 80}, {Name: "grpc", Port: 9000}}},
	}
}

func slice(namespace, service, name string) *discoveryv1.EndpointSlice {
	port, number := "http", int32(8080)
	return &discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{discoveryv1.LabelServiceName: service}},
		AddressType: discoveryv1.AddressTypeIPv4, Ports: []discoveryv1.EndpointPort{{Name: &port, Port: &number}},
	}
}

// states lists the endpoints in records, as "10.0.0.1 READY", sorted.
func states(t *testing.T, records []feed.Change) (all []string) {
	t.Helper()
	for _, r := range records {
		if r.Kind != model.KindEndpointSlice || r.Value == nil {
			continue
		}
		s, err := model.DecodeEndpointSlice(r.Key, r.Value)
		check(t, err)
		for _, e := range s.GetEndpoints() {
			all = append(all, e.GetAddress()+" "+strings.TrimPrefix(e.GetState().String(), "ENDPOINT_STATE_"))
		}
	}
	slices.Sort(all)
	return all
}

func TestAMissingServingConditionIsTrue(t *testing.T) {
	state, gone := stateOf(discoveryv1.EndpointConditions{Ready: new(false), Terminating: new(true)})
	if state != modelpb.EndpointState_ENDPOINT_STATE_DRAINING || gone {
		t.Errorf("got %s, gone: %t; want a draining endpoint", state, gone)
	}
}

func TestARecordSaysWhetherAPortLikeTCP5432IsNamed(t *testing.T) {
	for name, want := range map[string]bool{"": false, "tcp-5432": true} {
		s := &corev1.Service{Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: name, Port: 5432}}}}
		if got := translateService(s, nil); got.GetDetails().GetPortIsNamed() != want || got.GetPorts()[0].GetName() != "tcp-5432" {
			t.Errorf("the port %q gives %v", name, got)
		}
	}
}
