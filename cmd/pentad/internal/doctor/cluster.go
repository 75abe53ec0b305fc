package doctor

import (
	"context"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/agents/kubernetes/preflight"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/internal/control/checkup"
	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
)

// clusterAnswersIn limits all requests to a cluster together.
const clusterAnswersIn = 30 * time.Second

func newClusterCommand(summarize Summarizer) *cobra.Command {
	var member cli.Kubeconfig
	var network string
	var ranges []string
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Check a Kubernetes cluster before it joins",
		Long: `Check a Kubernetes cluster's version, Nodes, storage, CRDs and certificate, and your rights to install Pentad in it. Compare its pod
ranges and its clock with the estate in --kubeconfig. Name the cluster with --member-kubeconfig, --member-context, or both.` + aboutResults,
		Example: "  pentad doctor cluster --member-kubeconfig MEMBER --kubeconfig PENTAD",
		Args:    cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c := &cluster{Cluster: checkup.Cluster{Network: network}}
			for _, text := range ranges {
				r, err := netip.ParsePrefix(text)
				if err != nil {
					return process.Usagef("--pod-ranges: %q is not a range such as 10.1.0.0/16", text)
				}
				c.Pods = append(c.Pods, r)
			}
			if member == (cli.Kubeconfig{}) {
				return process.Usagef("--member-kubeconfig or --member-context must name the cluster; --kubeconfig names the estate")
			}
			access, err := preflight.Open(member.File, member.Context)
			if err != nil {
				return process.Usagef("--member-kubeconfig, --member-context: %w", err)
			}
			var e estate
			var asking sync.WaitGroup
			if api, err := cli.KubeconfigOf(cmd).Open(); err == nil {
				defer api.Close()
				asking.Go(func() { e = askEstate(cmd.Context(), api.Endpoints(), summarize) })
			} else if cli.KubeconfigOf(cmd) != (cli.Kubeconfig{}) {
				return err
			}
			progress(cmd, "asking the cluster and the servers, for at most %s", clusterAnswersIn)
			c.ask(cmd.Context(), access)
			asking.Wait()
			return finish(cmd, judgeCluster(c, e, time.Now()))
		},
	}
	cmd.Flags().StringVar(&member.File, "member-kubeconfig", "", "the cluster's kubeconfig `file` (default: the file that kubectl uses)")
	cmd.Flags().StringVar(&member.Context, "member-context", "", "the `name` of the cluster's context (default: the current one)")
	cmd.Flags().StringVar(&network, "network", "", "the `name` of the network that the cluster will join")
	cmd.Flags().StringSliceVar(&ranges, "pod-ranges", nil, "the `ranges` of the pods (default: spec.podCIDRs of the Nodes)")
	cli.OutputFlag(cmd)
	return cmd
}

// fetched is a value that is valid if its answer has no error.
type fetched[T any] struct {
	answer
	value T
}

func (f *fetched[T]) get(ctx context.Context, at client.Endpoint, path string) {
	f.answer = ask(ctx, clusterAnswersIn, at, http.MethodGet, path, &f.value)
}

// cluster has the facts about a Kubernetes cluster. Its name is empty unless it has an agent.
type cluster struct {
	checkup.Cluster
	version          fetched[struct{ GitVersion string }]
	nodes            fetched[corev1.NodeList]
	classes          fetched[storagev1.StorageClassList]
	pods             fetched[corev1.PodList]
	agent            fetched[corev1.ConfigMap]
	exports, imports fetched[definition]
	denied           []string
	rightsErr        error
}

// definition is a part of a CustomResourceDefinition.
type definition struct {
	Spec struct{ Versions []definedVersion }
}

type definedVersion struct {
	Name   string
	Served bool
}

func (c *cluster) ask(ctx context.Context, access *preflight.Access) {
	at := client.Endpoint{URL: access.URL, HTTP: access.HTTP}
	ctx, cancel := context.WithTimeout(ctx, clusterAnswersIn)
	defer cancel()
	if c.version.get(ctx, at, "/version"); c.version.err != nil {
		return
	}
	const crds = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/"
	c.exports.get(ctx, at, crds+"serviceexports.multicluster.x-k8s.io")
	c.imports.get(ctx, at, crds+"serviceimports.multicluster.x-k8s.io")
	c.classes.get(ctx, at, "/apis/storage.k8s.io/v1/storageclasses")
	c.agent.get(ctx, at, "/api/v1/namespaces/"+manifest.Namespace+"/configmaps/"+manifest.Agent)
	c.pods.get(ctx, at, "/api/v1/namespaces/"+manifest.Namespace+"/pods")
	c.nodes.get(ctx, at, "/api/v1/nodes?resourceVersion=0")
	c.denied, c.rightsErr = access.DeniedRights(ctx)
	var agent struct{ Cluster string }
	if yamlfile.Default().Unmarshal([]byte(c.agent.value.Data["agent.yaml"]), &agent) == nil {
		c.Name = agent.Cluster
	}
	if len(c.Pods) == 0 {
		for _, node := range c.nodes.value.Items {
			c.Pods = append(c.Pods, checkup.Ranges(node.Spec.PodCIDRs)...)
		}
	}
}
