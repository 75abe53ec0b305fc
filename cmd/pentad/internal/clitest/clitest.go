// Package clitest has the helpers that the tests of commands share.
package clitest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// ServeAPI serves a handler until the test ends, and returns the path of a kubeconfig for it.
func ServeAPI(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewTLSServer(handler)
	t.Cleanup(server.Close)
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(kubeconfig, fmt.Appendf(nil, `
current-context: a
contexts: [{name: a, context: {cluster: a}}]
clusters: [{name: a, cluster: {server: %q, insecure-skip-tls-verify: true}}]`, server.URL), 0o600); err != nil {
		t.Fatal(err)
	}
	return kubeconfig
}

// Demand checks that the output of a command contains all texts.
func Demand(t *testing.T, said string, all ...string) {
	t.Helper()
	for _, want := range all {
		if !strings.Contains(said, want) {
			t.Errorf("%q lacks %q", said, want)
		}
	}
}
