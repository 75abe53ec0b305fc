//go:build linux && e2e

package clusters

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/providers"
)

// joinAll lets every cluster join, side by side. Each is in the center that it is named after.
func (s *story) joinAll() {
	s.Helper()
	began := time.Now()
	s.installIstio(s.cluster(meshed))
	s.must(s.each(func(ctx context.Context, c providers.Cluster) error {
		return s.join(ctx, c, c.Name(), "--import", fmt.Sprintf("--istio=%t", c.Name() == meshed || c.Name() == meshless))
	}))
	s.Logf("%d clusters have joined after %s", len(s.clusters), time.Since(began).Round(100*time.Millisecond))
	var err error
	s.joined, err = s.serials()
	s.must(err)
}

// upgrade replaces the released agent of the VMs by today's, and all pods of Pentad in one Kubernetes cluster.
func (s *story) upgrade() {
	s.Helper()
	s.vm.upgrade()
	s.upgradeCluster(s.cluster("sh-a"))
	s.catalog(s.api, s.endpoints, nil)
}

// upgradeCluster applies the manifest of `pentad cluster upgrade`, and waits until all pods of Pentad are replaced.
func (f *federation) upgradeCluster(c providers.Cluster, options ...string) {
	f.Helper()
	before, err := running(f.within(), c)
	f.must(err)
	text, err := f.printed(f.within(), append([]string{"upgrade", c.Name(), "--image", pentadImage}, options...)...)
	f.must(err)
	f.must(c.Apply(f.within(), text))
	f.must(kube.Until(f.within(), func() error {
		now, err := running(f.Context(), c)
		if err != nil {
			return err
		}
		for id, ready := range now {
			if _, old := before[id]; old || !ready {
				return fmt.Errorf("pod %s was there before (%v), or is not ready", id, old)
			}
		}
		if len(now) != len(before) {
			return fmt.Errorf("%d pods run, want %d", len(now), len(before))
		}
		return nil
	}))
}

// running returns the agent's and the relays' pods by their ids, and whether each is ready.
func running(ctx context.Context, c providers.Cluster) (map[types.UID]bool, error) {
	pods, err := c.CoreV1().Pods(manifest.Namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	ids := map[types.UID]bool{}
	for _, p := range pods.Items {
		if p.DeletionTimestamp == nil {
			ids[p.UID] = kube.Ready(&p)
		}
	}
	return ids, nil
}

// leave lets a cluster leave. What Pentad wrote there is deleted, and relays elsewhere refuse the certificates of its pods.
func (s *story) leave() {
	s.Helper()
	c := s.cluster(meshed)
	s.entry(c, "orders")
	relay, err := s.cluster("sh-a").CoreV1().Pods(manifest.Namespace).Get(s.within(), manifest.Relay+"-0", metav1.GetOptions{})
	s.must(err)
	greet := func() error {
		pods, err := c.CoreV1().Pods("default").List(s.Context(), metav1.ListOptions{LabelSelector: "app=" + grpcClient})
		if err != nil {
			return err
		}
		_, err = c.Exec(s.Context(), "default", pods.Items[0].Name, filepath.Base(os.Args[0]), "greet", fmt.Sprintf("%s:%d", relay.Status.PodIP, manifest.RelayPort))
		return err
	}
	s.must(greet())

	// Others use Pentad's namespace too.
	s.must(c.Apply(s.within(), "{apiVersion: v1, kind: Secret, metadata: {name: registry, namespace: pentad-system}}"))
	text, err := s.printed(s.within(), "leave", c.Name())
	s.must(err)
	s.must(c.Delete(s.within(), text))
	s.must(kube.Until(s.within(), func() error {
		pods, err := running(s.Context(), c)
		imports, failed := clusterSet(c).ServiceImports("").List(s.Context(), metav1.ListOptions{})
		authorities, refused := c.CoreV1().ConfigMaps("").List(s.Context(), metav1.ListOptions{FieldSelector: "metadata.name=pentad-ca"})
		if err = errors.Join(err, failed, refused); err == nil && len(pods)+len(imports.Items)+len(authorities.Items) > 0 {
			err = fmt.Errorf("%d pods still run, and %d ServiceImports and %d copies of the estate's authorities are there",
				len(pods), len(imports.Items), len(authorities.Items))
		}
		return err
	}))
	s.onlyEntries(c)
	if _, err := c.CoreV1().Secrets(manifest.Namespace).Get(s.within(), "registry", metav1.GetOptions{}); err != nil {
		s.Errorf("what others had in Pentad's namespace is gone: %v", err)
	}
	s.must(kube.Until(s.within(), func() error {
		if err := greet(); err == nil || !strings.Contains(err.Error(), codes.PermissionDenied.String()) {
			return fmt.Errorf("a relay still accepts the certificate of a pod whose cluster has left (%v)", err)
		}
		return nil
	}))
	s.endpoints -= 2
	s.catalog(s.api, s.endpoints, nil)
}
