//go:build linux && e2e

package tutorials

import (
	"bytes"
	"crypto/rand"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/e2e-multicluster/released"
	"pentad.dev/pentad/internal/tooling/image"
)

const (
	kindPage = "kind.md"
	exports  = "export KUBECONFIG=$PWD/data/kubeconfig PATH=$PWD/.bin:$PATH\n"
	orderOf7 = `curl -sS -X POST "$(cat data/gateway)/orders?user=7"`
)

// kindTerminal returns a terminal, and a unique name. That is the prefix of the estate's clusters, and the name of the user's own.
func kindTerminal(t *testing.T) (*terminal, string) {
	if os.Getenv("PENTAD_E2E_PROVIDER") != "kind" {
		t.Skip("needs Docker and kind: run make e2e-kind")
	}
	term, name := newTerminal(t, t.TempDir()), "tutorial-"+strings.ToLower(rand.Text()[:6])
	term.patience *= 3
	term.kindFlags = []string{"--kind", "--kind-prefix", name, "--node-image", os.Getenv("PENTAD_KIND_NODE_IMAGE")}
	term.kindFlags = append(term.kindFlags, "--load-archive", os.Getenv("PENTAD_KIND_IMAGES"))
	t.Cleanup(func() {
		for _, cmd := range []*exec.Cmd{
			exec.Command(".bin/pentad", "dev", "delete"), exec.Command("kind", "delete", "cluster", "--name", name, "--kubeconfig", "unused"),
		} {
			cmd.Dir = term.dir
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%s: %v: %s", cmd, err, out)
			}
		}
	})
	return term, name
}

func createCluster() string {
	if name := os.Getenv("PENTAD_KIND_NODE_IMAGE"); name != "" {
		return "kind create cluster --image " + name
	}
	return "kind create cluster"
}

// otherBuild returns an archive whose image has the name of the estate's own, but other content.
func otherBuild(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "other.tar")
	program, err := os.ReadFile(os.Getenv("PENTAD_BINARY"))
	var archive bytes.Buffer
	err = errors.Join(err, image.Write(&archive, image.Config{Name: "pentad.dev/pentad:dev", Version: "other", Program: program}))
	if err := errors.Join(err, os.WriteFile(path, archive.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestKindTutorial(t *testing.T) {
	term, name := kindTerminal(t)
	steps := term.read(filepath.Join(docs, "tutorials", kindPage))
	// upTo runs the page up to a command, and returns the time.
	upTo := func(command string) time.Time {
		t.Helper()
		i := slices.IndexFunc(steps, func(s step) bool { return strings.HasPrefix(s.Command, command) })
		if i < 0 {
			t.Fatalf("the rest of the page lacks the command %q", command)
		}
		for _, s := range steps[:i] {
			term.run(s)
		}
		steps = steps[i:]
		return time.Now()
	}

	began := upTo("curl")
	gateway, err := os.ReadFile(filepath.Join(term.dir, "data", "gateway"))
	if err != nil {
		t.Fatal(err)
	}
	users := startShoppers(t, strings.TrimSpace(string(gateway)))
	rolledOut := upTo("pentad recovery start leave-hangzhou")
	left := upTo("pentad recovery failback leave-hangzhou")
	returned := upTo("pentad dev kill")
	restarted := upTo("pentad recovery failback leave-shanghai")
	ended := upTo("pentad dev delete")

	users.stop()
	users.checkNoneFailed("the rollout", began, rolledOut)
	users.checkNoneFailed("leaving hangzhou", rolledOut, left)
	users.checkNoneFailed("returning to hangzhou", left, returned.Add(-time.Second)) // the kill ends the last requests
	users.checkNoneFailed("returning to shanghai", restarted, ended)
	users.checkNoneLost()
	users.checkNoOverlap()

	// The guides need the same estate, which takes minutes to start.
	checkStoreInPods(term)
	users.checkNoneLost()
	term.follow(filepath.Join(docs, "guides", "run", kindPage), "mine", name, "kind create cluster", createCluster())

	term.stop(os.Interrupt)
	for _, s := range steps {
		term.run(s)
	}
}

func TestKindEstateResumesAfterEachInterruption(t *testing.T) {
	term, name := kindTerminal(t)
	term.exports = exports
	for _, at := range []struct{ line, condition string }{
		{"starting a kind cluster ...", "kind get clusters | grep " + name},
		{"loading the image ...", "true"},
		{"joining the clusters", "kubectl --kubeconfig data/kind/hz-a-k8s -n pentad-system get deployment pentad-agent"},
		{"deploying the sample", "kubectl get application assets"},
		{"deploying the units", "kubectl get store orders-rz01"},
	} {
		term.do("make kind", at.line)
		term.do(at.condition)
		term.stop(os.Kill)
	}
	term.do("make kind", "The estate is running.")
	term.do("sed s/blue/green/ data/assets.yaml | kubectl apply --server-side -f - && pentad app wait assets")
	term.do("pentad dev cut shanghai", "pentad: ... kill it instead")
	term.do("pentad dev delete --data data", "pentad: ... is in use ...")
	term.do("pentad dev --data other --kind --kind-prefix "+name, "pentad: ... has another owner... --kind-prefix")
	term.do("pentad dev delete --data other | wc -l", "1")
	term.stop(os.Interrupt)
	term.do("docker ps --quiet --filter name="+name+" | wc -l", "0")
	term.do("pentad dev --kind --kind-prefix x"+name, "pentad: --kind-prefix: ...")

	// One cluster is created again, and the others get another build.
	term.kindFlags = append(term.kindFlags, "--image-archive", otherBuild(t))
	term.do("kind delete cluster --kubeconfig unused --name " + name + "-shenzhen")
	term.do("make kind", "The estate is running.")
	term.do("kubectl apply -f docs/examples/shop-to-shenzhen.yaml")
	term.do("kubectl --context hz-a-k8s -n shop logs deploy/caller --tail 1", "... hangzhou -> shenzhen (green) 100%")
	term.do("kubectl --context sz-a-k8s -n shop logs deploy/caller --tail 1", "... shenzhen -> shenzhen (green) 100%")
	term.do(orderOf7, "order ... taken in rz01.hz-a (blue)")

	// Without any volume, the units start again, although their store has moved.
	term.do("pentad recovery start leave-hangzhou --mode Planned")
	term.stop(os.Interrupt)
	term.do("pentad dev delete")
	term.do("make kind", "The estate is running.")
	term.do(orderOf7, "order 1 ... taken in rz01.hz-a (blue)")

	term.stop(os.Interrupt)
	term.do("rm -r data && pentad dev --kind --kind-prefix "+name, "pentad: ... is left from a removed estate ...")
	term.do("rm -r data && pentad dev delete | grep -c deleted", "3")
}

func TestKindClusterJoinsAnEstateOfTheReleasedBuild(t *testing.T) {
	term, name := kindTerminal(t)
	term.exports = exports
	running := step{Command: "pentad dev", Want: []string{"Ctrl-C stops everything..."}}
	term.program = released.Binary(t)
	term.startDev(running)
	term.stop(os.Interrupt)

	term.do(createCluster() + " --kubeconfig own --name " + name)
	term.program = builtProgram
	_, advice, _ := strings.Cut(term.startDev(running, "--listen", "kind"), "with your usual kubeconfig:")
	advice, _, _ = strings.Cut(advice, "Try, in another terminal:")
	term.do("KUBECONFIG=own" + strings.ReplaceAll(advice, "NAME", name))
	term.do("pentad status", name+" live ...")
	term.do("kubectl --kubeconfig own -n pentad-system rollout status statefulset/pentad-relay")
}
