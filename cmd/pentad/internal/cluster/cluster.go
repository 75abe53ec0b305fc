// Package cluster has the commands pentad cluster and pentad context.
package cluster

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents/autoscaling"
	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/object"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
)

// imageAnnotation of a Cluster is the name of the image that its last manifest had, where one was named.
const imageAnnotation = "pentad.dev/image"

// externalMetricsAnnotation of a Cluster is "true" if its manifests let the agent serve external metrics.
const externalMetricsAnnotation = "pentad.dev/external-metrics"

// deployAnnotation of a Cluster is "true" if its manifests let the agent apply Applications.
const deployAnnotation = "pentad.dev/deploy"

// proxyAnnotation of a Cluster is "false" if its manifests give the users of Pentad's API no access to it.
const proxyAnnotation = "pentad.dev/proxy"

// crdsAnnotation of a Cluster is "false" if its manifests leave out the CRDs.
const crdsAnnotation = "pentad.dev/crds"

// openShiftAnnotation of a Cluster is "true" if its manifests leave the ids of user and group to the cluster.
const openShiftAnnotation = "pentad.dev/openshift"

// NewCommand returns pentad cluster.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "List clusters, let Kubernetes clusters join and leave, and upgrade what runs in them",
		Long: `The commands join, upgrade and leave print a manifest for kubectl. Pentad needs no access to the cluster: its agent connects to
the servers. docs/guides/run/clusters.md is the guide.`,
		Args: cli.ExactArgs(),
	}
	cmd.AddCommand(object.Commands(v1alpha1.KindCluster, (*client.Client).Clusters)...)
	cmd.AddCommand(newClusterJoinCommand(), newClusterUpgradeCommand(), newClusterLeaveCommand(), newClusterContextsCommand())
	return cmd
}

// findCluster returns a Kubernetes cluster, or nil if none has the name.
func findCluster(ctx context.Context, c *client.Client, name string) (*v1alpha1.Cluster, error) {
	cluster, err := c.Clusters().Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, err
	case cluster.Spec.Type != v1alpha1.ClusterKubernetes:
		return nil, process.Usagef("cluster %q exists already, with type %s: these commands are for Kubernetes clusters", name, cluster.Spec.Type)
	}
	return cluster, nil
}

// Declared returns a Kubernetes cluster that must be there.
func Declared(ctx context.Context, c *client.Client, name string) (*v1alpha1.Cluster, error) {
	cluster, err := findCluster(ctx, c, name)
	if cluster == nil && err == nil {
		err = process.Usagef("cluster %q is not declared: `pentad cluster list` lists those that are, `pentad cluster join` adds one", name)
	}
	return cluster, err
}

// manifestOf returns what the manifest of a cluster holds, without tokens. The image is the one named; else that of this version in the
// repository of the cluster's last one.
func manifestOf(ctx context.Context, c *client.Client, cluster *v1alpha1.Cluster, image string) (manifest.Config, error) {
	center, err := findCenter(ctx, c, cluster.Spec.Center)
	if err != nil {
		return manifest.Config{}, err
	}
	members, err := c.Members(ctx)
	if err != nil {
		return manifest.Config{}, err
	}
	if image == "" {
		image = manifest.DefaultImage(process.Version())
		if last := cluster.Annotations[imageAnnotation]; last != "" {
			if image, err = manifest.ImageOf(last, process.Version()); err != nil {
				return manifest.Config{}, process.Usagef("%w with --image", err)
			}
		}
	}
	config := manifest.Config{
		Cluster: cluster.Name, Place: process.Place{Region: center.Spec.Region, Center: center.Name}, Image: image,
		Imports: cluster.Spec.Imports != nil, ServiceEntries: cluster.Spec.ServiceEntries != nil,
		ExternalMetrics: cluster.Annotations[externalMetricsAnnotation] == "true",
		Deploy:          cluster.Annotations[deployAnnotation] == "true",
		NoProxy:         cluster.Annotations[proxyAnnotation] == "false",
		NoCRDs:          cluster.Annotations[crdsAnnotation] == "false",
		OpenShift:       cluster.Annotations[openShiftAnnotation] == "true",
	}
	if config.Imports {
		config.ImportNamespaces = cluster.Spec.Imports.NamespaceSelector
	}
	if config.ServiceEntries {
		config.ServiceEntryNamespaces = cluster.Spec.ServiceEntries.NamespaceSelector
	}
	for _, m := range members.Members {
		if m.Wanted != "removed" && m.GRPC != "" {
			config.Servers = append(config.Servers, manifest.Server{Name: m.Name, Place: process.Place{Region: m.Region, Center: m.Center}, GRPC: m.GRPC})
		}
	}
	if cluster.Spec.ServiceAccounts != nil {
		joining, err := c.Joining(ctx)
		if err != nil {
			return config, fmt.Errorf("ask the servers for their CA and their addresses for joining, which needs level 5: %w", err)
		}
		config.CA, config.Domain = joining.CA, joining.Domain
		for i, s := range config.Servers {
			config.Servers[i].Join = joining.Servers[s.Name]
		}
	}
	return config, config.Validate()
}

