// Package providers starts Kubernetes clusters for a test, with the driver that the variable PENTAD_E2E_PROVIDER names: processes,
// which is the default, or kind.
package providers

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/kind"
)

const (
	variable    = "PENTAD_E2E_PROVIDER"
	byProcesses = "processes"
	byKind      = "kind"
)

// patience is how long clusters may take to start. A busy machine needs some of it.
const patience = 5 * time.Minute

// Run runs a package's tests where clusters can be started, and returns the exit status. Call it in TestMain, before anything else that
// takes time: the driver processes starts the test's program anew.
func Run(m *testing.M) int {
	switch driver := os.Getenv(variable); driver {
	case "", byProcesses:
		return runProcesses(m.Run)
	case byKind:
		return kind.Run(m.Run)
	default:
		fmt.Fprintf(os.Stderr, "FAIL: %s=%s: must be %s or %s\n", variable, driver, byProcesses, byKind)
		return 2
	}
}

// New returns a provider whose clusters end with the test. When the test fails, their logs are kept and the test says where.
func New(t testing.TB) kube.Provider {
	t.Helper()
	dir, err := os.MkdirTemp("", "pentad-clusters-")
	if err != nil {
		t.Fatal(err)
	}
	var p kube.Provider
	if os.Getenv(variable) == byKind {
		p = kind.New(kind.Config{Dir: dir})
	} else if p, err = newProcesses(dir); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("the clusters' logs are in %s", dir)
			return
		}
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return p
}

// Cluster is a running cluster and an administrator's access to it.
type Cluster struct {
	kube.Cluster
	*kube.Access
}

// Start starts clusters side by side, and returns them in this order.
func Start(t testing.TB, p kube.Provider, specs ...kube.Spec) []Cluster {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	clusters := make([]Cluster, len(specs))
	var starting errgroup.Group
	for i, spec := range specs {
		starting.Go(func() error {
			cluster, err := p.Start(ctx, spec)
			if err != nil {
				return err
			}
			access, err := kube.Connect(cluster)
			clusters[i] = Cluster{cluster, access}
			return err
		})
	}
	if err := starting.Wait(); err != nil {
		t.Fatal(err)
	}
	return clusters
}
