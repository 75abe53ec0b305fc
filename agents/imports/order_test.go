package imports

import (
	"log/slog"
	"slices"
	"testing"

	"k8s.io/client-go/tools/cache"
)

func TestChangesComeBeforeComparisons(t *testing.T) {
	at := func(name string) cache.ObjectName { return cache.NewObjectName("shop", name) }
	w := NewWriter(nil, nil, nil, nil, slog.New(slog.DiscardHandler))
	defer w.queue.ShutDown()
	for _, name := range []string{"a", "b", "c"} {
		w.queue.Add(at(name))
	}
	w.Changed(at("new"))
	w.Changed(at("c"))
	var got []string
	for range 4 {
		next, _ := w.queue.Get()
		got = append(got, next.Name)
	}
	if want := []string{"new", "c", "a", "b"}; !slices.Equal(got, want) {
		t.Errorf("the order is %q, want %q", got, want)
	}
}
