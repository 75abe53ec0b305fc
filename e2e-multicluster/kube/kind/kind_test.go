//go:build linux && e2e

package kind

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/e2e-multicluster/kube"
	driver "pentad.dev/pentad/internal/tooling/kind"
)

func TestMain(m *testing.M) {
	if name := os.Getenv("SERVE_AS"); name != "" { // in a pod
		log.Print("serving as ", name)
		log.Fatal(http.ListenAndServe(":8080", answerAs(name)))
	}
	os.Exit(m.Run())
}

// answerAs answers with a name, or with the answer of the address in the path.
func answerAs(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" {
			fmt.Fprint(w, name)
		} else {
			fmt.Fprint(w, cmp.Or(get(r.URL.Path[1:], 2*time.Second), "nobody"))
		}
	}
}

// get returns an empty string if the call fails.
func get(target string, limit time.Duration) string {
	response, err := (&http.Client{Timeout: limit, Transport: &http.Transport{DisableKeepAlives: true}}).Get("http://" + target)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return string(text)
}

const echo = `
apiVersion: v1
kind: Pod
metadata: {name: echo}
spec:
  containers: [{name: echo, image: "pentad.test/echo:1", env: [{name: SERVE_AS, value: %s}]}]
`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func connect(t *testing.T, c *cluster) *kube.Access {
	access, err := kube.Connect(c)
	must(t, err)
	return access
}

func eventually(t *testing.T, check func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	must(t, until(ctx, check))
}

// pod waits until this process reaches the cluster's pod, and returns its address.
func pod(t *testing.T, c *cluster) (address string) {
	t.Helper()
	eventually(t, func() error {
		p, err := connect(t, c).CoreV1().Pods("default").Get(t.Context(), "echo", metav1.GetOptions{})
		if err != nil || p.Status.PodIP == "" {
			return fmt.Errorf("the pod in %s has no address (%v)", c.name, err)
		}
		address = p.Status.PodIP + ":8080"
		if got := get(address, 5*time.Second); got != c.name {
			return fmt.Errorf("%s answers %q, want %s", address, got, c.name)
		}
		return nil
	})
	return address
}

// calls waits until a call from a cluster's pod gets an answer.
func calls(t *testing.T, from *cluster, to, want string) {
	t.Helper()
	target := pod(t, from) + "/" + to
	eventually(t, func() error {
		if got := get(target, 10*time.Second); got != want {
			return fmt.Errorf("%s calls %s: got %q, want %s", from.name, to, got, want)
		}
		return nil
	})
}

