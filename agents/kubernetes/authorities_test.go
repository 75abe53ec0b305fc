package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	metadatafake "k8s.io/client-go/metadata/fake"
	clienttesting "k8s.io/client-go/testing"
	mcsfake "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned/fake"
)

// TestEveryNamespaceHasTheAuthorities: also a new one, after a rotation, and if somebody has deleted or changed them.
func TestEveryNamespaceHasTheAuthorities(t *testing.T) {
	core := fake.NewClientset(namespace("shop", nil), &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: roleName, UID: "role"}},
		&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: AuthoritiesName}, Data: map[string]string{AuthoritiesFile: "made by hand"}})
	c := NewConnection(core, mcsfake.NewSimpleClientset(), metadatafake.NewSimpleMetadataClient(metadatafake.NewTestScheme()), quiet)
	var current atomic.Value
	current.Store("first")
	a := NewAuthorities(c, func() []byte { return []byte(current.Load().(string)) }, func() bool { return true }, quiet)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(func() { cancel(); running.Wait() })
	running.Go(func() { _ = c.Run(ctx) })
	running.Go(func() { check(t, a.Run(ctx)) })

	has := func(when, namespace, want string) {
		t.Helper()
		var err error
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
			var got *corev1.ConfigMap
			if got, err = core.CoreV1().ConfigMaps(namespace).Get(ctx, "pentad-ca", metav1.GetOptions{}); err == nil {
				if got.Data["ca.crt"] == want && len(got.OwnerReferences) == 1 && got.OwnerReferences[0].UID == "role" {
					return
				}
				err = fmt.Errorf("it has %q, and the owners %+v", got.Data, got.OwnerReferences)
			}
		}
		t.Fatalf("%s, namespace %s: %v", when, namespace, err)
	}
	has("at the start", "shop", "first")
	_, err := core.CoreV1().Namespaces().Create(ctx, namespace("pay", nil), metav1.CreateOptions{})
	check(t, err)
	has("a new namespace", "pay", "first")
	current.Store("second")
	check(t, core.CoreV1().ConfigMaps("shop").Delete(ctx, AuthoritiesName, metav1.DeleteOptions{}))
	has("after a rotation", "pay", "second")
	has("after it was deleted", "shop", "second")
}

// The API server answers alike if the agent lacks a right.
func TestANamespaceWithAFullQuotaIsNoProblemOfTheCluster(t *testing.T) {
	core := fake.NewClientset()
	core.PrependReactor("patch", "configmaps", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, apierrors.NewForbidden(corev1.Resource("configmaps"), AuthoritiesName, errors.New("exceeded quota: small"))
	})
	c := NewConnection(core, mcsfake.NewSimpleClientset(), metadatafake.NewSimpleMetadataClient(metadatafake.NewTestScheme()), quiet)
	a := NewAuthorities(c, nil, nil, quiet)
	if err := a.write(t.Context(), "shop", "authorities", nil); !apierrors.IsForbidden(err) {
		t.Fatalf("got %v, want the refusal", err)
	}
	if err := c.access.problem(); err != nil {
		t.Errorf("the cluster isn't ready: %v", err)
	}
}
