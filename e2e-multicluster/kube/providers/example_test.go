//go:build linux && e2e

package providers_test

import (
	"context"
	"os"
	"testing"
	"time"

	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/providers"
)

func TestMain(m *testing.M) { os.Exit(providers.Run(m)) }

// orders runs a program of this machine, so no image is loaded.
const orders = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders}
spec:
  selector: {matchLabels: {app: orders}}
  template:
    metadata: {labels: {app: orders}}
    spec:
      containers:
      - name: orders
        image: orders
        command: [sh, -c, "trap exit TERM; while true; do sleep 0.1; done"]
`

// docs/guides/run/cluster-tests.md shows this test.
func TestOrdersOutliveTheirAPIServer(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	clusters := providers.Start(t, providers.New(t), kube.Spec{Name: "east", Region: "east"}, kube.Spec{Name: "west", Region: "west"})
	for _, c := range clusters {
		if err := c.Apply(ctx, orders); err != nil {
			t.Fatal(err)
		}
		if err := c.WaitDeployment(ctx, "default", "orders"); err != nil {
			t.Fatal(err)
		}
	}
	west := clusters[1]
	if err := west.StopAPIServer(ctx); err != nil {
		t.Fatal(err)
	}
	if err := west.StartAPIServer(ctx); err != nil {
		t.Fatal(err)
	}
	if err := west.WaitDeployment(ctx, "default", "orders"); err != nil {
		t.Error(err)
	}
}
