//go:build linux && e2e

package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/e2e-multicluster/netns"
	"pentad.dev/pentad/internal/foundation/await"
)

const patience = time.Minute

// lab is a node whose API server is client-go's fake.
type lab struct {
	*testing.T
	client *fake.Clientset
	images *Images
	dir    string
	config Config
	// kill ends the node and its pods.
	kill func()
}

func start(t *testing.T) *lab {
	l := &lab{T: t, client: fake.NewClientset(), dir: t.TempDir()}
	l.images = NewImages(filepath.Join(l.dir, "images"))
	ns, err := netns.New("node")
	if err != nil {
		t.Fatal(err)
	}
	address := netip.MustParseAddr("10.9.0.1")
	if err := ns.IP("addr add 10.9.0.1/32 dev lo"); err != nil {
		t.Fatal(err)
	}
	l.config = Config{
		Name: "node", Client: l.client, Net: ns, Address: address, Pods: netip.MustParsePrefix("10.9.0.0/16"), Gateway: address, DNS: address,
		APIServer: address, Dir: l.dir, Images: l.images, Log: slog.New(slog.NewTextHandler(t.Output(), nil)),
	}
	t.Cleanup(func() {
		l.kill()
		ns.Close()
	})
	l.run()
	return l
}

// run runs the node until kill is called.
func (l *lab) run() {
	l.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, l.config) }()
	l.kill = func() {
		cancel()
		if err := <-ended; err != nil {
			l.Error(err)
		}
	}
	l.until("the node", func() error {
		_, err := l.client.CoreV1().Nodes().Get(l.Context(), "node", metav1.GetOptions{})
		return err
	})
}

func (l *lab) until(what string, f func() error) {
	l.Helper()
	await.Poll{Within: patience, Every: 10 * time.Millisecond}.MustSucceed(l, what, f)
}

// create creates a pod that is bound to the node. Its specification is YAML.
func (l *lab) create(name, spec string) {
	l.Helper()
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "shop", UID: types.UID(name)}}
	if err := yaml.UnmarshalStrict([]byte(spec), &p.Spec); err != nil {
		l.Fatal(err)
	}
	p.Spec.NodeName, p.Status.Phase = "node", corev1.PodPending
	if _, err := l.client.CoreV1().Pods("shop").Create(l.Context(), p, metav1.CreateOptions{}); err != nil {
		l.Fatal(err)
	}
}

func (l *lab) get(name string) *corev1.Pod {
	l.Helper()
	p, err := l.client.CoreV1().Pods("shop").Get(l.Context(), name, metav1.GetOptions{})
	if err != nil {
		l.Fatal(err)
	}
	return p
}

// wait waits until a condition of the pod's status holds.
func (l *lab) wait(name string, is func(corev1.PodStatus) bool) corev1.PodStatus {
	l.Helper()
	var status corev1.PodStatus
	l.until("pod "+name, func() error {
		if status = l.get(name).Status; is(status) {
			return nil
		}
		return fmt.Errorf("its status is %+v", status)
	})
	return status
}

func ready(s corev1.PodStatus) bool {
	return len(s.ContainerStatuses) > 0 && s.ContainerStatuses[0].Ready
}

func (l *lab) log(name string) string {
	text, err := os.ReadFile(filepath.Join(l.dir, "logs", "shop_"+name+"_main.log"))
	if err != nil {
		l.Error(err)
	}
	return string(text)
}

func TestAPodHasItsVolumesUserAndNames(t *testing.T) {
	l := start(t)
	if _, err := l.client.CoreV1().ConfigMaps("shop").Create(t.Context(), &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Name: "settings", Namespace: "shop"}, Data: map[string]string{"color": "green"},
	}, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := l.client.CoreV1().Secrets("shop").Create(t.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: "token", Namespace: "shop"}, Data: map[string][]byte{"text": []byte("secret")},
	}, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	l.create("all", `
securityContext: {runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, runAsNonRoot: true}
restartPolicy: Never
containers:
- name: main
  command: [sh, -c]
  args:
  - |
    cat /etc/shop/color /etc/shop/inside/text; echo; id -u; hostname=$(cat /etc/hostname); echo $hostname $(NAME) $COLOR
    echo kept >/var/run/data/file && cat /var/run/data/file
    touch /forbidden 2>/dev/null || echo read-only
    touch /etc/shop/color 2>/dev/null || echo fixed
    grep nameserver /etc/resolv.conf
  env:
  - {name: NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: COLOR, valueFrom: {configMapKeyRef: {name: settings, key: color}}}
  securityContext: {readOnlyRootFilesystem: true}
  volumeMounts:
  - {name: token, mountPath: /etc/shop/inside}
  - {name: settings, mountPath: /etc/shop}
  - {name: data, mountPath: /var/run/data}
volumes:
- {name: settings, configMap: {name: settings}}
- {name: token, secret: {secretName: token, defaultMode: 0400}}
- {name: data, emptyDir: {}}
`)
	status := l.wait("all", func(s corev1.PodStatus) bool { return s.Phase == corev1.PodSucceeded || s.Phase == corev1.PodFailed })
	want := "greensecret\n65532\nall all green\nkept\nread-only\nfixed\nnameserver 10.9.0.1\n"
	if got := l.log("all"); got != want || status.Phase != corev1.PodSucceeded {
		t.Errorf("the pod %s and printed\n%s\nwant\n%s", status.Phase, got, want)
	}
	if _, err := os.Stat("/forbidden"); err == nil {
		t.Error("the container wrote into this machine's file system")
	}
}

