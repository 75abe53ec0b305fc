package mcs

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/agents/imports"
	"pentad.dev/pentad/agents/imports/importstest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
)

var rewrite = flag.Bool("update", false, "write testdata/out anew")

func check(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// site is a cluster that takes steps as an API server does.
type site struct {
	existing
	steps []string
}

func (s *site) take(t testing.TB, one imports.Step) {
	t.Helper()
	s.steps = append(s.steps, fmt.Sprintf("%s %s %s", one.Verb, strings.TrimPrefix(fmt.Sprintf("%T", one.Object), "*"), one.Object.GetName()))
	if one.Verb == imports.Create {
		one.Object.SetUID(types.UID(fmt.Sprintf("uid-%d", len(s.steps))))
	}
	switch o := one.Object.(type) {
	case *mcsv1beta1.ServiceImport:
		after := o.DeepCopy()
		if one.Verb == imports.Create {
			after.Status = mcsv1beta1.ServiceImportStatus{}
		}
		s.serviceImport = after
		if one.Verb == imports.Delete {
			s.serviceImport = nil
		}
	case *corev1.Service:
		if one.Verb == imports.Create && o.Spec.ClusterIP == "" {
			o.Spec.ClusterIPs = []string{"10.96.0.7"}
			if len(o.Spec.IPFamilies) == 0 {
				o.Spec.IPFamilies = []corev1.IPFamily{corev1.IPv4Protocol}
			}
		}
		s.services = replace(s.services, o, one.Verb)
	case *discoveryv1.EndpointSlice:
		s.slices = replace(s.slices, o, one.Verb)
	}
}

func replace[T interface {
	metav1.Object
	runtime.Object
}](all []T, o T, verb imports.Verb) []T {
	all = slices.DeleteFunc(slices.Clone(all), func(other T) bool { return other.GetName() == o.GetName() })
	if verb == imports.Delete {
		return all
	}
	return append(all, o.DeepCopyObject().(T))
}

// settle takes steps until there are none.
func (s *site) settle(t testing.TB, want func() *Import, withdrawn func(string) bool) (kept bool) {
	t.Helper()
	for range 10 {
		steps, kept, err := s.existing.steps(want(), withdrawn, nil)
		if check(t, err); len(steps) == 0 {
			return kept
		}
		for _, one := range steps {
			s.take(t, one)
		}
	}
	t.Fatalf("the steps don't end: %q", s.steps)
	return false
}

func (s *site) written(t testing.TB) []byte {
	t.Helper()
	for i := range s.serviceImport.Status.Conditions {
		s.serviceImport.Status.Conditions[i].LastTransitionTime = metav1.Time{}
	}
	text, err := yaml.Marshal(map[string]any{"steps": s.steps, "import": s.serviceImport, "services": s.services, "slices": s.slices})
	check(t, err)
	return text
}

func TestServicesBecomeTheObjectsInTestdata(t *testing.T) {
	importstest.Golden(t, *rewrite, func(t *testing.T, v imports.View, service *catalog.Service) []byte {
		made := &site{}
		made.settle(t, func() *Import { return newImport(v, service) }, never)
		return made.written(t)
	})
}

func never(string) bool  { return false }
func always(string) bool { return true }

func (s *site) has() string {
	var all []string
	if s.serviceImport != nil {
		all = append(all, "import")
	}
	if len(s.services) > 0 {
		all = append(all, "service")
	}
	for _, slice := range s.slices {
		all = append(all, slice.Labels[mcsv1beta1.LabelSourceCluster])
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestOnlyWhatWasWithdrawnIsDeleted(t *testing.T) {
	both, one := importstest.Plain("b1-k8s", "b2-k8s").Service(t, "orders.shop"), importstest.Plain("b1-k8s").Service(t, "orders.shop")
	importing := func(s *catalog.Service) func() *Import {
		return func() *Import { return newImport(importstest.View(v1alpha1.SpreadAll), s) }
	}
	nothing := func() *Import { return nil }
	made := &site{}
	made.settle(t, importing(both), never)
	for _, c := range []struct {
		name      string
		want      func() *Import
		withdrawn func(string) bool
		kept      bool
		left      string
	}{
		{"a silent cluster isn't preferred to a live one", importing(one), never, true, "b1-k8s import service"},
		{"the service isn't in the catalog, and its clusters are silent", nothing, never, true, "b1-k8s import service"},
		{"one of them has withdrawn it", nothing, func(c string) bool { return c == "b1-k8s" }, true, "b1-k8s import service"},
		{"both have", nothing, always, false, ""},
	} {
		if kept := made.settle(t, c.want, c.withdrawn); kept != c.kept || made.has() != c.left {
			t.Errorf("%s: left is %q, more is kept: %t; want %q, %t", c.name, made.has(), kept, c.left, c.kept)
		}
	}
}

// A server that was restored from an old copy may lack a cluster that is cut off. Its endpoints are better than none.
func TestEndpointsOfASilentClusterStayWhileThereAreNoOthers(t *testing.T) {
	from := importstest.Plain("b2-k8s").Service(t, "orders.shop")
	none := importstest.Plain("b1-k8s")
	none.Clusters["b1-k8s"] = importstest.Member{Service: none.Clusters["b1-k8s"].Service}
	made := &site{}
	made.settle(t, func() *Import { return newImport(importstest.View(""), from) }, never)
	other := none.Service(t, "orders.shop")
	if made.settle(t, func() *Import { return newImport(importstest.View(""), other) }, never); made.has() != "b2-k8s import service" {
		t.Errorf("left is %q", made.has())
	}
	if made.settle(t, func() *Import { return newImport(importstest.View(""), other) }, always); made.has() != "import service" {
		t.Errorf("left is %q after the cluster has withdrawn them", made.has())
	}
}

func TestAServiceImportOfOthersIsLeftAlone(t *testing.T) {
	foreign := existing{serviceImport: &mcsv1beta1.ServiceImport{ObjectMeta: metav1.ObjectMeta{Name: "orders"}}}
	steps, _, err := foreign.steps(newImport(importstest.View(""), importstest.Plain("b1-k8s").Service(t, "orders.shop")), always, nil)
	if len(steps) > 0 || !errors.Is(err, errForeign) {
		t.Errorf("wanted: %v, %v", steps, err)
	}
	if steps, _, err = foreign.steps(nil, always, nil); len(steps) > 0 || err != nil {
		t.Errorf("not wanted: %v, %v", steps, err)
	}
}

func TestSomeServicesAreNotImported(t *testing.T) {
	s := importstest.Plain("b1-k8s")
	for name, imported := range map[string]bool{"orders.shop": true, "orders": false, "orders.shop.old": false} {
		if got := newImport(importstest.View(""), s.Service(t, name)) != nil; got != imported {
			t.Errorf("%s is imported: %t, want %t", name, got, imported)
		}
	}
	bound := *s.Service(t, "orders.shop")
	bound.Units = &catalog.Units{}
	if newImport(importstest.View(""), &bound) != nil {
		t.Error("a service that is bound to units is imported")
	}
}

// A Service changes neither whether it is headless nor its first family of addresses.
func TestAnotherServiceComesWhereOneCantChange(t *testing.T) {
	made, names := &site{}, map[string]bool{}
	for _, details := range []string{`{}`, `{"headless": true}`, `{"ipFamilies": ["IP_FAMILY_IPV6"]}`} {
		s := importstest.Plain("b1-k8s")
		one := s.Clusters["b1-k8s"]
		one.Service = fmt.Appendf(nil, `{"ports": [{"name": "http", "number": 80}], "details": %s}`, details)
		s.Clusters["b1-k8s"] = one
		service := s.Service(t, "orders.shop")
		made.settle(t, func() *Import { return newImport(importstest.View(""), service) }, never)
		if len(made.services) != 1 || made.serviceImport.Annotations[derivedService] != made.services[0].Name {
			t.Fatalf("%s: %d Services, the import names %s", details, len(made.services), made.serviceImport.Annotations[derivedService])
		}
		names[made.services[0].Name] = true
		for _, slice := range made.slices {
			if slice.Labels[discoveryv1.LabelServiceName] != made.services[0].Name {
				t.Errorf("%s: a slice belongs to %s", details, slice.Labels[discoveryv1.LabelServiceName])
			}
		}
	}
	if len(names) != 3 {
		t.Errorf("the Services were %v, want three", names)
	}
}

// The registries of VMs don't say which families of addresses a service has.
func TestTheServiceStaysWhenVMsDecideAfterAKubernetesCluster(t *testing.T) {
	s := importstest.Plain("b1-k8s")
	without := newImport(importstest.View(""), s.Service(t, "orders.shop")).Service
	one := s.Clusters["b1-k8s"]
	one.Service = []byte(`{"ports": [{"name": "http", "number": 80}], "details": {"ipFamilies": ["IP_FAMILY_IPV4"]}}`)
	s.Clusters["b1-k8s"] = one
	if with := newImport(importstest.View(""), s.Service(t, "orders.shop")).Service; with.Name != without.Name {
		t.Errorf("%s takes the place of %s", without.Name, with.Name)
	}
}

func TestANewEndpointChangesOneSliceOfMany(t *testing.T) {
	endpoints := func(n int) importstest.Scene {
		s := importstest.Plain("b1-k8s")
		one := s.Clusters["b1-k8s"]
		for i := range n {
			if i%500 == 0 {
				one.Slices = append(one.Slices, nil)
			}
			last := &one.Slices[len(one.Slices)-1]
			*last = append(*last, fmt.Sprintf(`{"address": "10.9.%d.%d", "ports": [8080]},`, i/250, i%250+1)...)
		}
		one.Slices = one.Slices[1:]
		for i, text := range one.Slices {
			one.Slices[i] = fmt.Appendf(nil, `{"portNames": ["http"], "endpoints": [%s]}`, text[:len(text)-1])
		}
		s.Clusters["b1-k8s"] = one
		return s
	}
	made := &site{}
	before, after := endpoints(5000).Service(t, "orders.shop"), endpoints(5001).Service(t, "orders.shop")
	made.settle(t, func() *Import { return newImport(importstest.View(""), before) }, never)
	count := 0
	for _, slice := range made.slices {
		if count += len(slice.Endpoints); len(slice.Endpoints) > maxEndpoints {
			t.Errorf("a slice has %d endpoints", len(slice.Endpoints))
		}
	}
	if count != 5000 {
		t.Errorf("the slices have %d endpoints, want 5000", count)
	}
	made.steps = nil
	if made.settle(t, func() *Import { return newImport(importstest.View(""), after) }, never); len(made.steps) != 1 {
		t.Errorf("one more endpoint: %q", made.steps)
	}
}
