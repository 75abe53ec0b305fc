//go:build linux && e2e

package clusters

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/kube/processes"
)

// rolloutPoint numbers the points of a rollout by releasing.plan, from 0 to 5.
func rolloutPoint(s *v1alpha1.ApplicationStatus) int {
	switch at := s.Rollout; {
	case at == nil || at.Step > 0 && at.Activity != "Pulling":
		return 5
	case at.Step > 0 || at.Activity == "Draining":
		return 4
	case at.Stage > 0:
		return 3
	case at.Activity == "Soaking":
		return 2
	case at.Activity == "Updating":
		return 1
	}
	return 0
}

// kills kills the leader, the agents or an API server at each point of one rollout. PENTAD_SEED changes which, and when exactly.
func (r *releasing) kills() {
	if _, ok := r.Provider.(*processes.Provider); !ok {
		r.Log("nothing was killed: only clusters of processes have their agents on this machine")
		return
	}
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("PENTAD_SEED"), "1"), 10, 64)
	r.must(err)
	random := rand.New(rand.NewPCG(seed, 0))
	r.plan(noChecks...)
	r.version = "kills"
	r.release("orders", ordersObjects(r.version))
	for point, victim := range random.Perm(6) {
		s := r.until("orders", fmt.Sprint("at point ", point), func(s *v1alpha1.ApplicationStatus) bool { return rolloutPoint(s) >= point })
		time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
		cluster := r.first
		if rolloutPoint(s) == 5 {
			cluster = r.last
		}
		r.Logf("%s: kill %s at %q", time.Now().Format(time.TimeOnly), []string{"the leader", "the agents", "the API server"}[victim%3], s.Message)
		switch victim % 3 {
		case 0:
			leader, err := r.Leader(r.within())
			r.must(err)
			leader.Kill()
			r.must(leader.Start())
		case 1:
			r.killAgents(cluster)
		case 2:
			r.must(r.cluster(cluster).StopAPIServer(r.within()))
			r.must(r.cluster(cluster).StartAPIServer(r.within()))
		}
	}
	r.must(r.Settled(r.within()))
	r.has(r.pentad("app wait orders --timeout 3m"), "RolledOut")
	first, others := updatedOnce.and(oneCanary), updatedOnce.and(nil)
	for _, event := range []string{"Pod created", "Pod deleted"} { // Kubernetes may create a pod twice if its API server dies
		first[event], first["canary "+event], others[event] = -1, -1, -1
	}
	r.changed(first, others)
	r.must(r.cluster(r.last).WaitDeployment(r.within(), "default", "orders"))
}

// killAgents sends SIGKILL to both replicas of a cluster's agent. The node starts them again.
func (r *releasing) killAgents(cluster string) {
	pods, err := r.cluster(cluster).CoreV1().Pods(manifest.Namespace).List(r.within(), metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + manifest.Agent})
	r.must(err)
	killed := 0
	for _, p := range pods.Items {
		pid, _ := strconv.Atoi(strings.TrimPrefix(p.Status.ContainerStatuses[0].ContainerID, "process://"))
		// The status may name a process that has ended.
		if environment, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid)); strings.Contains(string(environment), "HOSTNAME="+p.Name) {
			r.must(syscall.Kill(pid, syscall.SIGKILL))
			killed++
		}
	}
	if killed == 0 {
		r.Fatalf("no agent runs in %s", cluster)
	}
}

