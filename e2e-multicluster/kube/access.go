package kube

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/remotecommand"

	"pentad.dev/pentad/internal/foundation/await"
)

// look is how often waiting functions look again.
const look = 50 * time.Millisecond

// manager is the field manager of what tests apply.
const manager = "pentad-test"

// Access is an administrator's access to a cluster.
type Access struct {
	kubernetes.Interface
	Config  *rest.Config
	objects dynamic.Interface
	mapper  *restmapper.DeferredDiscoveryRESTMapper
}

// Connect reads a cluster's kubeconfig.
func Connect(c Cluster) (*Access, error) {
	config, err := clientcmd.BuildConfigFromFlags("", c.Kubeconfig())
	if err != nil {
		return nil, fmt.Errorf("cluster %s: %w", c.Name(), err)
	}
	return For(config)
}

// For returns the access that a client configuration gives.
func For(config *rest.Config) (*Access, error) {
	config = rest.CopyConfig(config)
	config.QPS, config.Burst = 200, 400 // client-go's 5 requests a second make tests wait
	clients, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	objects, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	return &Access{
		Interface: clients, Config: config, objects: objects,
		mapper: restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(clients.Discovery())),
	}, nil
}

// Apply applies the objects of a manifest, in YAML or JSON. It waits for the kinds that the manifest itself defines. An object without
// a namespace goes to default.
func (a *Access) Apply(ctx context.Context, manifest string) error {
	return a.each(ctx, manifest, func(client dynamic.ResourceInterface, object *unstructured.Unstructured) error {
		_, err := client.Apply(ctx, object.GetName(), object, metav1.ApplyOptions{FieldManager: manager, Force: true})
		return err
	})
}

// Delete deletes the objects of a manifest, and doesn't wait until they are gone. Those that don't exist are left out.
func (a *Access) Delete(ctx context.Context, manifest string) error {
	return a.each(ctx, manifest, func(client dynamic.ResourceInterface, object *unstructured.Unstructured) error {
		err := client.Delete(ctx, object.GetName(), metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return err
	})
}

// each calls do with each object of a manifest, and a client for objects of its kind.
func (a *Access) each(ctx context.Context, manifest string, do func(dynamic.ResourceInterface, *unstructured.Unstructured) error) error {
	documents := yaml.NewYAMLOrJSONDecoder(strings.NewReader(manifest), 4096)
	for {
		object := &unstructured.Unstructured{}
		if err := documents.Decode(&object.Object); err == io.EOF {
			return nil
		} else if err != nil {
			return fmt.Errorf("manifest: %w", err)
		}
		if len(object.Object) == 0 {
			continue
		}
		client, err := a.client(ctx, object)
		if err == nil {
			err = do(client, object)
		}
		if err != nil {
			return fmt.Errorf("%s %s: %w", object.GetKind(), object.GetName(), err)
		}
	}
}

// client returns the client for an object, and gives the object a namespace if it needs one.
func (a *Access) client(ctx context.Context, object *unstructured.Unstructured) (dynamic.ResourceInterface, error) {
	kind := object.GroupVersionKind()
	var mapping *meta.RESTMapping
	if err := Until(ctx, func() (err error) {
		if mapping, err = a.mapper.RESTMapping(kind.GroupKind(), kind.Version); meta.IsNoMatchError(err) {
			a.mapper.Reset()
		}
		return err
	}); err != nil {
		return nil, err
	}
	if mapping.Scope.Name() != meta.RESTScopeNameNamespace {
		return a.objects.Resource(mapping.Resource), nil
	}
	if object.GetNamespace() == "" {
		object.SetNamespace(metav1.NamespaceDefault)
	}
	return a.objects.Resource(mapping.Resource).Namespace(object.GetNamespace()), nil
}

// Until calls f until it succeeds. When ctx ends first, the error has both causes.
func Until(ctx context.Context, f func() error) error {
	if err := await.Until(ctx, look, func(context.Context) error { return f() }); err != nil {
		return errors.Join(ctx.Err(), err)
	}
	return nil
}

// WaitDeployment waits until as many pods of a Deployment's current version are ready as it declares.
func (a *Access) WaitDeployment(ctx context.Context, namespace, name string) error {
	err := Until(ctx, func() error {
		d, err := a.AppsV1().Deployments(namespace).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		want := int32(1)
		if d.Spec.Replicas != nil {
			want = *d.Spec.Replicas
		}
		if d.Status.ObservedGeneration < d.Generation || d.Status.UpdatedReplicas != want || d.Status.ReadyReplicas != want || d.Status.Replicas != want {
			return fmt.Errorf("%d of %d pods are ready", d.Status.ReadyReplicas, want)
		}
		return nil
	})
	if err == nil {
		return nil
	}
	return fmt.Errorf("deployment %s/%s: %w%s", namespace, name, err, a.troubles(namespace))
}

// WaitPod waits until a pod is ready.
func (a *Access) WaitPod(ctx context.Context, namespace, name string) error {
	err := Until(ctx, func() error {
		p, err := a.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if !Ready(p) {
			return errors.New("it is not ready")
		}
		return nil
	})
	if err == nil {
		return nil
	}
	return fmt.Errorf("pod %s/%s: %w%s", namespace, name, err, a.troubles(namespace))
}

// Ready reports whether a pod is ready.
func Ready(p *corev1.Pod) bool {
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

// troubles says why containers of a namespace don't run.
func (a *Access) troubles(namespace string) string {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second) // the caller's has ended
	defer cancel()
	pods, err := a.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Sprintf("\n\tpods: %v", err)
	}
	var text strings.Builder
	for i := range pods.Items {
		p := &pods.Items[i]
		for _, c := range append(p.Status.InitContainerStatuses, p.Status.ContainerStatuses...) {
			if w := c.State.Waiting; w != nil {
				fmt.Fprintf(&text, "\n\tpod %s, container %s: %s: %s", p.Name, c.Name, w.Reason, w.Message)
			}
			if t := c.LastTerminationState.Terminated; t != nil {
				fmt.Fprintf(&text, "\n\tpod %s, container %s ended before with status %d (%s)", p.Name, c.Name, t.ExitCode, t.Reason)
			}
		}
	}
	return text.String()
}

// Exec runs a command in a pod's first container, and returns what it printed to its standard output.
func (a *Access) Exec(ctx context.Context, namespace, pod string, command ...string) (string, error) {
	request := a.CoreV1().RESTClient().Post().Resource("pods").Namespace(namespace).Name(pod).SubResource("exec").
		VersionedParams(&corev1.PodExecOptions{Command: command, Stdout: true, Stderr: true}, scheme.ParameterCodec)
	executor, err := remotecommand.NewWebSocketExecutor(a.Config, "GET", request.URL().String())
	if err != nil {
		return "", err
	}
	var out, errs bytes.Buffer
	if err := executor.StreamWithContext(ctx, remotecommand.StreamOptions{Stdout: &out, Stderr: &errs}); err != nil {
		return out.String(), fmt.Errorf("%s in pod %s/%s: %w: %s", strings.Join(command, " "), namespace, pod, err, strings.TrimSpace(errs.String()))
	}
	return out.String(), nil
}
