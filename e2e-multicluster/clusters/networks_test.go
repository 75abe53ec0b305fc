//go:build linux && e2e

package clusters

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/processes"
	"pentad.dev/pentad/e2e-multicluster/kube/providers"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

// ownService runs in one cluster only, and has its name.
const ownService = `
apiVersion: v1
kind: Service
metadata: {name: %s}
spec:
  selector: {app: orders}
  ports: [{name: http, port: 80, targetPort: http, appProtocol: http}, {name: grpc, port: 9000, targetPort: grpc, appProtocol: grpc}]
`

const gatewayContainer = `
      - name: envoy
        image: ` + envoyImage + `
        args: [--config-path, /etc/bootstrap/envoy.json, --disable-hot-restart, --concurrency, "1"]
        readinessProbe: {tcpSocket: {port: 15080}, periodSeconds: 1}
        volumeMounts:
        - {name: identity, mountPath: /identity}
        - {name: bootstrap, mountPath: /etc/bootstrap}`

// gatewayService opens a port of the node. With Local, the gateway sees the callers' addresses, and packets are lost while it is dead.
const gatewayService = `
apiVersion: v1
kind: Service
metadata: {name: %[1]s}
spec:
  type: NodePort
  externalTrafficPolicy: Local
  selector: {app: %[1]s}
  ports: [{port: 15080, nodePort: %[2]d}]
`

// The pods of two clusters have no route to each other. A gRPC client and an Envoy in each call a service of the other, while one of the two
// gateways of each cluster dies. Then the same clusters show lanes and routes of the Gateway API.
func TestNetworksCallEachOtherThroughGateways(t *testing.T) {
	envoy := envoyExecutable(t)
	w := open(t, kube.Spec{Name: "hz-a"}, kube.Spec{Name: "sh-a"})
	network, is := w.Provider.(*processes.Provider)
	if !is {
		t.Skip("only clusters of processes can lose the route between their pods alone")
	}
	w.must(network.CutPods("hz-a", "sh-a"))
	s := &story{federation: w.federate(process.Place{Region: "hangzhou", Center: "hz-a"}, process.Place{Region: "shanghai", Center: "sh-a"})}
	other := map[string]providers.Cluster{"hz-a": s.cluster("sh-a"), "sh-a": s.cluster("hz-a")}
	s.must(s.each(func(ctx context.Context, c providers.Cluster) error {
		return s.join(ctx, c, c.Name())
	}))
	clients := s.startEnvoys(envoy, "hz-a", "sh-a")
	for _, client := range clients {
		client.target = "http://" + other[client.center].Name() + ".default/"
	}
	doomed := map[string]string{}
	for _, c := range s.clusters {
		files := map[string]string{"bootstrap.json": s.bootstrap(c.Name()+"-client", s.Server(c.Name()).Place, relayService, podFiles)}
		s.must(c.Apply(s.within(), fmt.Sprintf(ownService, c.Name())+"---"+certified(c.Name(), grpcClient, fmt.Sprintf(grpcContainer, shopImage), files)))
		doomed[c.Name()] = s.startGateway(c, 30001, other[c.Name()])
		s.startGateway(c, 30002, other[c.Name()])
	}
	s.must(s.each(func(ctx context.Context, c providers.Cluster) error { return noRoute(ctx, c, other[c.Name()]) }))
	for _, c := range s.clusters {
		s.must(c.WaitDeployment(s.within(), "default", "grpc-client"))
		clients = append(clients, s.callerIn(c, grpcClient, "xds:///"+other[c.Name()].Name()+".default:"+grpcPort))
		s.awaitGateway(c, 30001, other[c.Name()])
		s.awaitGateway(c, 30002, other[c.Name()])
	}
	for _, client := range clients {
		s.must(kube.Until(s.within(), func() error { return client.reaches(t.Context(), other[client.center]) }))
	}
	s.must(kube.Until(s.within(), func() error {
		out, said, _, err := s.Command(t.Context(), "service", "sh-a.default", "--kubeconfig", s.kubeconfig)
		if !strings.Contains(out, "sh-a (gateways)") {
			return fmt.Errorf("pentad service doesn't name the way (%v): %s%s", err, out, said)
		}
		t.Log(out)
		return nil
	}))

	var calling errgroup.Group
	alive, died := context.WithCancel(t.Context())
	for _, client := range clients {
		calling.Go(func() error { return client.outlasts(alive, t, other[client.center]) })
	}
	err := s.each(func(ctx context.Context, c providers.Cluster) error {
		return killGateway(ctx, c, doomed[c.Name()], 30001)
	})
	died()
	s.must(errors.Join(err, calling.Wait()))

	s.lanesAndRoutes(s.cluster("hz-a"), s.cluster("sh-a"))
}

func (w *world) node(c providers.Cluster) corev1.Node {
	w.Helper()
	nodes, err := c.CoreV1().Nodes().List(w.within(), metav1.ListOptions{})
	w.must(err)
	return nodes.Items[0]
}