// startEcho starts the clusters east and west, each with one pod.
func startEcho(t *testing.T) (p *Provider, east, west *cluster) {
	if os.Getenv("PENTAD_E2E_PROVIDER") != "kind" {
		t.Skip("needs Docker: run make e2e-kind")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	program, err := os.Executable()
	must(t, err)
	archive := filepath.Join(t.TempDir(), "echo.tar")
	must(t, kube.WriteImage(archive, "pentad.test/echo:1", program))
	p = New(Config{Dir: t.TempDir()})
	t.Cleanup(func() { must(t, p.Close()) })
	var starting errgroup.Group
	for _, name := range []string{"east", "west"} {
		starting.Go(func() error {
			_, err := p.Start(ctx, kube.Spec{Name: name, Region: name})
			return err
		})
	}
	must(t, starting.Wait())
	for name, c := range p.clusters {
		must(t, c.Load(ctx, archive))
		must(t, connect(t, c).Apply(ctx, fmt.Sprintf(echo, name)))
	}
	return p, p.clusters["east"], p.clusters["west"]
}

// The steps share two clusters, because starting them takes most of the time.
func TestOnRealKind(t *testing.T) {
	p, east, west := startEcho(t)
	ctx, cancel := context.WithTimeout(t.Context(), 12*time.Minute)
	defer cancel()

	t.Run("nodes have the named image and their region", func(t *testing.T) {
		node, err := connect(t, east).CoreV1().Nodes().Get(ctx, east.node.Container(), metav1.GetOptions{})
		must(t, err)
		if got := node.Labels["topology.kubernetes.io/region"]; got != "east" {
			t.Errorf("got the region %q, want east", got)
		}
		image, err := exec.Command("docker", "inspect", "--format", "{{.Config.Image}}", node.Name).Output()
		must(t, err)
		if want := os.Getenv("PENTAD_KIND_NODE_IMAGE"); !strings.HasPrefix(string(image), want) {
			t.Errorf("got the image %s, want %s", image, want)
		}
		t.Logf("Kubernetes %s", node.Status.NodeInfo.KubeletVersion)
	})

	t.Run("pods and the test reach each other", func(t *testing.T) {
		calls(t, east, pod(t, west), "west")
		calls(t, west, pod(t, east), "east")
		host, err := p.driver.Host(ctx)
		must(t, err)
		listener, err := net.Listen("tcp", host.Listen+":0")
		must(t, err)
		defer listener.Close()
		go func() { _ = http.Serve(listener, answerAs("test")) }()
		calls(t, east, fmt.Sprint(host.Advertise, ":", listener.Addr().(*net.TCPAddr).Port), "test")
	})

	t.Run("a name clash deletes nothing", func(t *testing.T) {
		if _, err := p.Start(ctx, kube.Spec{Name: "east"}); err == nil {
			t.Error("one provider started east twice")
		}
		other := New(Config{Dir: t.TempDir()})
		other.prefix = p.prefix
		_, started := other.Start(ctx, kube.Spec{Name: "east"})
		stranger := &driver.Cluster{Name: east.node.Name, Owner: "stranger"}
		for _, err := range []error{started, stranger.Kill(ctx), stranger.Delete(ctx)} {
			if !errors.Is(err, driver.ErrForeign) {
				t.Errorf("got %v, want ErrForeign", err)
			}
		}
		must(t, other.Close())
		pod(t, east)
	})

	t.Run("imports resolve, also after CoreDNS refused a setting", func(t *testing.T) {
		access := connect(t, east)
		must(t, editCorefile(ctx, access, func(corefile string) (string, error) {
			return strings.Replace(corefile, "pods insecure", "futuresetting", 1), nil
		}))
		settings, err := access.CoreV1().ConfigMaps("kube-system").Get(ctx, "coredns", metav1.GetOptions{})
		must(t, err)
		if !strings.Contains(settings.Data["Corefile"], "multicluster") {
			t.Skip("the node image's CoreDNS is too old for clusterset.local")
		}
		must(t, access.Apply(ctx, "apiVersion: multicluster.x-k8s.io/v1alpha1\nkind: ServiceImport\nmetadata: {name: echo}\n"+
			"spec: {type: ClusterSetIP, ports: [{port: 8080}], ips: ["+strings.TrimSuffix(pod(t, west), ":8080")+"]}"))
		calls(t, east, "echo.default.svc.clusterset.local.:8080", "west")
	})

	t.Run("a cluster restarts while another is down, and their cut holds", func(t *testing.T) {
		if p.Cut(ctx, "east", "north") == nil {
			t.Error("a cluster that does not exist was cut off")
		}
		must(t, p.Cut(ctx, "east", "west"))
		calls(t, east, pod(t, west), "nobody")
		first, second := east, west
		if first.address < second.address { // Docker hands out the lowest free address, so the nodes swap theirs
			first, second = second, first
		}
		must(t, errors.Join(first.Kill(ctx), second.Kill(ctx)))
		must(t, first.Restart(ctx))
		must(t, second.Restart(ctx))
		calls(t, east, pod(t, west), "nobody")
		calls(t, west, pod(t, east), "nobody")
		must(t, p.Heal(ctx))
		calls(t, east, pod(t, west), "west")
		calls(t, west, pod(t, east), "east")
	})

	t.Run("pods outlive their API server", func(t *testing.T) {
		address := pod(t, west)
		must(t, west.StopAPIServer(ctx))
		calls(t, east, address, "west")
		if west.ready(ctx) == nil {
			t.Error("the API server still answers")
		}
	})

	t.Run("only logs remain, also of a killed cluster", func(t *testing.T) {
		must(t, p.Cut(ctx, "east", "west"))
		must(t, errors.Join(west.Kill(ctx), p.Heal(ctx), p.Close()))
		for pattern, want := range map[string]string{
			"east/journal.log":                    "kubelet",
			"east/pods/default_echo_*/echo/*.log": "serving as east",
			"west/pods/default_echo_*/echo/*.log": "serving as west",
		} {
			files, _ := filepath.Glob(filepath.Join(p.cfg.Dir, pattern))
			if len(files) == 0 {
				t.Fatalf("no file matches %s", pattern)
			}
			if text, err := os.ReadFile(files[0]); !strings.Contains(string(text), want) {
				t.Errorf("%s lacks %q (%v)", files[0], want, err)
			}
		}
		for _, c := range []*cluster{east, west} {
			if _, err := c.node.Find(ctx); !errors.Is(err, driver.ErrNotFound) {
				t.Errorf("%s: got %v, want ErrNotFound", c.name, err)
			}
			if route, err := exec.Command("ip", "route", "show", c.node.Pods().String()).Output(); err != nil || len(route) > 0 {
				t.Errorf("%s: got the route %q (%v), want none", c.name, route, err)
			}
		}
	})
}
