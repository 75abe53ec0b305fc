package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	clientset "k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/record"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	mcs "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned"

	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
)

// Manager is the field manager of everything that agents write into their clusters, and the value of the label
// endpointslice.kubernetes.io/managed-by.
const Manager = "agent.pentad.dev"

// client-go allows 5 requests a second by default, which is too few for the EndpointSlices and conditions of a large cluster.
const (
	requestsPerSecond = 200
	requestsAtOnce    = 400
)

// Informer is a cache of the cluster's objects of one kind. The objects are shared: don't change them.
type Informer[T cache.Object] = cache.TypedSharedIndexInformer[T]

// Connection is an agent's connection to the API server of its own cluster. All parts of the agent use the same one, so that the
// cluster is watched only once. Methods may be called from any goroutine.
//
// The informers run while Run does. An object in them lacks what nobody reads: managed fields, the last applied configuration,
// all of a pod but its name and labels, and all of a Node but its name, its pod ranges and the condition Ready.
type Connection struct {
	// Core is the client for the kinds of Kubernetes itself, MCS the one for ServiceExports and ServiceImports.
	Core clientset.Interface
	MCS  mcs.Interface
	// Dynamic is the client for kinds that a cluster may lack. Connect sets it, NewConnection doesn't.
	Dynamic dynamic.Interface

	// Services has the index ByImport, and EndpointSlices too.
	Services Informer[*corev1.Service]
	// EndpointSlices has the index ByService.
	EndpointSlices Informer[*discoveryv1.EndpointSlice]
	Namespaces     Informer[*corev1.Namespace]
	Nodes          Informer[*corev1.Node]
	Pods           Informer[*metav1.PartialObjectMetadata]
	ServiceExports Informer[*mcsv1beta1.ServiceExport]
	ServiceImports Informer[*mcsv1beta1.ServiceImport]
	// Authorities are the ConfigMaps that are called AuthoritiesName, and Roles has the agent's ClusterRole.
	Authorities Informer[*corev1.ConfigMap]
	Roles       Informer[*rbacv1.ClusterRole]

	informers []cache.SharedIndexInformer
	access    *access
	programs  programs
	// rest is nil in a Connection from NewConnection.
	rest *rest.Config
}

// ByService is the index of EndpointSlices by the NAMESPACE/NAME of their Service.
const ByService = "service"

// ByImport is the index of what belongs to a ServiceImport, by its NAMESPACE/NAME.
const ByImport = "import"

// Connect makes the connection that a configuration describes. It doesn't call the API server.
func Connect(cfg Config, log *slog.Logger) (*Connection, error) {
	config, err := cfg.restConfig()
	if err != nil {
		return nil, err
	}
	config.QPS, config.Burst, config.UserAgent = requestsPerSecond, requestsAtOnce, "pentad-agent/"+process.Version()
	exports, err := mcs.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("kubernetes: %w", err)
	}
	core := rest.CopyConfig(config)
	core.ContentType = runtime.ContentTypeProtobuf
	core.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON
	own, err := clientset.NewForConfig(core)
	if err != nil {
		return nil, fmt.Errorf("kubernetes: %w", err)
	}
	partial, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("kubernetes: %w", err)
	}
	c := NewConnection(own, exports, partial, log)
	c.rest = config
	if c.Dynamic, err = dynamic.NewForConfig(config); err != nil {
		return nil, fmt.Errorf("kubernetes: %w", err)
	}
	return c, nil
}

func (c Config) restConfig() (*rest.Config, error) {
	if c.Kubeconfig == "" {
		config, err := rest.InClusterConfig()
		if err != nil {
			return nil, process.Usagef("kubernetes.kubeconfig: must name a file, because this process runs outside of a Kubernetes cluster: %w", err)
		}
		return config, nil
	}
	if err := yamlfile.CheckFiles(c.Kubeconfig); err != nil {
		return nil, process.Usagef("kubernetes.kubeconfig: %w", err)
	}

	config, err := clientcmd.BuildConfigFromFlags("", c.Kubeconfig)
	if err != nil {
		return nil, process.Usagef("kubernetes.kubeconfig: %s: %w", c.Kubeconfig, err)
	}
	return config, nil
}

// NewConnection makes a connection from clients of the same API server.
func NewConnection(core clientset.Interface, exports mcs.Interface, partial metadata.Interface, log *slog.Logger) *Connection {
	c := &Connection{Core: core, MCS: exports, access: newAccess(log)}
	c.Services = AddInformer(c, corev1.Resource("services"), &corev1.Service{}, core.CoreV1().Services(""))
	c.EndpointSlices = AddInformer(c, discoveryv1.Resource("endpointslices"), &discoveryv1.EndpointSlice{}, core.DiscoveryV1().EndpointSlices(""))
	c.Namespaces = AddInformer(c, corev1.Resource("namespaces"), &corev1.Namespace{}, core.CoreV1().Namespaces())
	c.Nodes = AddInformer(c, corev1.Resource("nodes"), &corev1.Node{}, core.CoreV1().Nodes())
	c.Pods = AddInformer(c, corev1.Resource("pods"), &pod{}, partial.Resource(corev1.SchemeGroupVersion.WithResource("pods")))
	c.ServiceExports = AddInformer(c, mcsv1beta1.Resource("serviceexports"), &mcsv1beta1.ServiceExport{},
		exports.MulticlusterV1beta1().ServiceExports(""))
	c.ServiceImports = AddInformer(c, mcsv1beta1.Resource("serviceimports"), &mcsv1beta1.ServiceImport{},
		exports.MulticlusterV1beta1().ServiceImports(""))
	c.Authorities = AddInformer(c, corev1.Resource("configmaps"), &corev1.ConfigMap{},
		named[*corev1.ConfigMapList]{core.CoreV1().ConfigMaps(""), AuthoritiesName})
	c.Roles = AddInformer(c, rbacv1.Resource("clusterroles"), &rbacv1.ClusterRole{},
		named[*rbacv1.ClusterRoleList]{core.RbacV1().ClusterRoles(), roleName})
	return c
}