func gatewayApp(port int32) string { return fmt.Sprint("gateway-", port) }

// startGateway starts a gateway at a port of the node, for the pods of another cluster. It declares the gateway and the network, and returns
// the manifest of the pod.
func (f *federation) startGateway(c providers.Cluster, port int32, from providers.Cluster) string {
	f.Helper()
	text, secrets, err := bootstrap.NetworkGateway(bootstrap.NetworkGatewayConfig{
		Config: f.inPod(gatewayApp(port), c.Name()), Listen: "0.0.0.0:15080", Admin: "127.0.0.1:15000", Secrets: "/etc/bootstrap",
		Cluster: c.Name(), From: f.node(from).Spec.PodCIDRs,
	})
	f.must(err)
	pods := certified(c.Name(), gatewayApp(port), gatewayContainer, envoyFiles(text, secrets))
	f.must(c.Apply(f.within(), pods+"---"+fmt.Sprintf(gatewayService, gatewayApp(port), port)))
	gateway := v1alpha1.ClusterGateway{Address: f.node(c).Status.Addresses[0].Address, Port: port}
	f.must(kube.Until(f.within(), func() error {
		cluster, err := f.api.Clusters().Get(f.Context(), c.Name(), metav1.GetOptions{})
		if err == nil && !slices.Contains(cluster.Spec.Gateways, gateway) {
			cluster.Spec.Network, cluster.Spec.Gateways = c.Name(), append(cluster.Spec.Gateways, gateway)
			_, err = f.api.Clusters().Update(f.Context(), cluster, metav1.UpdateOptions{})
		}
		return err
	}))
	return pods
}

// awaitGateway waits until a gateway answers a pod of another cluster. It refuses the request, which names no service.
func (w *world) awaitGateway(c providers.Cluster, port int32, from providers.Cluster) {
	w.Helper()
	w.must(c.WaitDeployment(w.within(), "default", gatewayApp(port)+"-client"))
	caller, err := pod(w.within(), from, "orders")
	w.must(err)
	url := fmt.Sprintf("http://%s:%d/", w.node(c).Status.Addresses[0].Address, port)
	w.must(kube.Until(w.within(), func() error {
		if text, err := call(w.Context(), caller, url); err == nil || !strings.Contains(err.Error(), "gateway of cluster "+c.Name()) {
			return fmt.Errorf("%s answered %q (%v)", url, text, err)
		}
		return nil
	}))
}

// killGateway returns when the pod is gone. Envoy ends at once, without draining, and its address stays in the Cluster.
func killGateway(ctx context.Context, c providers.Cluster, manifest string, port int32) error {
	if err := c.Delete(ctx, manifest); err != nil {
		return err
	}
	return kube.Until(ctx, func() error {
		pods, err := c.CoreV1().Pods("default").List(ctx, metav1.ListOptions{LabelSelector: "app=" + gatewayApp(port)})
		if err == nil && len(pods.Items) > 0 {
			err = errors.New("the gateway's pod still exists")
		}
		return err
	})
}

// noRoute returns an error if a pod of one cluster reaches a pod of another.
func noRoute(ctx context.Context, from, to providers.Cluster) error {
	here, hereErr := pod(ctx, from, "orders")
	there, thereErr := pod(ctx, to, "orders")
	if err := errors.Join(hereErr, thereErr); err != nil {
		return err
	}
	if text, err := call(ctx, here, "http://"+there+":"+httpPort); err == nil {
		return fmt.Errorf("%s answered without a gateway", text)
	}
	return nil
}

// reaches makes one call, which a cluster must answer.
func (c *caller) reaches(ctx context.Context, by providers.Cluster) error {
	text, err := call(ctx, c.address, c.target)
	if err == nil && !strings.HasPrefix(text, by.Name()) {
		err = fmt.Errorf("%s answered, want %s", text, by.Name())
	}
	return err
}

// outlasts makes one call after another, until some time after a gateway has died. It may lose the call in progress, and one on a connection
// whose end it hasn't noticed.
func (c *caller) outlasts(alive context.Context, t *testing.T, by providers.Cluster) error {
	var lost []error
	calls, slowest := 0, time.Duration(0)
	for after := 0; after < 2*enough; calls++ {
		if alive.Err() != nil {
			after++
		}
		began := time.Now()
		if err := c.reaches(t.Context(), by); err != nil {
			lost = append(lost, err)
		}
		if len(lost) > 2 {
			return fmt.Errorf("%s: %w", c.name, errors.Join(lost...))
		}
		slowest = max(slowest, time.Since(began))
		time.Sleep(callEach / 4)
	}
	t.Logf("%s: %s answered %d of %d calls, the slowest in %s", c.name, by.Name(), calls-len(lost), calls, slowest.Round(time.Millisecond))
	return nil
}
