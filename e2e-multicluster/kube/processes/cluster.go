//go:build linux

package processes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/mcs-api/config/crd"

	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/node"
	"pentad.dev/pentad/e2e-multicluster/netns"
)

// Names of the processes.
const (
	apiServer, controllers, proxy, dns = "kube-apiserver", "kube-controller-manager", "kube-proxy", "coredns"
)

// controllerFlags select the controllers that tests need. The others would look for volumes, clouds and the leases of kubelets.
var controllerFlags = []string{
	"--controllers=serviceaccount,root-ca-cert-publisher,endpointslice,deployment,replicaset,statefulset,daemonset,job," +
		"clusterrole-aggregation,garbagecollector,namespace,horizontalpodautoscaling",
	"--leader-elect=false", "--secure-port=0", "--kube-api-qps=500", "--kube-api-burst=1000", "--horizontal-pod-autoscaler-sync-period=1s",
}

// token is the administrator's. Only this test's namespaces reach the API server.
const token = "administrator"

// Cluster is a cluster of processes.
type Cluster struct {
	provider *Provider
	spec     kube.Spec
	number   int
	plan     plan
	dir      string
	images   *node.Images

	mu       sync.Mutex
	net      *netns.Namespace
	parts    map[string]*part
	stopNode func()
	killed   bool
}

// Name implements kube.Cluster.
func (c *Cluster) Name() string { return c.spec.Name }

// Kubeconfig implements kube.Cluster.
func (c *Cluster) Kubeconfig() string { return c.path("kubeconfig") }

// Load implements kube.Cluster.
func (c *Cluster) Load(_ context.Context, archive string) error { return c.images.Load(archive) }

// Logs is the folder with the logs of the cluster's software. Those of its pods are in the folder logs below.
func (c *Cluster) Logs() string { return c.dir }

func (c *Cluster) path(name string) string { return filepath.Join(c.dir, name) }

// certificate is the file with the API server's certificate and the authority that signed it. The API server makes it.
func (c *Cluster) certificate() string { return c.path("certificates/apiserver.crt") }

func (c *Cluster) start(ctx context.Context) error {
	ns, err := plug(c.provider.hub, c.spec.Name, c.device(), c.plan)
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.net = ns
	c.mu.Unlock()
	if err := os.WriteFile(c.path("tokens.csv"), []byte(token+",administrator,administrator,system:masters\n"), 0o600); err != nil {
		return err
	}
	if err := c.StartAPIServer(ctx); err != nil {
		return err
	}
	access, err := kube.Connect(c)
	if err != nil {
		return err
	}
	if err := c.run(controllers, slices.Concat(controllerFlags, []string{"--kubeconfig=" + c.Kubeconfig(), "--root-ca-file=" + c.certificate()})...); err != nil {
		return err
	}
	if err := c.runNode(access); err != nil {
		return err
	}
	if err := c.run(proxy, "--kubeconfig="+c.Kubeconfig(), "--proxy-mode=nftables", "--hostname-override="+c.spec.Name, "--conntrack-max-per-core=0"); err != nil {
		return err
	}
	// CoreDNS looks for these kinds when it starts.
	if err := access.Apply(ctx, string(crd.ServiceExportCRD)+"\n---\n"+string(crd.ServiceImportCRD)); err != nil {
		return err
	}
	if err := c.runDNS(); err != nil {
		return err
	}
	if err := c.until(ctx, func() error { return c.usable(ctx, access) }); err != nil {
		return err
	}
	return c.until(ctx, func() error { return forgetAttempts(c.net) }) // kube-proxy may have to load the kernel's module first
}

// until calls f until it succeeds, or a process has ended.
func (c *Cluster) until(ctx context.Context, f func() error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var ended error
	err := kube.Until(ctx, func() error {
		if ended = c.ended(); ended != nil {
			cancel()
			return ended
		}
		return f()
	})
	if ended != nil {
		return ended
	}
	return err
}

func (c *Cluster) device() string { return fmt.Sprintf("cluster%d", c.number) }

// run starts a process in the node's namespace.
func (c *Cluster) run(name string, flags ...string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, err := startPart(c.net, c.provider.cfg.Programs, c.dir, name, flags...)
	if err == nil {
		c.parts[name] = p
	}
	return err
}

// ended returns an error if a process has ended by itself.
func (c *Cluster) ended() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	errs := []error{c.provider.etcd.ended()}
	for _, p := range c.parts {
		errs = append(errs, p.ended())
	}
	return errors.Join(errs...)
}

// usable says what a pod would still lack.
func (c *Cluster) usable(ctx context.Context, access *kube.Access) error {
	if _, err := access.CoreV1().ServiceAccounts(metav1.NamespaceDefault).Get(ctx, "default", metav1.GetOptions{}); err != nil {
		return err
	}
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, net.JoinHostPort(c.plan.gateway.String(), "53"))
	}}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err := resolver.LookupHost(ctx, "kubernetes.default.svc.cluster.local.")
	return err
}

// StopAPIServer implements kube.Cluster.
func (c *Cluster) StopAPIServer(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.parts[apiServer]
	if p == nil {
		return fmt.Errorf("the API server of %s is not running", c.spec.Name)
	}
	p.kill()
	delete(c.parts, apiServer)
	return nil
}