func findCenter(ctx context.Context, c *client.Client, name string) (*v1alpha1.Center, error) {
	all, err := c.Centers().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	var names []string
	for i := range all.Items {
		if all.Items[i].Name == name {
			return &all.Items[i], nil
		}
		names = append(names, all.Items[i].Name)
	}
	if len(names) == 0 {
		return nil, process.Usagef("center %q is not declared, nor any other: declare it first, with its region (docs/guides/run/clusters.md, Join)", name)
	}
	return nil, process.Usagef("center %q is not declared, only %q: declare it first, with its region", name, names)
}

// warnOfServers names the servers whose addresses lead a pod to itself, and those at which it can't join.
func warnOfServers(out io.Writer, config manifest.Config) {
	for _, s := range config.Servers {
		if config.CA != "" && s.Join == "" {
			fmt.Fprintf(out, "warning: server %s doesn't sign or doesn't answer, so pods will join only at the others\n", s.Name)
		}
		host, _, _ := net.SplitHostPort(s.GRPC)
		if at, err := netip.ParseAddr(host); host == "localhost" || err == nil && (at.IsLoopback() || at.IsUnspecified()) {
			fmt.Fprintf(out, "warning: pods can't reach server %s at %s: set advertise.grpc in its configuration, or start pentad dev with --listen kind\n", s.Name, s.GRPC)
		}
	}
}

// invite makes the tokens of some of a cluster's processes, and returns until when they are valid.
func invite(ctx context.Context, c *client.Client, cluster string, agent bool) (tokens manifest.Tokens, until string, err error) {
	if agent {
		invitation, err := c.InviteMember(ctx, string(identity.RoleAgent), cluster, manifest.AgentHosts(), 0)
		if err != nil {
			return tokens, "", cli.AsUsage(err)
		}
		tokens.Agent = invitation.Token
	}
	for _, relay := range manifest.RelayNames() {
		invitation, err := c.InviteMember(ctx, string(identity.RoleRelay), cluster+"/"+relay, manifest.RelayHosts(), 0)
		if err != nil {
			return tokens, "", cli.AsUsage(err)
		}
		tokens.Relays, until = append(tokens.Relays, invitation.Token), plain.Date(invitation.Expires)
	}
	return tokens, until, nil
}

// noTokens take the place of tokens in a dry run.
func noTokens() manifest.Tokens {
	const text = "a dry run makes no token\n"
	return manifest.Tokens{Agent: text, Relays: slices.Repeat([]string{text}, len(manifest.RelayNames()))}
}