// cutOff cuts the last cluster off from the servers for a whole rollout.
func (r *releasing) cutOff() {
	network, ok := r.Provider.(*processes.Provider)
	if !ok {
		r.Log("the network was not cut: only clusters of processes can be cut off from the servers")
		return
	}
	for _, s := range r.Servers() {
		r.must(network.CutFrom(r.last, netip.PrefixFrom(s.Host.Address, 32)))
	}
	r.plan("names: ["+r.first+"]", "")
	r.release("orders", ordersObjects("cut"))
	r.prints("app show orders", r.last+` .*Unknown`)
	r.member(r.last, "", "delete configmap orders")
	r.member(r.last, "", `patch deployment orders -p {"spec":{"revisionHistoryLimit":30}}`)
	r.serves(r.cluster(r.last), "/api/v1/namespaces/default/configmaps/orders", `"CLUSTER": ?"`+r.version)
	r.serves(r.cluster(r.last), "/apis/apps/v1/namespaces/default/deployments/orders", `"revisionHistoryLimit": ?20`)
	r.prints("app show orders", `at 50 %`)
	r.until("orders", "rolled out", func(s *v1alpha1.ApplicationStatus) bool { return s.Phase == v1alpha1.ApplicationRolledOut })
	r.has(r.pentad("app show orders"), r.last+": the cluster is silent")
	r.has(r.hub("", `get app orders -o jsonpath={.status.conditions[?(@.type=="Ready")].status}`), "Unknown")
	for _, c := range r.clusters[:len(r.clusters)-1] {
		r.changedIn(c.Name(), updatedOnce.and(oneCanary))
	}
	r.answers(r.version, r.in(r.last))
	r.changedIn(r.last, changes{"ConfigMap deleted": 1, "ConfigMap created": 1, "Deployment changed": 2})

	r.must(r.Heal(r.within()))
	r.wait("orders")
	r.changedIn(r.last, updatedOnce)
	r.version = "cut"
}

func (r *releasing) mistypedLabel() {
	r.plan("tier: shop", "tier: shpo")
	r.until("orders", "waiting for confirmation", func(s *v1alpha1.ApplicationStatus) bool { return len(s.Unconfirmed) == len(r.clusters) })
	r.answers(r.version, r.all)
	r.has(r.pentad("app list"), "pentad app confirm orders")
	r.plan()
	r.wait("orders")

	// A template that fails prints nothing.
	said, _ := exec.CommandContext(r.within(), r.Path("pentad"), "pack", "orders").CombinedOutput()
	r.has(string(said), "it is empty")
	out, _ := r.kubectl(r.kubeconfig, "apiVersion: pentad.dev/v1alpha1\nkind: Application\nmetadata: {name: orders}\nspec: {resources: []}",
		"apply", "--server-side", "--field-manager=pack", "-f", "-")
	r.has(out, "invalid.*spec.resources")
}

// restores needs a good release after the first. It replaces the servers twice: by one with the orders of the first release, and by one that has no orders at all.
func (r *releasing) restores() {
	r.restore("old.backup")
	r.prints("app show orders", "restored from a backup")
	r.has(r.pentad("app show orders"), "pentad app confirm orders")
	r.changed(nil, nil)
	r.release("orders", ordersObjects(r.version))
	r.until("orders", "read by the leader", func(*v1alpha1.ApplicationStatus) bool { return true })
	r.pentad("app confirm orders")
	r.wait("orders")

	r.restore("empty.backup")
	r.has(r.pentad("app list"), "There are no Applications")
	r.changed(nil, nil)
	r.declareAgain()
}

// declareAgain creates the Application anew, with what the clusters run.
func (r *releasing) declareAgain() {
	r.plan(noChecks...)
	r.release("orders", ordersObjects(r.version))
	r.wait("orders")
}

// restore starts the first server alone from a backup, and waits until all agents have connected to it.
func (r *releasing) restore(backup string) {
	for _, s := range r.Servers() {
		s.Kill()
	}
	s := r.Servers()[0]
	r.must(os.RemoveAll(s.DataDir()))
	r.pipe("", r.Path("pentad"), "restore", "--config", s.ConfigFile(), r.Path(backup))
	r.must(s.Start())
	r.catalog(r.api, 2*len(r.clusters), nil)
	time.Sleep(wrongRemoval)
}

// wrongRemoval is how long the test watches for a removal that must not happen.
const wrongRemoval = 5 * time.Second

func (r *releasing) undoDeletion() {
	r.has(r.pentad("app delete orders"), "apply it again")
	time.Sleep(wrongRemoval)
	r.has(r.pentad("app list"), "orders was deleted")
	r.declareAgain()
	r.matches("No resources", func(context.Context) (string, error) { return r.hub("", "get removals"), nil })
}

func (r *releasing) deleteNow() {
	r.has(r.pentad("app delete orders --now"), "being removed")
	r.prints("app list", `^There are no Applications.*\n*$`)
	removed := changes{"ConfigMap deleted": 1, "Service deleted": 1, "Deployment deleted": 1, "ReplicaSet deleted": -1, "Pod deleted": 2}
	r.changed(removed, removed)
	r.has(r.hub("", "get releases,removals"), "No resources")
}
