package doctor

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/version"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/internal/control/checkup"
)

const asAdmin = "try again as an administrator of the cluster"

func judgeCluster(c *cluster, e estate, now time.Time) *report {
	r := &report{NotChecked: []string{"whether Nodes can pull the image, and pods are admitted and reach the servers: that would need a pod"}}
	t := r.on("versions", "Kubernetes")
	switch v, err := version.ParseGeneric(c.version.value.GitVersion); {
	case c.version.err != nil:
		r.on("server", "Kubernetes").add(failed, c.version.err.Error(), "check --member-kubeconfig, and your route to the API server")
		return r
	case c.nodes.code == http.StatusNotFound:
		r.on("server", "Kubernetes").add(failed, "this API has no Nodes", "give the cluster in --member-kubeconfig, and the estate in --kubeconfig")
		return r
	case err != nil:
		t.add(unknown, err.Error(), "check that it is 1.30 or later")
	case v.LessThan(version.MajorMinor(1, 30)):
		t.add(failed, v.String()+" refuses Pentad's admission policies", "upgrade to 1.30 or later")
	default:
		t.ok("%s", v)
	}
	if len(c.version.chain) > 0 {
		r.certificates("Kubernetes", []checkup.Certificate{checkup.Chain("the API server", c.version.chain...)}, now)
	}
	switch t := r.on("rights", "your user"); {
	case c.rightsErr != nil:
		t.add(unknown, c.rightsErr.Error(), asAdmin)
	case len(c.denied) > 0:
		t.add(failed, "may not "+plain.Few(c.denied, shown), "install Pentad as a user with the ClusterRole cluster-admin")
	default:
		t.ok("may apply every kind of object that Pentad installs")
	}
	switch t := r.on("cluster", "Kubernetes"); {
	case c.agent.code == http.StatusNotFound:
		t.ok("Pentad is not installed yet")
	case c.agent.err != nil:
		t.add(unknown, c.agent.err.Error(), asAdmin)
	default:
		t.add(warning, fmt.Sprintf("Pentad is installed already, for the Cluster %q", c.Name), "upgrade it, or let it leave before it joins under another name")
		r.pods(manifest.Agent, c.pods)
		r.pods(manifest.Relay, c.pods)
	}
	r.crd("ServiceExport", c.exports, c.Name != "")
	r.crd("ServiceImport", c.imports, c.Name != "")
	r.nodes(c.nodes)
	r.storage(c)
	r.fitsEstate(c, e)
	return r
}

func (r *report) crd(kind string, crd fetched[definition], installed bool) {
	switch t := r.on("crds", kind); {
	case crd.code == http.StatusNotFound && installed:
		t.add(failed, "it is missing", "apply the manifest or the values that pentad cluster upgrade NAME --crds prints")
	case crd.code == http.StatusNotFound:
		t.ok("it doesn't exist yet, so Pentad can install it")
	case crd.err != nil:
		t.add(unknown, crd.err.Error(), asAdmin)
	case !slices.Contains(crd.value.Spec.Versions, definedVersion{"v1beta1", true}):
		t.add(failed, "it doesn't serve v1beta1, which the agent uses", "upgrade the MCS implementation that owns it; if there is none, let the manifest of pentad cluster join replace it")
	case !installed:
		t.add(warning, "it exists already, and serves v1beta1", "if another MCS implementation owns it, add --crds=false to pentad cluster join")
	default:
		t.ok("it serves v1beta1")
	}
}

func (r *report) nodes(nodes fetched[corev1.NodeList]) {
	usable, untainted := 0, 0
	for _, n := range nodes.value.Items {
		ready := slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
			return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
		})
		if !ready || n.Spec.Unschedulable || n.Labels[corev1.LabelOSStable] != "linux" {
			continue
		}
		usable++
		if !slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Effect != corev1.TaintEffectPreferNoSchedule }) {
			untainted++
		}
	}
	message := fmt.Sprintf("%d of %d are ready and schedulable, with Linux", usable, len(nodes.value.Items))
	switch t := r.on("nodes", "Kubernetes"); {
	case nodes.err != nil:
		t.add(unknown, nodes.err.Error(), asAdmin)
	case usable == 0:
		t.add(failed, message, "add, repair or uncordon a Node")
	case untainted == 0:
		t.add(warning, message+", but all have taints", "install the chart with tolerations")
	default:
		t.ok("%s", message)
	}
}

func (r *report) storage(c *cluster) {
	t := r.on("storage", "Kubernetes")
	if c.classes.err != nil {
		t.add(unknown, c.classes.err.Error(), asAdmin)
		return
	}
	for _, class := range c.classes.value.Items {
		if class.Annotations["storageclass.kubernetes.io/is-default-class"] == "true" || class.Annotations["storageclass.beta.kubernetes.io/is-default-class"] == "true" {
			if class.Provisioner == "kubernetes.io/no-provisioner" && c.Name == "" {
				t.add(warning, "the default StorageClass "+class.Name+" creates no volumes", "check with kubectl get pv that two volumes of 1 GiB are available")
			} else {
				t.ok("%s is a default StorageClass", class.Name)
			}
			return
		}
	}
	t.add(warning, "there is no default StorageClass, so the relays would wait for their volumes", "mark a class as the default, or name one in the chart's values")
}

func (r *report) fitsEstate(c *cluster, e estate) {
	servers := e.measured()
	if len(servers) == 0 {
		r.on("measurements", "estate").add(unknown, "no server sent any, so pod ranges, clocks and join addresses were not compared",
			"give --kubeconfig of an admin of the estate; with it, pentad doctor shows the reason")
		return
	}
	best, own := servers[0], c.Cluster
	own.Name = cmp.Or(own.Name, "this cluster")
	for _, declared := range best.checkup.Clusters {
		if declared.Name == own.Name {
			own.Network, own.Allowed = cmp.Or(own.Network, declared.Network), declared.Allowed
		}
	}
	r.ranges(own, best.checkup.Clusters)
	r.clocks("Kubernetes", map[string]*offset{"the API server": c.version.clock, "server " + best.name: best.statusAnswer.clock}, failed)
	var joins []string
	for _, s := range servers {
		if s.checkup.Join != "" {
			joins = append(joins, s.checkup.Join)
		}
		for _, address := range []string{s.checkup.GRPC, s.checkup.Join} {
			host, _, _ := net.SplitHostPort(address)
			ip, _ := netip.ParseAddr(host)
			if ip.IsLoopback() || host == "localhost" {
				r.on("route", s.name).add(failed, "pods can't reach its address "+host, "let the server listen at, and advertise, an address that pods reach")
			} else if slices.ContainsFunc(c.Pods, func(p netip.Prefix) bool { return p.Contains(ip) }) {
				r.on("route", s.name).add(warning, "its address "+host+" is in the cluster's pod ranges", "unless it runs in this cluster, change the address or the ranges")
			}
		}
	}
	if t := r.on("join", "estate"); len(joins) == 0 {
		t.add(failed, "no server that answered has listen.join", "see docs/guides/run/certificates.md#let-the-servers-sign")
	} else {
		t.ok("servers offer joining at %s", plain.Few(joins, shown))
	}
}