// StartAPIServer implements kube.Cluster.
func (c *Cluster) StartAPIServer(ctx context.Context) error {
	c.mu.Lock()
	running := c.parts[apiServer] != nil
	c.mu.Unlock()
	if running {
		return fmt.Errorf("the API server of %s is running", c.spec.Name)
	}
	address, key := c.plan.node.String(), c.provider.path("service-accounts.key")
	if err := c.run(apiServer, "--etcd-servers="+c.provider.etcdURL(), fmt.Sprintf("--etcd-prefix=/%d", c.number),
		"--bind-address="+address, "--advertise-address="+address, "--secure-port=6443", "--cert-dir="+filepath.Dir(c.certificate()),
		"--service-cluster-ip-range="+c.plan.services.String(), "--service-account-issuer=https://"+c.spec.Name+".test",
		"--service-account-signing-key-file="+key, "--service-account-key-file="+key, "--token-auth-file="+c.path("tokens.csv"),
		"--authorization-mode=RBAC", "--kubelet-preferred-address-types=InternalIP", "--allow-privileged",
		"--proxy-client-cert-file="+c.provider.path(frontProxyCert), "--proxy-client-key-file="+c.provider.path(frontProxyKey),
		"--requestheader-client-ca-file="+c.provider.path(frontProxyCert), "--requestheader-allowed-names="+frontProxyName,
		"--requestheader-username-headers=X-Remote-User", "--requestheader-group-headers=X-Remote-Group"); err != nil {
		return err
	}
	return c.until(ctx, func() error {
		if err := c.writeKubeconfig(); err != nil {
			return err
		}
		access, err := kube.Connect(c)
		if err != nil {
			return err
		}
		_, err = access.Discovery().RESTClient().Get().AbsPath("/readyz").DoRaw(ctx)
		return err
	})
}

func (c *Cluster) writeKubeconfig() error {
	authority, err := os.ReadFile(c.certificate())
	if err != nil {
		return err
	}
	config, name := clientcmdapi.NewConfig(), c.spec.Name
	config.Clusters[name] = &clientcmdapi.Cluster{Server: "https://" + net.JoinHostPort(c.plan.node.String(), "6443"), CertificateAuthorityData: authority}
	config.AuthInfos[name] = &clientcmdapi.AuthInfo{Token: token}
	config.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: name}
	config.CurrentContext = name
	return clientcmd.WriteToFile(*config, c.Kubeconfig())
}

func (c *Cluster) runNode(access *kube.Access) error {
	log, err := os.OpenFile(c.path("node.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	labels := map[string]string{}
	for name, value := range map[string]string{corev1.LabelTopologyRegion: c.spec.Region, corev1.LabelTopologyZone: c.spec.Zone} {
		if value != "" {
			labels[name] = value
		}
	}
	logger := slog.New(slog.NewTextHandler(log, nil))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer log.Close()
		if err := node.Run(ctx, node.Config{
			Name: c.spec.Name, Labels: labels, Client: access, Net: c.net, Address: c.plan.node, Pods: c.plan.pods, Gateway: c.plan.gateway,
			DNS: c.plan.gateway, APIServer: c.plan.apiServer, Dir: c.dir, Images: c.images, Log: logger,
		}); err != nil {
			logger.Error("the node ended", "error", err)
		}
	}()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopNode = func() {
		cancel()
		<-done
	}
	return nil
}

func (c *Cluster) runDNS() error {
	corefile := fmt.Sprintf(`.:53 {
	bind %s
	errors
	kubernetes cluster.local clusterset.local {
		kubeconfig %s %s
		multicluster clusterset.local
	}
}
`, c.plan.gateway, c.Kubeconfig(), c.spec.Name)
	if err := os.WriteFile(c.path("Corefile"), []byte(corefile), 0o644); err != nil {
		return err
	}
	return c.run(dns, "-conf", c.path("Corefile"))
}

// Kill implements kube.Cluster.
func (c *Cluster) Kill(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.killed {
		return fmt.Errorf("cluster %s was killed already", c.spec.Name)
	}
	c.killed = true
	err := darken(c.provider.hub, c.plan) // first, so that nobody hears the processes end
	c.end()
	return err
}

// Restart implements kube.Cluster.
func (c *Cluster) Restart(ctx context.Context) error {
	if err := c.revive(); err != nil {
		return err
	}
	return c.start(ctx)
}

// revive ends the effect of Kill on the network.
func (c *Cluster) revive() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.killed {
		return fmt.Errorf("cluster %s was not killed", c.spec.Name)
	}
	c.killed = false
	return lighten(c.provider.hub, c.plan)
}

// end ends every process. It needs the mutex.
func (c *Cluster) end() {
	c.stopNode()
	for name, p := range c.parts {
		p.kill()
		delete(c.parts, name)
	}
	if c.net != nil {
		c.net.Close()
		c.net = nil
		_ = c.provider.hub.IP("link del " + c.device()) // it may have gone with the namespace
	}
}

// Stop implements kube.Cluster.
func (c *Cluster) Stop() error {
	_ = c.revive() // an error says that it was not killed
	c.mu.Lock()
	defer c.mu.Unlock()
	c.end()
	c.provider.mu.Lock()
	defer c.provider.mu.Unlock()
	delete(c.provider.clusters, c.spec.Name)
	return nil
}
