package intent

import (
	"encoding/json"
	"slices"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

// TestEveryKindHasItsStatusWritten checks that this package writes every status that can't be derived from what is
// declared.
func TestEveryKindHasItsStatusWritten(t *testing.T) {
	for _, kind := range v1alpha1.Kinds() {
		derived, written := v1alpha1.Describe(kind).StatusDerived(), behaviourOf(kind).status != nil
		written = written || !derived && mustNew(Config{}).acting(kind) != nil
		if derived == written {
			t.Errorf("%s: the status is derived by v1alpha1: %v, and written here: %v; want exactly one", kind, derived, written)
		}
	}
	for _, b := range behaviours {
		if !slices.Contains(v1alpha1.Kinds(), b.kind) {
			t.Errorf("behaviours has %q, which is no kind", b.kind)
		}
	}
}

// TestTheFeedHasTheSpecOfEveryKind checks that agents and relays get the spec of every kind, and not null.
func TestTheFeedHasTheSpecOfEveryKind(t *testing.T) {
	f := mustNew(Config{})
	for _, kind := range v1alpha1.Kinds() {
		if !inFeed(kind) {
			continue
		}
		object := &Object{Kind: kind, Name: "a", decoded: v1alpha1.New(kind)}
		var got, want struct {
			Spec json.RawMessage `json:"spec"`
		}
		if err := json.Unmarshal(f.declaration(object), &got); err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(toJSON(object.decoded), &want); err != nil {
			t.Fatal(err)
		}
		if len(want.Spec) < 2 || string(got.Spec) != string(want.Spec) {
			t.Errorf("%s: the feed has spec %s, want %s", kind, got.Spec, want.Spec)
		}
	}
}
