package dev_test

import (
	"bytes"
	"context"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/internal/foundation/await"
)

// output collects the text that an estate prints.
type output struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

func (o *output) waitFor(t *testing.T, text string) {
	t.Helper()
	poll := await.Poll{Within: patience, Every: 10 * time.Millisecond}
	if !poll.True(func() bool { return strings.Contains(o.String(), text) }) {
		t.Fatalf("%q was not printed:\n%s", text, o)
	}
}

func TestRunPrintsAddressesReportsEndsAndStops(t *testing.T) {
	out := &output{}
	cfg := smallConfig(t, t.TempDir())
	cfg.Out = out
	d, err := dev.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- d.Run(ctx) }()
	out.waitFor(t, "Ctrl-C stops everything")
	for _, want := range []string{
		cfg.Data + "/kubeconfig", cfg.Data + "/logs", "hangzhou", "sh-a", "https://127.0.0.1:", "kubectl", "dig @127.0.0.1 -p ",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is not in the output", want)
		}
	}
	if err := syscall.Kill(processOf(t, cfg.Data, "server-sh-a").PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	out.waitFor(t, "server-sh-a ended (signal: killed)")
	cancel()
	select {
	case err := <-done:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(patience):
		t.Fatal("did not stop")
	}
}

func TestTheKubeconfigHasAContextForEachServer(t *testing.T) {
	site := open(t, smallConfig(t, t.TempDir()))
	data, err := os.ReadFile(site.Kubeconfig())
	if err != nil {
		t.Fatal(err)
	}
	var config struct {
		CurrentContext string `json:"current-context"`
		Contexts       []struct{ Name string }
		Clusters       []struct {
			Cluster struct{ Server string }
		}
	}
	if err := yaml.Unmarshal(data, &config); err != nil {
		t.Fatal(err)
	}
	if config.CurrentContext != "hz-a" || len(config.Contexts) != 2 || config.Contexts[1].Name != "sh-a" {
		t.Errorf("contexts %+v, current %s", config.Contexts, config.CurrentContext)
	}
	for i, address := range site.API() {
		if got := config.Clusters[i].Cluster.Server; got != "https://"+address {
			t.Errorf("server %s, want %s", got, address)
		}
	}
	c, err := client.FromKubeconfig(site.Kubeconfig())
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
}
