package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	metav1apply "k8s.io/client-go/applyconfigurations/meta/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
)

const (
	// keptLabel marks the ConfigMaps of a Shelf, and keptKey has their content.
	keptLabel, keptKey = "pentad.dev/kept", "content"
	// shelfWithin bounds one call of a Shelf.
	shelfWithin = 30 * time.Second
)

// ErrNoLease is the error of a write that WhileActive has stopped.
var ErrNoLease = errors.New("the agent writes nothing until it has renewed its Lease: check the cluster's API server")

// WhileActive returns a client configuration whose writes fail while active returns false. It is only for a Connection from Connect.
func (c *Connection) WhileActive(active func() bool) *rest.Config {
	config := rest.CopyConfig(c.rest)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return activeOnly{next, active} })
	return config
}

type activeOnly struct {
	next   http.RoundTripper
	active func() bool
}

// RoundTrip implements http.RoundTripper.
func (a activeOnly) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodGet || a.active() {
		return a.next.RoundTrip(r)
	}
	if r.Body != nil {
		_ = r.Body.Close()
	}
	return nil, ErrNoLease
}

// Shelf keeps values of up to 1 MiB for the next active replica, each in a ConfigMap. Kubernetes deletes them when the cluster leaves.
type Shelf struct {
	// Namespace is the agent's namespace.
	Namespace  string
	connection *Connection
	maps       typedcorev1.ConfigMapInterface
}

// NewShelf returns a Shelf that writes only while active returns true.
func NewShelf(c *Connection, cfg Config, active func() bool) (*Shelf, error) {
	client, err := typedcorev1.NewForConfig(c.WhileActive(active))
	if err != nil {
		return nil, err
	}
	return &Shelf{Namespace: cfg.namespace(), connection: c, maps: client.ConfigMaps(cfg.namespace())}, nil
}

// Load returns all values by name.
func (s *Shelf) Load(ctx context.Context) (map[string][]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, shelfWithin)
	defer cancel()
	list, err := s.maps.List(ctx, metav1.ListOptions{LabelSelector: keptLabel})
	if err != nil {
		return nil, withRemedy(err)
	}
	cache.WaitForCacheSync(ctx.Done(), s.connection.Roles.HasSynced) // for the owner in Put
	values := map[string][]byte{}
	for _, item := range list.Items {
		values[item.Name] = item.BinaryData[keptKey]
	}
	return values, nil
}

// Put stores a value. Nil deletes it.
func (s *Shelf) Put(ctx context.Context, name string, value []byte) error {
	ctx, cancel := context.WithTimeout(ctx, shelfWithin)
	defer cancel()
	if value == nil {
		if err := s.maps.Delete(ctx, name, metav1.DeleteOptions{}); !apierrors.IsNotFound(err) {
			return withRemedy(err)
		}
		return nil
	}
	object := corev1apply.ConfigMap(name, s.Namespace).WithLabels(map[string]string{keptLabel: "true"}).WithBinaryData(map[string][]byte{keptKey: value})
	if owner := s.connection.Owner(); owner != nil {
		object.WithOwnerReferences(metav1apply.OwnerReference().WithAPIVersion(owner.APIVersion).WithKind(owner.Kind).WithName(owner.Name).WithUID(owner.UID))
	}
	_, err := s.maps.Apply(ctx, object, metav1.ApplyOptions{FieldManager: Manager, Force: true})
	return withRemedy(err)
}

func withRemedy(err error) error {
	if apierrors.IsForbidden(err) {
		return fmt.Errorf("%w: if a right is missing, apply the manifest that `pentad cluster upgrade --deploy` prints", err)
	}
	return err
}
