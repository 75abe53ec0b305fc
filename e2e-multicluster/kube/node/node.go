//go:build linux

package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/e2e-multicluster/netns"
)

// Config describes the node.
type Config struct {
	// Name is the Node's, Labels are added to it.
	Name   string
	Labels map[string]string
	// Client is an administrator's.
	Client kubernetes.Interface
	// Net is the node's network namespace, and Address its address there.
	Net     *netns.Namespace
	Address netip.Addr
	// Pods are the addresses for pods. The node's namespace must route them, and Gateway must be an address of it.
	Pods    netip.Prefix
	Gateway netip.Addr
	// DNS is the pods' name server, APIServer the address of the Service kubernetes.
	DNS, APIServer netip.Addr
	// Dir is a folder for logs, volumes and file systems.
	Dir string
	// Images has the images that were loaded.
	Images *Images
	Log    *slog.Logger
}

// Node is a running node.
type Node struct {
	Config
	addresses addresses
	prober    *http.Client

	mu   sync.Mutex
	pods map[types.UID]*pod
	work sync.WaitGroup
}

// again is how long the node waits before it repeats a request that failed.
const again = 300 * time.Millisecond

// Run registers the node and runs pods until ctx ends. It returns when every process has ended. Pods that an earlier run left behind
// start again, as after a reboot.
func Run(ctx context.Context, cfg Config) error {
	n := &Node{Config: cfg, addresses: newAddresses(cfg.Pods), prober: newProber(cfg.Net), pods: map[types.UID]*pod{}}
	if err := os.MkdirAll(filepath.Join(cfg.Dir, "logs"), 0o755); err != nil {
		return err
	}
	stop, err := n.serve()
	if err != nil {
		return err
	}
	defer stop()
	if err := n.register(ctx); err != nil {
		return fmt.Errorf("node %s: %w", n.Name, err)
	}
	if err := n.reset(ctx); err != nil {
		return fmt.Errorf("node %s: %w", n.Name, err)
	}
	factory := informers.NewSharedInformerFactory(n.Client, 0)
	if _, err := factory.Core().V1().Pods().Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(object any) { n.see(ctx, object.(*corev1.Pod)) },
		UpdateFunc: func(_, object any) { n.see(ctx, object.(*corev1.Pod)) },
		DeleteFunc: func(object any) {
			if last, ok := object.(cache.DeletedFinalStateUnknown); ok {
				object = last.Obj
			}
			if gone, ok := object.(*corev1.Pod); ok {
				n.end(gone.UID, 0)
			}
		},
	}); err != nil {
		return err
	}
	factory.Start(ctx.Done())
	<-ctx.Done()
	factory.Shutdown()
	n.work.Wait()
	return nil
}

func (n *Node) labels() map[string]string {
	labels := map[string]string{corev1.LabelHostname: n.Name, corev1.LabelOSStable: "linux"}
	for name, value := range n.Labels {
		labels[name] = value
	}
	return labels
}

func (n *Node) register(ctx context.Context) error {
	nodes := n.Client.CoreV1().Nodes()
	node, err := nodes.Create(ctx, &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: n.labels()},
		Spec:       corev1.NodeSpec{PodCIDR: n.Pods.String(), PodCIDRs: []string{n.Pods.String()}},
	}, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	if err != nil {
		return err
	}
	room := corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse("64"), corev1.ResourceMemory: resource.MustParse("256Gi"), corev1.ResourcePods: resource.MustParse("1000"),
	}
	now := metav1.Now()
	node.Status = corev1.NodeStatus{
		Capacity: room, Allocatable: room,
		Addresses:       []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: n.Address.String()}, {Type: corev1.NodeHostName, Address: n.Name}},
		DaemonEndpoints: corev1.NodeDaemonEndpoints{KubeletEndpoint: corev1.DaemonEndpoint{Port: port}},
		Conditions: []corev1.NodeCondition{{
			Type: corev1.NodeReady, Status: corev1.ConditionTrue, Reason: "TestNode", LastHeartbeatTime: now, LastTransitionTime: now,
		}},
	}
	_, err = nodes.UpdateStatus(ctx, node, metav1.UpdateOptions{})
	return err
}

