package kubernetes

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"pentad.dev/pentad/agents/autoscaling"
)

// APIServiceName is the name of the APIService of external metrics. A cluster has only one.
const APIServiceName = autoscaling.Version + "." + autoscaling.Group

// apiServiceEvery is how often the agent compares the APIService, and reads the authority of the front-proxy certificate.
const apiServiceEvery = 3 * time.Second

var apiServices = schema.GroupVersionResource{Group: "apiregistration.k8s.io", Version: "v1", Resource: "apiservices"}

// APIService makes kube-apiserver send the requests for external metrics to the agent's Service. It never replaces another server.
type APIService struct {
	Connection *Connection
	// Config names the Service, which is called as the Lease.
	Config Config
	// Port is the port of the Service. With 0, the agent serves no external metrics, and removes its APIService.
	Port int
	// Authorities returns the authorities of the agent's certificate, in PEM.
	Authorities func() []byte
	// Active reports whether this replica may write.
	Active func() bool
	Log    *slog.Logger

	frontProxy atomic.Pointer[frontProxy]
}

// Verify returns an error unless a client's chain of certificates belongs to kube-apiserver. Any goroutine may call it.
func (a *APIService) Verify(chain []*x509.Certificate) error {
	return a.frontProxy.Load().verify(chain)
}

// Run keeps the APIService up to date until ctx ends. Without a Port, it returns when the agent has no APIService any more.
func (a *APIService) Run(ctx context.Context) error {
	defer a.Connection.Forget(apiServices.GroupResource())
	for said := ""; ; {
		err := a.reconcile(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case a.Port == 0 && (err == nil || apierrors.IsForbidden(err)): // an agent without the right has never made an APIService
			return nil
		case apierrors.IsForbidden(err):
			a.Connection.Note("register", apiServices.GroupResource(), MissingError(fmt.Sprintf("the agent can't serve external metrics: %v: %s", err, remedy)))
		case err == nil || errors.As(err, new(MissingError)):
			a.Connection.Note("register", apiServices.GroupResource(), err)
		case err.Error() != said: // Note would take the cluster's Services for lost
			said = err.Error()
			a.Log.Warn("can't compare the APIService of external metrics, trying again", "error", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(apiServiceEvery):
		}
	}
}

var errStandsBy = errors.New("this replica's Lease is not confirmed")

func (a *APIService) reconcile(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 3*callWithin)
	defer cancel()
	serves := a.Port != 0
	var unusable error
	if serves {
		if unusable = a.readFrontProxy(ctx); unusable != nil && !errors.As(unusable, new(MissingError)) {
			return unusable
		}
		serves = unusable == nil // an APIService that can't be reached would block the deletion of namespaces
	}
	have, err := a.client().Get(ctx, APIServiceName, metav1.GetOptions{})
	missing := apierrors.IsNotFound(err)
	switch {
	case missing && !serves:
		return unusable
	case err != nil && !missing:
		return err
	case !a.Active():
		return errStandsBy
	case missing:
		return a.write(ctx, &unstructured.Unstructured{})
	}
	if server := serverOf(have); server != a.Config.namespace()+"/"+a.Config.name() {
		if err := a.disown(ctx, have); err != nil || a.Port == 0 {
			return err
		}
		return MissingError(fmt.Sprintf("the agent doesn't serve external metrics, because the APIService %s belongs to %s, and a cluster has only one: "+
			"let that server read the Prometheus metric %s, and run `pentad cluster upgrade --external-metrics=false`", APIServiceName, server, autoscaling.Metric))
	}
	if serves {
		return a.write(ctx, have)
	}
	unchanged := &metav1.Preconditions{UID: new(have.GetUID()), ResourceVersion: new(have.GetResourceVersion())}
	if err := a.client().Delete(ctx, APIServiceName, metav1.DeleteOptions{Preconditions: unchanged}); err != nil {
		return err
	}
	return unusable
}

func (a *APIService) client() dynamic.ResourceInterface {
	return a.Connection.Dynamic.Resource(apiServices)
}

func (a *APIService) readFrontProxy(ctx context.Context) error {
	config, err := a.Connection.Core.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, frontProxyConfigMap, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		config = &corev1.ConfigMap{}
	} else if err != nil {
		return err // the last authority stays in force
	}
	proxy, err := parseFrontProxy(config.Data)
	a.frontProxy.Store(proxy)
	return err
}

// serverOf returns NAMESPACE/NAME of the Service behind an APIService.
func serverOf(service *unstructured.Unstructured) string {
	namespace, _, _ := unstructured.NestedString(service.Object, "spec", "service", "namespace")
	name, _, _ := unstructured.NestedString(service.Object, "spec", "service", "name")
	if name == "" {
		return "kube-apiserver itself"
	}
	return namespace + "/" + name
}

// write creates the APIService if have is empty, or corrects the agent's own. It fails with a conflict if another server has written
// the object meanwhile.
func (a *APIService) write(ctx context.Context, have *unstructured.Unstructured) error {
	owner := a.Connection.Owner()
	if owner == nil {
		return errors.New("the agent's ClusterRole is missing, and without an owner the APIService would stay when the cluster leaves")
	}
	spec := map[string]any{
		"group": autoscaling.Group, "version": autoscaling.Version, "groupPriorityMinimum": int64(100), "versionPriority": int64(100),
		"service":  map[string]any{"namespace": a.Config.namespace(), "name": a.Config.name(), "port": int64(a.Port)},
		"caBundle": base64.StdEncoding.EncodeToString(a.Authorities()),
	}
	if reflect.DeepEqual(have.Object["spec"], any(spec)) && slices.Contains(have.GetOwnerReferences(), *owner) {
		return nil
	}
	spec["insecureSkipTLSVerify"] = false
	want := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	want.SetGroupVersionKind(apiServices.GroupVersion().WithKind("APIService"))
	want.SetName(APIServiceName)
	want.SetResourceVersion(have.GetResourceVersion())
	want.SetOwnerReferences([]metav1.OwnerReference{*owner})
	// Only this way of creating an object can be allowed for one name.
	_, err := a.client().Apply(ctx, APIServiceName, want, metav1.ApplyOptions{FieldManager: Manager, Force: have.GetResourceVersion() != ""})
	return err
}

// disown removes the agent's ClusterRole from the owners of an APIService that another server has taken over. Otherwise Kubernetes would
// delete it when the cluster leaves.
func (a *APIService) disown(ctx context.Context, have *unstructured.Unstructured) error {
	others := slices.DeleteFunc(have.GetOwnerReferences(), func(o metav1.OwnerReference) bool { return o.Kind == "ClusterRole" && o.Name == roleName })
	if len(others) == len(have.GetOwnerReferences()) {
		return nil
	}
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"resourceVersion": have.GetResourceVersion(), "ownerReferences": others}})
	if err == nil {
		_, err = a.client().Patch(ctx, APIServiceName, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: Manager})
	}
	return err
}

// WatchAutoscalers adds an informer of HorizontalPodAutoscalers, and returns a function that lists them. Call it before Run.
func (c *Connection) WatchAutoscalers() func() []*autoscalingv2.HorizontalPodAutoscaler {
	informer := AddInformer(c, autoscalingv2.Resource("horizontalpodautoscalers"), &autoscalingv2.HorizontalPodAutoscaler{},
		c.Core.AutoscalingV2().HorizontalPodAutoscalers(""))
	return func() (all []*autoscalingv2.HorizontalPodAutoscaler) {
		for _, object := range informer.GetIndexer().List() {
			all = append(all, object.(*autoscalingv2.HorizontalPodAutoscaler))
		}
		return all
	}
}