// A pod is ready once its probe succeeds, runs commands beside its process, and ends with all of its processes when it is deleted.
func TestAPodServesUntilItIsDeleted(t *testing.T) {
	l := start(t)
	l.create("web", `
containers:
- name: main
  command: [sh, -c, "sleep 0.3; echo up >/tmp/up; sleep 1000; true"]
  readinessProbe: {exec: {command: [test, -e, /tmp/up]}}
`)
	status := l.wait("web", ready)
	if status.Phase != corev1.PodRunning || !strings.HasPrefix(status.PodIP, "10.9.") {
		t.Errorf("its status is %+v", status)
	}
	main, err := strconv.Atoi(strings.TrimPrefix(status.ContainerStatuses[0].ContainerID, "process://"))
	if err != nil {
		t.Fatal(err)
	}
	if err := l.client.CoreV1().Pods("shop").Delete(t.Context(), "web", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	l.until("the end of the container's process group", func() error {
		if err := syscall.Kill(-main, 0); !errors.Is(err, syscall.ESRCH) {
			return errors.New("some of its processes are still there")
		}
		return nil
	})
}

// After the node was killed, it runs the same pods again, at addresses that no other pod had.
func TestPodsStartAgainWithTheirNode(t *testing.T) {
	l := start(t)
	l.create("web", "containers: [{name: main, command: [sh, -c, 'echo hello; sleep 1000; true']}]")
	printed := func(want string) {
		t.Helper()
		l.until("its log", func() error {
			if got := l.log("web"); got != want {
				return fmt.Errorf("it is %q, want %q", got, want)
			}
			return nil
		})
	}
	before := l.wait("web", ready)
	printed("hello\n")
	l.kill()
	l.run()
	l.wait("web", func(s corev1.PodStatus) bool { return ready(s) && s.PodIP != before.PodIP })
	printed("hello\nhello\n")
}

// A process that ends is started again, and the status says how it ended.
func TestAContainerIsRestarted(t *testing.T) {
	l := start(t)
	l.create("weak", "containers: [{name: main, command: [sh, -c, 'echo once more; exit 3']}]")
	status := l.wait("weak", func(s corev1.PodStatus) bool {
		return len(s.ContainerStatuses) > 0 && s.ContainerStatuses[0].RestartCount > 0
	})
	if last := status.ContainerStatuses[0].LastTerminationState.Terminated; last == nil || last.ExitCode != 3 {
		t.Errorf("its last end is %+v, want status 3", last)
	}
}

// What keeps a pod from starting is where `kubectl describe pod` shows it.
func TestTheStatusSaysWhyAPodDoesNotStart(t *testing.T) {
	l := start(t)
	for name, c := range map[string]struct{ spec, reason, message string }{
		"image":  {"containers: [{name: main, image: shop/orders:1, args: [serve]}]", "ErrImagePull", "shop/orders:1 was not loaded"},
		"secret": {"containers: [{name: main, command: ['true'], env: [{name: A, valueFrom: {secretKeyRef: {name: gone, key: a}}}]}]", "CreateContainerConfigError", `"gone" not found`},
		"root":   {"containers: [{name: main, command: ['true'], securityContext: {runAsNonRoot: true}}]", "CreateContainerConfigError", "runAsNonRoot"},
	} {
		l.create(name, c.spec)
		l.wait(name, func(s corev1.PodStatus) bool {
			if len(s.ContainerStatuses) == 0 || s.ContainerStatuses[0].State.Waiting == nil {
				return false
			}
			w := s.ContainerStatuses[0].State.Waiting
			return w.Reason == c.reason && strings.Contains(w.Message, c.message)
		})
	}
}
