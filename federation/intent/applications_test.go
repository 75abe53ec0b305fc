package intent

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"weak"

	kruntime "k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
)

func configMap(name string, size int) []kruntime.RawExtension {
	return []kruntime.RawExtension{{
		Raw: fmt.Appendf(nil, `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":%q},"data":{"a":%q}}`, name, strings.Repeat("x", size)),
	}}
}

func withApplication(t *testing.T, size int) *estate {
	e, app := newEstate(t, Config{}).raisedTo(v1alpha1.ApplicationsLevel), &v1alpha1.Application{}
	app.Name, app.Spec.Resources = "orders", configMap("a", size)
	e.add(app)
	return e
}

func TestTheIndexOfApplicationsFollowsChangesAndSnapshots(t *testing.T) {
	e := withApplication(t, 10)
	e.must(e.edit(v1alpha1.KindApplication, "orders", func(o v1alpha1.Object) { o.(*v1alpha1.Application).Spec.Resources = configMap("ab", 99) }))
	stored, _ := e.View().Get(v1alpha1.KindApplication, "orders")
	changed, restored := e.View(), mustNew(Config{})
	if err := restored.Restore(bytes.NewReader(save(e.FSM))); err != nil {
		t.Fatal(err)
	}
	e.must(e.remove(v1alpha1.KindApplication, "orders"))
	want := [][3]int{{0, 1, stored.size()}, {0, 1, stored.size()}, {}}
	for i, v := range []View{changed, restored.View(), e.View()} {
		count := func(name string) int {
			return len(slices.Collect(v.Declaring(v1alpha1.ResourceSelector{Kind: "ConfigMap", Namespace: "default", Name: name})))
		}
		if got := [3]int{count("a"), count("ab"), v.ApplicationBytes()}; got != want[i] {
			t.Errorf("view %d: got %v, want %v", i, got, want[i])
		}
	}
}

func TestNoHistoryKeepsLargeObjectsBeyondItsBytes(t *testing.T) {
	const size = 1000 << 10
	e := withApplication(t, size)
	stored, _ := e.View().Get(v1alpha1.KindApplication, "orders")
	first, from := weak.Make(stored), e.Revision()
	e.add(center("hz-a", "hangzhou", v1alpha1.CenterFull))
	for i := range maxHistoryBytes/size + 1 {
		e.must(e.edit(v1alpha1.KindApplication, "orders", func(o v1alpha1.Object) { o.SetLabels(map[string]string{"n": fmt.Sprint(i)}) }))
	}
	if runtime.GC(); first.Value() != nil {
		t.Error("the first version is still in memory")
	}
	_, old := e.Watch(v1alpha1.KindApplication, from)
	_, recent := e.Watch(v1alpha1.KindApplication, e.Revision()-5)
	_, other := e.Watch(v1alpha1.KindCenter, from)
	if !errors.Is(old, ErrCompacted) || recent != nil || other != nil {
		t.Errorf("got %v, %v, %v; want only the old watch of Applications to fail", old, recent, other)
	}
}
