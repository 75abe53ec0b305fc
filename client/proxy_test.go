package client

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
)

func TestClusterContextsReplaceOnlyTheirOwnAndAreNoServers(t *testing.T) {
	paths := []string{filepath.Join(t.TempDir(), "other"), filepath.Join(t.TempDir(), "pentad")}
	other := "{apiVersion: v1, kind: Config, contexts: [{name: taken, context: {cluster: direct}}]}"
	own, err := Kubeconfig{User: "ops", CA: []byte("ca"), Servers: []KubeconfigServer{{"s1", "127.0.0.1:1"}, {"s2", "127.0.0.1:2"}}}.Encode()
	if err != nil || os.WriteFile(paths[0], []byte(other), 0o600) != nil || os.WriteFile(paths[1], own, 0o600) != nil {
		t.Fatal("can't write the files", err)
	}
	for _, via := range []string{"s1", "s2"} {
		got, err := AddClusterContexts(paths, via, []string{"a", "s1", "taken"})
		if want := []string{"a", "pentad-s1", "pentad-taken"}; err != nil || !slices.Equal(got, want) {
			t.Fatalf("got %q, %v, want %q", got, err, want)
		}
	}
	if got, _ := os.ReadFile(paths[0]); string(got) != other {
		t.Errorf("the other file is now %s", got)
	}
	file, err := clientcmd.LoadFromFile(paths[1])
	if err != nil {
		t.Fatal(err)
	}
	if got, want := file.Clusters["a"].Server, "https://127.0.0.1:2/apis/pentad.dev/v1alpha1/clusters/a/proxy"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, file.CurrentContext = range []string{"s1", "a"} {
		if got := contexts(file); !slices.Equal(got, []string{"s1", "s2"}) {
			t.Errorf("in context %s the servers are %q", file.CurrentContext, got)
		}
	}
}
