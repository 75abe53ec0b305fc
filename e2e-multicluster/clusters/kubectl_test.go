//go:build linux && e2e

package clusters

import (
	"bufio"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/suite"
)

func TestKubectlAndOrdersUseTheAgentsOwnConnection(t *testing.T) {
	suite.Need(t, suite.Command("kubectl", "kubectl"))
	w := open(t, kube.Spec{Name: "hz-a-k8s"})
	f, c := w.federate(process.Place{Region: "hangzhou", Center: "hz-a"}), w.clusters[0]
	f.must(f.join(f.within(), c, "hz-a"))
	_, err := f.printed(f.within(), "contexts")
	f.must(err)
	kubectl := func(args, want string) {
		t.Helper()
		f.matches(want, func(context.Context) (string, error) {
			out, _ := f.kubectl(f.kubeconfig, "", strings.Fields("--context hz-a-k8s "+args)...)
			return out, nil
		})
	}
	pentad := func(args, want string) {
		t.Helper()
		f.matches(want, func(ctx context.Context) (string, error) {
			out, said, status, err := f.Command(ctx, append(strings.Fields(args), "--kubeconfig", f.kubeconfig)...)
			return fmt.Sprint(out, said, "status ", status), err
		})
	}

	t.Log("kubectl reads, but no Secrets, and writes nothing")
	kubectl("get pods", `orders-\S+ +1/1 +Running`)
	kubectl("describe deployment orders", `2 available`)
	kubectl("auth whoami", `(?s)pentad:admin.*pentad.dev/user +\[\w`)
	kubectl("get secret pentad-agent -n pentad-system", `"pentad:admin" cannot get`)
	kubectl("delete service orders", `"pentad:admin" cannot delete`)
	kubectl("exec deploy/orders -- true", `doesn't carry exec`)
	kubectl("port-forward deploy/orders :8080", `doesn't carry exec`)
	f.follow("logs -f pentad-relay-0 -n pentad-system")("relay")
	watch := f.follow("get services --watch")
	watch("orders")
	f.must(c.Apply(f.within(), "---\n{apiVersion: v1, kind: Service, metadata: {name: later}, spec: {ports: [{port: 80}]}}"))
	watch("later")

	t.Log("the cluster's administrator grants more")
	const team = "get pods --as bob --as-group pentad:owners:orders"
	kubectl(team, `"pentad:team" cannot list`)
	f.asMember("create rolebinding pentad-team --clusterrole pentad-view --user pentad:team")
	kubectl(team, "Running")

	t.Log("the cluster opts out")
	without, err := f.printed(f.within(), "upgrade", c.Name(), "--proxy=false", "--image", pentadImage)
	f.must(err)
	_, err = f.kubectl(c.Kubeconfig(), without, "apply", "-f", "-")
	f.must(err)
	kubectl("get --raw /apis/pentad.dev/v1alpha1/clusters/hz-a-k8s/proxy/api/v1/pods", "cannot impersonate")

	t.Log("an agent refuses orders until it may deploy")
	deployment, _, _ := strings.Cut(shop(c.Name(), "orders"), "---")
	_, err = f.kubectl(f.kubeconfig, "apiVersion: pentad.dev/v1alpha1\nkind: Application\nmetadata: {name: orders}\nspec:\n placement: {}\n adopt: Always\n resources:\n -"+
		strings.NewReplacer("\n", "\n  ", "{name: orders}", "{name: orders, namespace: default}").Replace(deployment), "create", "-f", "-")
	f.must(err)
	pentad("app show orders", "upgrade hz-a-k8s --deploy")
	f.asMember("create rolebinding pentad-deployer --clusterrole cluster-admin --serviceaccount default:pentad-deployer")
	text, err := f.printed(f.within(), "upgrade", c.Name(), "--deploy", "--proxy", "--image", pentadImage)
	f.must(err)
	f.must(c.Apply(f.within(), text))
	pentad("app show orders", "RolledOut")
	pentad("app pods orders", `AGE\n(hz-a-k8s +default +orders-\S+ +1/1 +Running .*\n){2}status 0`)
	f.serves(c, "/api/v1/namespaces/pentad-system/configmaps", "pentad-releases-")

	t.Log("a silent cluster is named")
	f.asMember("scale deployment pentad-agent -n pentad-system --replicas 0")
	f.matches("No resources", func(context.Context) (string, error) {
		return f.asMember("get pods -n pentad-system -l app.kubernetes.io/name=pentad-agent"), nil
	})
	kubectl("get pods", "cluster hz-a-k8s can't be reached")
	pentad("app pods orders", `(?s)cluster hz-a-k8s are unknown.*status 1`)

	t.Log("a new pod of the agent corrects drift without any server")
	f.Servers()[0].Kill()
	f.asMember("scale deployment orders --replicas 1")
	f.asMember("scale deployment pentad-agent -n pentad-system --replicas 1")
	f.serves(c, "/apis/apps/v1/namespaces/default/deployments/orders/scale", `"spec": ?\{\s*"replicas": ?2`)
}

// asMember runs kubectl as the administrator of the first cluster.
func (w *world) asMember(args string) string {
	w.Helper()
	out, err := w.kubectl(w.clusters[0].Kubeconfig(), "", strings.Fields(args)...)
	w.must(err)
	return out
}

// follow starts kubectl in the context of the first cluster. It returns a function that waits for a line of the output.
func (f *federation) follow(args string) func(want string) {
	cmd := exec.CommandContext(f.within(), "kubectl", append(strings.Fields(args), "--kubeconfig", f.kubeconfig, "--cache-dir=", "--context", f.clusters[0].Name())...)
	out, err := cmd.StdoutPipe()
	f.must(err)
	f.must(cmd.Start())
	f.Cleanup(func() { _ = cmd.Wait() })
	lines := bufio.NewScanner(out)
	return func(want string) {
		f.Helper()
		for lines.Scan() {
			if strings.Contains(lines.Text(), want) {
				return
			}
		}
		f.Fatalf("kubectl %s ended without printing %q: %v", args, want, lines.Err())
	}
}
