package registry

import (
	"strings"
	"testing"
)

func TestAPanicBecomesAnErrorThatNamesItsPlace(t *testing.T) {
	var none []error
	err := Guard(func() error { return none[0] })
	if err == nil || !strings.Contains(err.Error(), "out of range [0] with length 0 (at guard_test.go:") {
		t.Errorf("got %v, want the panic and its place", err)
	}
}