// reset makes the pods pending that ran on the node when it was killed.
func (n *Node) reset(ctx context.Context) error {
	pods, err := n.Client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for i := range pods.Items {
		p := &pods.Items[i]
		if p.Spec.NodeName != n.Name || p.Status.Phase != corev1.PodRunning {
			continue
		}
		if address, err := netip.ParseAddr(p.Status.PodIP); err == nil {
			n.addresses.skip(address)
		}
		p.Status = corev1.PodStatus{Phase: corev1.PodPending}
		if _, err := n.Client.CoreV1().Pods(p.Namespace).UpdateStatus(ctx, p, metav1.UpdateOptions{}); err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("pod %s/%s: %w", p.Namespace, p.Name, err)
		}
	}
	return nil
}

// see binds, starts or ends a pod as the API server's copy of it demands.
func (n *Node) see(ctx context.Context, seen *corev1.Pod) {
	switch {
	case seen.DeletionTimestamp != nil:
		if !n.end(seen.UID, grace(seen)) { // it never ran here, or has ended before
			n.work.Go(func() { n.forget(ctx, seen) })
		}
	case seen.Spec.NodeName == "":
		n.work.Go(func() { n.bind(ctx, seen) })
	case seen.Spec.NodeName == n.Name && seen.Status.Phase == corev1.PodPending:
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.pods[seen.UID] == nil {
			p := newPod(ctx, n, seen)
			n.pods[seen.UID] = p
			n.work.Go(func() {
				p.run(ctx)
				n.mu.Lock()
				delete(n.pods, seen.UID)
				n.mu.Unlock()
				if p.deleted() {
					n.forget(ctx, seen)
				}
			})
		}
	}
}

// grace returns how long a pod's processes have after SIGTERM.
func grace(p *corev1.Pod) time.Duration {
	if seconds := p.DeletionGracePeriodSeconds; seconds != nil {
		return time.Duration(*seconds) * time.Second
	}
	return 0
}

// end ends a pod's processes. It reports whether the pod was running.
func (n *Node) end(uid types.UID, grace time.Duration) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.pods[uid]
	if p != nil {
		p.end(grace)
	}
	return p != nil
}

func (n *Node) bind(ctx context.Context, p *corev1.Pod) {
	for name, value := range p.Spec.NodeSelector {
		if n.labels()[name] != value {
			n.markUnschedulable(ctx, p)
			return
		}
	}
	err := n.Client.CoreV1().Pods(p.Namespace).Bind(ctx, &corev1.Binding{
		ObjectMeta: metav1.ObjectMeta{Name: p.Name, Namespace: p.Namespace, UID: p.UID},
		Target:     corev1.ObjectReference{Kind: "Node", Name: n.Name},
	}, metav1.CreateOptions{})
	if err != nil && ctx.Err() == nil && !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
		n.Log.Error("bind a pod", "namespace", p.Namespace, "pod", p.Name, "error", err)
	}
}

func (n *Node) markUnschedulable(ctx context.Context, p *corev1.Pod) {
	if len(p.Status.Conditions) > 0 {
		return
	}
	c := condition(corev1.PodScheduled, false, time.Now())
	c.Reason, c.Message = corev1.PodReasonUnschedulable, "the node doesn't match the pod's node selector"
	p = p.DeepCopy()
	p.Status.Conditions = []corev1.PodCondition{c}
	_, _ = n.Client.CoreV1().Pods(p.Namespace).UpdateStatus(ctx, p, metav1.UpdateOptions{}) // after a conflict, the node sees the pod again
}

// forget removes a pod whose processes have ended from the API server.
func (n *Node) forget(ctx context.Context, p *corev1.Pod) {
	none := int64(0)
	err := retry(ctx, func() error {
		err := n.Client.CoreV1().Pods(p.Namespace).Delete(ctx, p.Name, metav1.DeleteOptions{
			GracePeriodSeconds: &none, Preconditions: &metav1.Preconditions{UID: &p.UID},
		})
		if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
			return nil
		}
		return err
	})
	if err != nil && ctx.Err() == nil {
		n.Log.Error("delete a pod", "namespace", p.Namespace, "pod", p.Name, "error", err)
	}
}

// find returns the running pod of that name.
func (n *Node) find(namespace, name string) (*pod, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.pods {
		if p.spec.Namespace == namespace && p.spec.Name == name {
			return p, nil
		}
	}
	return nil, fmt.Errorf("pod %s/%s has no process", namespace, name)
}

// retry calls f until it succeeds or ctx ends.
func retry(ctx context.Context, f func() error) error {
	for {
		err := f()
		if err == nil {
			return nil
		}
		if !sleep(ctx, again) {
			return errors.Join(ctx.Err(), err)
		}
	}
}

// sleep reports whether that time has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
