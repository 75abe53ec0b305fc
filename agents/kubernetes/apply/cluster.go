package apply

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"golang.org/x/sync/singleflight"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"

	join "pentad.dev/pentad/agents/kubernetes/manifest"
)

var (
	configMaps  = corev1.SchemeGroupVersion.WithResource("configmaps")
	pods        = corev1.SchemeGroupVersion.WithResource("pods")
	quotas      = corev1.SchemeGroupVersion.WithResource("resourcequotas")
	autoscalers = schema.GroupVersionResource{Group: "autoscaling", Version: "v2", Resource: "horizontalpodautoscalers"}
)

// cluster is the client of the API server. A request is the agent's own, unless its context comes from asDeployer.
type cluster struct {
	dynamic.Interface
	namespace string
	discovery *discovery.DiscoveryClient
	lookups   singleflight.Group
	kinds     sync.Map // from schema.GroupVersionKind to metav1.APIResource
	statuses  sync.Map // from schema.GroupVersionResource to statusKind
}

func newCluster(config *rest.Config, namespace string) (*cluster, error) {
	config = rest.CopyConfig(config)
	config.QPS, config.RateLimiter = -1, nil // the number of workers limits the load
	config.WarningHandler = rest.NoWarnings{}
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return impersonator{next} })
	objects, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	kinds, err := discovery.NewDiscoveryClientForConfig(config)
	return &cluster{Interface: objects, namespace: namespace, discovery: kinds}, err
}

type userKey struct{}

type impersonator struct{ next http.RoundTripper }

func (i impersonator) RoundTrip(r *http.Request) (*http.Response, error) {
	if user, ok := r.Context().Value(userKey{}).(string); ok {
		r = r.Clone(r.Context())
		r.Header.Set(transport.ImpersonateUserHeader, user)
	}
	return i.next.RoundTrip(r)
}

// asDeployer returns the context for requests about a namespace, or about cluster-wide objects if that is empty.
func (c *cluster) asDeployer(ctx context.Context, namespace string) context.Context {
	return context.WithValue(ctx, userKey{}, "system:serviceaccount:"+cmp.Or(namespace, c.namespace)+":"+join.Deployer)
}

// ping makes a read that reaches etcd.
func (c *cluster) ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, err := c.Resource(configMaps).Namespace(c.namespace).Get(ctx, join.Agent, metav1.GetOptions{})
	return ignoreNotFound(err)
}

// resource looks a kind up, or returns errNoKind. It asks about one API group, so a broken group affects no other.
func (c *cluster) resource(ctx context.Context, kind schema.GroupVersionKind) (metav1.APIResource, error) {
	if r, ok := c.kinds.Load(kind); ok {
		return r.(metav1.APIResource), nil
	}
	version := kind.GroupVersion()
	_, err, _ := c.lookups.Do(version.String(), func() (any, error) {
		list, err := c.discovery.ServerResourcesForGroupVersionWithContext(ctx, version.String())
		if err != nil {
			return nil, ignoreNotFound(err)
		}
		for _, r := range list.APIResources {
			if !strings.Contains(r.Name, "/") {
				c.kinds.Store(version.WithKind(r.Kind), r)
			}
		}
		return nil, nil
	})
	if err != nil {
		return metav1.APIResource{}, fmt.Errorf("look up the kinds of %s: %w", version, err)
	}
	if r, ok := c.kinds.Load(kind); ok {
		return r.(metav1.APIResource), nil
	}
	return metav1.APIResource{}, errNoKind
}

func ignoreNotFound(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