func newClusterUpgradeCommand() *cobra.Command {
	var kept keptFlags
	var keys keyFlags
	var output printFlag
	var tokens, relayTokens bool
	cmd := &cobra.Command{
		Use:   "upgrade NAME",
		Short: "Print the manifest of a cluster that has joined, for this version of Pentad",
		Long: `Print the manifest of a cluster that has joined, with the image of this version, the rights that the Cluster's spec needs, and the
servers as they are now. kubectl replaces one pod after the other; the agent and the relays keep their certificates.`,
		Example: `  pentad cluster upgrade hz-a-k8s --kubeconfig PENTAD | kubectl --kubeconfig MEMBER apply -f -`,
		Args:    cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			ctx := cmd.Context()
			cluster, err := Declared(ctx, c, args[0])
			if err != nil {
				return err
			}
			wanted := cluster.DeepCopy()
			kept.annotate(wanted)
			if err := keys.declare(ctx, cmd.ErrOrStderr(), wanted); err != nil {
				return err
			}
			config, err := manifestOf(ctx, c, wanted, kept.image)
			if err != nil {
				return err
			}
			if err := output.check(config, tokens || relayTokens); err != nil {
				return err
			}
			warnOfServers(cmd.ErrOrStderr(), config)
			// New keys are stored first. An invitation lifts a revocation, and the old keys may be the reason for it.
			if err := Update(ctx, c, cluster, wanted, nil); err != nil {
				return cli.AsUsage(err)
			}
			if tokens || relayTokens {
				if config.Tokens, _, err = invite(ctx, c, cluster.Name, tokens); err != nil {
					return err
				}
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "cluster %s gets the image %s\n", cluster.Name, config.Image)
			kept.writeHint(cmd.ErrOrStderr(), cluster.Name)
			return output.write(cmd, config)
		}),
	}
	kept.register(cmd)
	keys.register(cmd)
	output.register(cmd)
	cmd.Flags().BoolVar(&tokens, "tokens", false, "let the agent and the relays join again, after their certificates were lost, expired or revoked")
	cmd.Flags().BoolVar(&relayTokens, "relay-tokens", false, "with new tokens for the relays, as after the loss of a relay's volume")
	return cmd
}

// keptFlags are the options of a manifest that annotations of the Cluster keep for the next upgrade.
type keptFlags struct {
	image           string
	externalMetrics bool
	deploy, proxy   bool
	crds, openShift bool
	// given reports whether the command line has a flag.
	given func(name string) bool
}

func (f *keptFlags) register(cmd *cobra.Command) {
	all := cmd.Flags()
	all.StringVar(&f.image, "image", "", "the `name` of the container image; empty: that of this version, where the cluster's last one was")
	all.BoolVar(&f.externalMetrics, "external-metrics", false,
		"serve the planned load of TrafficShifts to HorizontalPodAutoscalers, until an upgrade has --external-metrics=false")
	all.BoolVar(&f.deploy, "deploy", false, "let the agent apply Applications, until an upgrade has --deploy=false")
	all.BoolVar(&f.proxy, "proxy", true, "let Pentad's admins and viewers read workloads and logs with kubectl; --proxy=false lasts until an upgrade has --proxy")
	all.BoolVar(&f.crds, "crds", true, "install the CRDs ServiceExport and ServiceImport; --crds=false lasts until an upgrade has --crds")
	all.BoolVar(&f.openShift, "openshift", false, "let OpenShift choose the pods' user and group, until an upgrade has --openshift=false")
	f.given = all.Changed
}

// annotate writes the flags that are given into a Cluster.
func (f *keptFlags) annotate(cluster *v1alpha1.Cluster) {
	if f.image != "" {
		metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, imageAnnotation, f.image)
	}
	if f.deploy {
		metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, deployAnnotation, "true")
	} else if f.given("deploy") {
		delete(cluster.Annotations, deployAnnotation)
	}
	if f.given("crds") {
		metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, crdsAnnotation, fmt.Sprint(f.crds))
	}
	if f.openShift {
		metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, openShiftAnnotation, "true")
	} else if f.given("openshift") {
		delete(cluster.Annotations, openShiftAnnotation)
	}
	if f.given("proxy") {
		metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, proxyAnnotation, fmt.Sprint(f.proxy))
	}
	if f.externalMetrics {
		metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, externalMetricsAnnotation, "true")
	} else if f.given("external-metrics") {
		delete(cluster.Annotations, externalMetricsAnnotation)
	}
}

// writeHint says what is left to do or to check in the cluster, to which this command has no access.
func (f *keptFlags) writeHint(out io.Writer, cluster string) {
	if f.deploy {
		fmt.Fprintf(out, "Applications have no rights there until you grant them, for each namespace: "+
			"kubectl -n NAMESPACE create rolebinding %[1]s --clusterrole=edit --serviceaccount=NAMESPACE:%[1]s\n", manifest.Deployer)
	}
	if f.externalMetrics {
		fmt.Fprintf(out, "If another server such as KEDA serves external metrics there, the agent leaves it in place, and `kubectl describe cluster %s` "+
			"names it. Let that server read the Prometheus metric %s instead.\n", cluster, autoscaling.Metric)
	}
}

