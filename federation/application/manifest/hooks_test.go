package manifest

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"pgregory.net/rapid"

	"pentad.dev/pentad/crds/v1alpha1"
)

var allHookEvents = []string{PreInstall, PreUpgrade, PostInstall, PostUpgrade, PostReady}

func readHook(events, weight, deletion string) (Hook, error) {
	object := &unstructured.Unstructured{}
	object.SetAnnotations(map[string]string{HookEvents: events, HookWeight: weight, HookDelete: deletion})
	return HookOf(object)
}

func TestAHookIsReadAsItWasWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		events := rapid.SliceOfNDistinct(rapid.SampledFrom(allHookEvents), 1, 5, rapid.ID).Draw(t, "events")
		weight := rapid.Int().Draw(t, "weight")

		got, err := readHook(strings.Join(events, ", "), strconv.Itoa(weight), HookFailed)
		if err != nil || !slices.Equal(got.Events, events) || got.Weight != weight || !slices.Equal(got.Delete, []string{HookFailed}) {
			t.Fatalf("got %+v, %v", got, err)
		}
	})
}

func FuzzHookOf(f *testing.F) {
	f.Add("pre-install, post-ready", "-5", "succeeded,failed")
	f.Add(",", "1e3", "")
	f.Fuzz(func(t *testing.T, events, weight, deletion string) {
		got, err := readHook(events, weight, deletion)
		unknown := slices.ContainsFunc(got.Events, func(event string) bool { return !slices.Contains(allHookEvents, event) })
		if unknown || (err == nil) != (len(got.Events) > 0) {
			t.Fatalf("got %+v, %v", got, err)
		}
	})
}

// Servers look for hooks only in the resources.
func TestAnOverrideCannotMakeAHook(t *testing.T) {
	job := `{"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "a", "annotations": {"pentad.dev/hook": "pre-install"}}}`
	rename := v1alpha1.PatchOperation{Op: "move", From: "/metadata/annotations/event", Path: "/metadata/annotations/pentad.dev~1hook"}
	c := Content{
		Resources: []runtime.RawExtension{{Raw: []byte(strings.Replace(job, HookEvents, "event", 1))}},
		Overrides: []v1alpha1.Override{{Patch: []v1alpha1.PatchOperation{rename}}},
	}
	if _, err := c.Render(v1alpha1.Variant{Overrides: []int32{0}}); err == nil || c.FirstHook() != -1 {
		t.Errorf("got %v and the hook %d, want an error and none", err, c.FirstHook())
	}
}
