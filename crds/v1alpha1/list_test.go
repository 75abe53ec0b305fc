package v1alpha1

import (
	"context"
	"slices"
	"strings"
	"testing"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
)

func TestALookupThatCannotListIsNeverSilentlyEmpty(t *testing.T) {
	wrapped := struct{ Lookup }{declared{}}
	var logged []error
	handlers := utilruntime.ErrorHandlers
	defer func() { utilruntime.ErrorHandlers = handlers }()
	utilruntime.ErrorHandlers = []utilruntime.ErrorHandler{func(_ context.Context, err error, _ string, _ ...any) { logged = append(logged, err) }}
	if got := len(slices.Collect(ShiftsOf(wrapped))) + len(slices.Collect(RegistriesOf(wrapped))); got != 0 || len(logged) != 2 {
		t.Errorf("got %d objects and the errors %v, want none and two", got, logged)
	}
	defer func() {
		if err, _ := recover().(error); err == nil || !strings.Contains(err.Error(), "must implement v1alpha1.Lister") {
			t.Errorf("List: got %v, want a panic that names Lister", err)
		}
	}()
	List[*Registry](wrapped)
}