func newClusterLeaveCommand() *cobra.Command {
	var dryRun, second bool
	cmd := &cobra.Command{
		Use:   "leave NAME",
		Short: "Withdraw a cluster from the estate, and print what to delete in it",
		Long: `Delete the Cluster, so that no caller gets its endpoints any more, and revoke the certificates of its agent, its relays and its pods.
Then print what kubectl is to delete there. The CRDs of the Multi-Cluster Services API stay, with the ServiceExports, and so does the
namespace pentad-system, with what others have made in it. The workloads of Applications keep running.

The command may be repeated.`,
		Example: `  pentad cluster leave hz-a-k8s --kubeconfig PENTAD | kubectl --kubeconfig MEMBER delete --ignore-not-found -f -`,
		Args:    cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := leave(cmd.Context(), cmd.ErrOrStderr(), c, args[0], dryRun); err != nil {
				return err
			}
			objects := manifest.LeaveCluster
			if second {
				objects = manifest.LeaveName
			}
			text, err := objects(args[0])
			if err != nil {
				return err
			}
			_, err = cmd.OutOrStdout().Write(text)
			return err
		}),
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "change nothing, and show what would be done")
	cmd.Flags().BoolVar(&second, "second-name", false, "the Kubernetes cluster has joined under another name too: leave out that name's objects")
	return cmd
}

// leave withdraws a cluster and revokes its certificates. If a run was interrupted, the next one does the rest.
func leave(ctx context.Context, out io.Writer, c *client.Client, name string, dryRun bool) error {
	cluster, err := findCluster(ctx, c, name)
	if err != nil {
		return err
	}
	if cluster == nil {
		if err := wasThere(ctx, c, name); err != nil {
			return err
		}
	} else {
		options := metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &cluster.UID}}
		if dryRun {
			options.DryRun = []string{metav1.DryRunAll}
		}
		if err := c.Clusters().Delete(ctx, name, options); err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}
	if dryRun {
		fmt.Fprintf(out, "Nothing was changed. Cluster %s would be deleted, and the certificates of its agent, relays and pods revoked. "+
			"This is what kubectl would have to delete there:\n", name)
		return nil
	}
	if cluster != nil {
		awaitCleanup(ctx, out, cluster)
	}
	said, err := c.RevokeIdentity(ctx, "cluster", name, "the cluster left the estate")
	if err != nil {
		return cli.AsUsage(fmt.Errorf("cluster %s is withdrawn, but its certificates are still valid: run the command again: %w", name, err))
	}
	fmt.Fprintf(out, "cluster %s is withdrawn; %s\nThe namespace %s stays there: delete it if nobody else uses it.\n", name, said, manifest.Namespace)
	return nil
}

// cleanupTakes is the time that an agent gets between the deletion of its Cluster and the loss of its certificate and its rights.
const cleanupTakes = 5 * time.Second

// awaitCleanup lets the agent of a deleted Cluster update the status of routes and ServiceExports, which kubectl doesn't delete.
func awaitCleanup(ctx context.Context, out io.Writer, cluster *v1alpha1.Cluster) {
	connected := meta.FindStatusCondition(cluster.Status.Conditions, v1alpha1.ConditionConnected)
	if connected == nil {
		return
	}
	if connected.Status != metav1.ConditionTrue { // the condition may be a minute old, so the agent gets its time all the same
		fmt.Fprintln(out, "warning: the agent is silent, so routes and ServiceExports there may keep the status that it last wrote")
	}
	fmt.Fprintf(out, "Waiting %s, so that the agent can remove its status from routes and ServiceExports ...\n", cleanupTakes)
	select {
	case <-ctx.Done():
	case <-time.After(cleanupTakes):
	}
}

// wasThere refuses a name that no cluster with certificates ever had.
func wasThere(ctx context.Context, c *client.Client, name string) error {
	known, err := c.Identities(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(known, func(i client.Identity) bool { return i.Identity == "agent/"+name || i.Identity == "cluster/"+name }) {
		return process.Usagef("cluster %q is not declared, and never had a certificate: `pentad cluster list` lists those that are declared", name)
	}
	return nil
}

// sorted returns texts in order, each once, for messages and lists that come from flags.
func sorted(all []string) []string {
	all = slices.Clone(all)
	slices.Sort(all)
	return slices.Compact(all)
}
