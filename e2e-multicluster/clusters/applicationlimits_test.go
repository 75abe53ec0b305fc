//go:build linux && e2e

package clusters

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"pentad.dev/pentad/e2e-multicluster/estate"
)

// TestTheLargestApplication releases nearly as many objects and bytes as an Application may have. Their data can't be compressed.
func TestTheLargestApplication(t *testing.T) {
	d := deploy(t, 1, estate.Places()[0])
	var objects strings.Builder
	noise := rand.NewChaCha8([32]byte{})
	for i := range 999 {
		data := make([]byte, 675)
		_, _ = noise.Read(data) // it returns no errors
		fmt.Fprintf(&objects, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: part-%d}\ndata: {a: %q}\n---\n", i, base64.StdEncoding.EncodeToString(data))
	}
	d.declare("large", "placement: {}")
	_, err := d.kubectl(d.kubeconfig, d.pack("large", objects.String()), "apply", "-f", "-")
	if got := fmt.Sprint(err); !strings.Contains(got, "RequestEntityTooLarge") {
		t.Errorf("a client-side apply: got %.1000s, want 413, because it sends the objects twice", got)
	}
	m := newMeters(d)
	for _, version := range []string{"v1", "v2"} {
		m.measure(version, func() {
			d.release("large", objects.String()+"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: version}\ndata: {a: "+version+"}")
			d.wait("large")
		})
		if got := d.member("hz-a", "", "get configmap version -o jsonpath={.data.a}"); got != version {
			t.Errorf("the cluster has %q, want %s", got, version)
		}
	}
	if got := strings.Count(d.member("hz-a", "", "get configmaps -o name"), "/part-"); got != 999 {
		t.Errorf("the cluster has %d parts, want 999", got)
	}
}
