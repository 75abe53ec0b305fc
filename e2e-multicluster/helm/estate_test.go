//go:build linux && e2e

package helm

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/providers"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/internal/tooling/image"
	"pentad.dev/pentad/process/suite"
)

const (
	patience                   = 4 * time.Minute
	namespace, serverPod       = "pentad-server", "pentad-server-0"
	pentadImage, workloadImage = "pentad.test/pentad", "pentad.test/workload:1"
	kubeconfig                 = "certs/operator/alice/kubeconfig"
)

// site is a cluster. Its server, member, center, region and service all have its name.
type site struct {
	providers.Cluster
	// address is where the server's load balancer listens.
	address string
}

// estate is three clusters, and the directory in which their operator works.
type estate struct {
	*testing.T
	dir   string
	sites []*site
	api   *client.Client
	// cluster is the id that the servers must keep.
	cluster string
}

// newEstate starts the clusters, and loads Pentad's image with the tags v1 and v2.
func newEstate(t *testing.T) *estate {
	binary := os.Getenv("PENTAD_BINARY")
	if !onKind() || binary == "" {
		t.Skip("needs kind and PENTAD_BINARY: run make e2e-kind")
	}
	suite.Need(t, suite.Command("kubectl", "kubectl"))
	e := &estate{T: t, dir: t.TempDir()}
	for name, path := range map[string]string{"pentad": binary, "helm": helm(t), "ops": "../../ops"} {
		absolute, err := filepath.Abs(path)
		e.must(err)
		e.must(os.Symlink(absolute, filepath.Join(e.dir, name)))
	}
	archives := e.writeImages(binary)
	for _, c := range providers.Start(t, providers.New(t), kube.Spec{Name: "east"}, kube.Spec{Name: "north"}, kube.Spec{Name: "south"}) {
		nodes, err := c.CoreV1().Nodes().List(t.Context(), metav1.ListOptions{})
		e.must(err)
		// The provider routes a /16 to each cluster, and its pods use the first /24.
		e.sites = append(e.sites, &site{c, strings.TrimSuffix(nodes.Items[0].Spec.PodCIDR, "0.0/24") + "255.1"})
		for _, archive := range archives {
			e.must(c.Load(t.Context(), archive))
		}
	}
	return e
}

func (e *estate) writeImages(binary string) []string {
	self, err := os.Executable()
	e.must(err)
	archives := []string{filepath.Join(e.dir, "workload.tar")}
	e.must(kube.WriteImage(archives[0], workloadImage, self))
	program, err := os.ReadFile(binary)
	e.must(err)
	for _, tag := range []string{"v1", "v2"} {
		file, err := os.Create(filepath.Join(e.dir, tag+".tar"))
		e.must(err)
		e.must(image.Write(file, image.Config{Name: pentadImage + ":" + tag, Version: tag, Program: program}))
		e.must(file.Close())
		archives = append(archives, file.Name())
	}
	return archives
}

func (e *estate) must(err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}

// until repeats a check until it passes.
func (e *estate) until(what string, check func(context.Context) error) {
	e.Helper()
	ctx, cancel := context.WithTimeout(e.Context(), patience)
	defer cancel()

	await.Poll{Within: patience - 10*time.Second, Every: time.Second}.MustSucceed(e, what, func() error { return check(ctx) })
}

// sh runs a script with the variables that the guide uses, and returns its output.
func (e *estate) sh(s *site, script string) string {
	e.Helper()
	ctx, cancel := context.WithTimeout(e.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir, cmd.WaitDelay = e.dir, time.Second
	cmd.Env = append(os.Environ(), "HOME="+e.dir, "PATH="+e.dir+":"+os.Getenv("PATH"), "KUBECONFIG="+s.Kubeconfig(), "SERVER="+s.Name(), "PENTAD="+kubeconfig)
	out, err := cmd.CombinedOutput()
	if err != nil {
		e.Fatalf("in %s: %s: %v\n%s", s.Name(), script, err, out)
	}
	return string(out)
}

// follow runs the guide's block of commands that contains a text, for one cluster after the other.
func (e *estate) follow(text string, sites ...*site) {
	e.Helper()
	for _, s := range sites {
		e.sh(s, guideBlock(e, text))
	}
}

// serverLogs waits until a server's log contains a text.
func (e *estate) serverLogs(s *site, want string) {
	e.Helper()
	e.until(fmt.Sprintf("%q in the log of %s", want, s.Name()), func(ctx context.Context) error {
		log, err := s.CoreV1().Pods(namespace).GetLogs(serverPod, &corev1.PodLogOptions{}).DoRaw(ctx)
		if err == nil && !strings.Contains(string(log), want) {
			err = fmt.Errorf("it has:\n%s", log)
		}
		return err
	})
}

// serverIs waits until a server's pod is ready, or until it isn't.
func (e *estate) serverIs(s *site, ready bool) (pod *corev1.Pod) {
	e.Helper()
	e.until(fmt.Sprintf("ready=%t of server %s", ready, s.Name()), func(ctx context.Context) (err error) {
		if pod, err = s.CoreV1().Pods(namespace).Get(ctx, serverPod, metav1.GetOptions{}); err == nil && kube.Ready(pod) != ready {
			err = fmt.Errorf("its status is %s", &pod.Status)
		}
		return err
	})
	return pod
}

// allVote waits until three voters of the same estate are in contact, and returns the leader's cluster.
func (e *estate) allVote() (leader *site) {
	e.Helper()
	e.until("three voters", func(ctx context.Context) error {
		got, err := e.api.Members(ctx)
		if err != nil {
			return err
		}
		if e.cluster != "" && got.Cluster != e.cluster {
			e.Fatalf("the servers' cluster is %s, want %s", got.Cluster, e.cluster)
		}
		e.cluster = got.Cluster
		for _, s := range e.sites {
			i := slices.IndexFunc(got.Members, func(m client.Member) bool {
				return m.Name == s.Name() && m.Role == "voter" && m.Heard >= 0 && m.Heard < 2*time.Second && m.Behind < 10
			})
			if i < 0 {
				return fmt.Errorf("the servers are %+v", got.Members)
			}
			if got.Members[i].Leader {
				leader = s
			}
		}
		return nil
	})
	return leader
}

func (e *estate) except(one *site) []*site {
	return slices.DeleteFunc(slices.Clone(e.sites), func(s *site) bool { return s == one })
}
