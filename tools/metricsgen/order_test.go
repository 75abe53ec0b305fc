package main

import "testing"

// The package defines its metrics with function literals. The result must not depend on the order of a map.
func TestHelpersInsideAFunctionAreAlwaysRead(t *testing.T) {
	for range 50 {
		if found, err := read("../../sidecar/primary"); err != nil || len(found) == 0 {
			t.Fatalf("got %v, %v, want the sidecar's metrics", found, err)
		}
	}
}