// client is what AddInformer needs of a typed client for one kind, such as Core.CoreV1().Services("").
type client[L runtime.Object] interface {
	List(context.Context, metav1.ListOptions) (L, error)
	Watch(context.Context, metav1.ListOptions) (watch.Interface, error)
}

// named reads only the objects with one name. The agent has no right to read the others of their kind.
type named[L runtime.Object] struct {
	client[L]
	name string
}

func (n named[L]) List(ctx context.Context, options metav1.ListOptions) (L, error) {
	return n.client.List(ctx, n.only(options))
}

func (n named[L]) Watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	return n.client.Watch(ctx, n.only(options))
}

func (n named[L]) only(options metav1.ListOptions) metav1.ListOptions {
	options.FieldSelector = fields.OneTermEqualSelector(metav1.ObjectNameField, n.name).String()
	return options
}

// AddInformer adds an informer, which Run then runs. If the API server refuses its calls, the condition SourcesRead of the Cluster
// names the missing right. Call it before Run.
func AddInformer[T interface {
	cache.Object
	runtime.Object
}, L runtime.Object](c *Connection, resource schema.GroupResource, example T, objects client[L]) Informer[T] {
	calls := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			list, err := objects.List(ctx, options)
			c.access.note("list", resource, err)
			return list, err
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			stream, err := objects.Watch(ctx, options)
			c.access.note("watch", resource, err)
			return stream, err
		},
	}
	informer := cache.NewSharedIndexInformerWithOptions(cache.ToListWatcherWithWatchListSemantics(calls, c.Core), example,
		cache.SharedIndexInformerOptions{Indexers: indexers})
	_ = informer.SetTransform(slim) // fails only once the informer runs
	c.informers = append(c.informers, informer)
	return cache.NewTypedSharedIndexInformer[T](informer)
}

// indexers are those of all informers.
var indexers = cache.Indexers{
	cache.NamespaceIndex: cache.MetaNamespaceIndexFunc,
	byPodNamespace:       podNamespaces,
	ByService: func(object any) ([]string, error) {
		if slice, ok := object.(*discoveryv1.EndpointSlice); ok && slice.Labels[discoveryv1.LabelServiceName] != "" {
			return []string{serviceOf(slice).String()}, nil
		}
		return nil, nil
	},
	ByImport: func(object any) ([]string, error) {
		o, err := meta.Accessor(object)
		if err != nil || o.GetLabels()[mcsv1beta1.LabelServiceName] == "" {
			return nil, err
		}
		return []string{cache.NewObjectName(o.GetNamespace(), o.GetLabels()[mcsv1beta1.LabelServiceName]).String()}, nil
	},
}

// serviceOf is the Service that a slice belongs to.
func serviceOf(slice *discoveryv1.EndpointSlice) cache.ObjectName {
	return cache.NewObjectName(slice.Namespace, slice.Labels[discoveryv1.LabelServiceName])
}

// slim removes from an object what no reader of the informers needs.
func slim(object any) (any, error) {
	if o, err := meta.Accessor(object); err == nil {
		o.SetManagedFields(nil)
		delete(o.GetAnnotations(), corev1.LastAppliedConfigAnnotation)
	}
	switch o := object.(type) {
	case *pod:
		return slimPod(o), nil
	case *rbacv1.ClusterRole:
		o.Rules = nil
	case *corev1.Node:
		return &corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: o.Name, UID: o.UID, ResourceVersion: o.ResourceVersion},
			Spec:       corev1.NodeSpec{PodCIDRs: o.Spec.PodCIDRs},
			Status:     corev1.NodeStatus{Conditions: readiness(o)},
		}, nil
	}
	return object, nil
}

// Run runs the informers until ctx is done.
func (c *Connection) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, informer := range c.informers {
		group.Go(func() error { informer.RunWithContext(ctx); return nil })
	}
	return group.Wait()
}

// Note reports the result of a call that an informer didn't make, such as "create" of services. An error of the API server, such as
// a missing right, is in the Cluster's condition SourcesRead until the same call succeeds.
func (c *Connection) Note(verb string, resource schema.GroupResource, err error) {
	c.access.note(verb, resource, err)
}

// Events returns a recorder that writes events into the cluster until ctx is done.
func (c *Connection) Events(ctx context.Context) record.EventRecorder {
	broadcaster := record.NewBroadcaster(record.WithContext(ctx))
	broadcaster.StartRecordingToSink(&typedcorev1.EventSinkImpl{Interface: c.Core.CoreV1().Events("")})
	return broadcaster.NewRecorder(scheme.Scheme, corev1.EventSource{Component: Manager})
}

// Forget removes the errors of a resource that the agent doesn't need any more.
func (c *Connection) Forget(resource schema.GroupResource) { c.access.forget(resource) }

// Ready returns why the informers don't know the whole cluster yet, or nil.
func (c *Connection) Ready() error {
	for _, informer := range c.informers {
		if !informer.HasSynced() {
			return errors.Join(errors.New("the cluster's objects aren't all read yet"), c.access.problem())
		}
	}
	return nil
}
