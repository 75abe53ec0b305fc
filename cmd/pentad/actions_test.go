package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
)

// serveAPI serves a handler until the test ends, and returns the path of a kubeconfig for it.
func serveAPI(t *testing.T, handler http.HandlerFunc) string {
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

func TestAKindWithoutCommandsGetsItsActionsFromTheDescription(t *testing.T) {
	posted := make(chan string, 1)
	kubeconfig := serveAPI(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		posted <- r.URL.Path + " " + string(body)
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"apiVersion":"pentad.dev/v1alpha1","kind":"TrafficShift","metadata":{"name":"sale"},"status":{"phase":"Scheduled"}}`)
	})
	root, out := cli.Assemble(&cobra.Command{Use: "pentad"}, withActions()...), &bytes.Buffer{}
	root.SetOut(out)
	if err := cli.Execute(t.Context(), root, []string{"trafficshift", "approve", "sale", "--plan-hash", "abc", "--kubeconfig", kubeconfig}); err != nil {
		t.Fatal(err)
	}
	got := <-posted + out.String()
	for _, want := range []string{"/trafficshifts/sale/approve", `"kind":"ShiftDecision"`, `"planHash":"abc"`, "sale: Scheduled"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s in it", got, want)
		}
	}
}
