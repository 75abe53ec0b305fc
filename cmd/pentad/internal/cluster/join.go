package cluster

import (
	"context"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

// namespaceLabel is the label with which Kubernetes names each namespace.
const namespaceLabel = "kubernetes.io/metadata.name"

// levelWithin is how long `join` waits for the estate's level, and levelEvery how often it looks.
const levelWithin, levelEvery = 30 * time.Second, 500 * time.Millisecond

// joinFlags say how a cluster is declared. Those that are not given leave a Cluster that is there as it is.
type joinFlags struct {
	center                string
	exports               []string
	imports, istio        bool
	namespaces, addresses []string
	network               string
	dryRun                bool
	keys                  keyFlags
	output                printFlag
	keptFlags
}

func newClusterJoinCommand() *cobra.Command {
	var flags joinFlags
	cmd := &cobra.Command{
		Use:   "join NAME --center CENTER",
		Short: "Declare a Kubernetes cluster, and print the manifest with which it joins",
		Long: `Declare a Kubernetes cluster, make tokens for its agent and its relays, and print one manifest for kubectl. The agent makes its own key in
the cluster and connects to the servers; no credential of the cluster leaves it.

The tokens can be used once, within an hour. Until the agent has connected, the command may be repeated: it prints new ones.

With --keys-from, the pods join with their ServiceAccount tokens instead. The output then has no secret and doesn't expire.`,
		Example: `  pentad cluster join hz-a-k8s --center hz-a --export shop --kubeconfig PENTAD | kubectl --kubeconfig MEMBER apply -f -
  pentad cluster join hz-a-k8s --center hz-a --keys-from MEMBER --print values --kubeconfig PENTAD > hz-a-k8s.yaml`,
		Args: cli.ExactArgs("NAME"),
		PreRunE: func(*cobra.Command, []string) error {
			if err := flags.validate(); err != nil {
				return &process.UsageError{Err: err}
			}
			return nil
		},
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			config, err := flags.join(cmd.Context(), cmd.ErrOrStderr(), c, args[0])
			if err != nil {
				return cli.AsUsage(err)
			}
			return flags.output.write(cmd, config)
		}),
	}
	all := cmd.Flags()
	all.StringVar(&flags.center, "center", "", "the `name` of the Center that the cluster is in")
	all.StringSliceVar(&flags.exports, "export", nil, "the `namespaces` whose Services are all exported, as shop,pay; others need a ServiceExport each")
	all.BoolVar(&flags.imports, "import", false, "write the services of other clusters into this one")
	all.BoolVar(&flags.istio, "istio", false, "write the services of the estate into this cluster as Istio's ServiceEntries")
	all.StringSliceVar(&flags.namespaces, "allow-namespaces", nil, "the only `namespaces` whose services the cluster may publish")
	all.StringSliceVar(&flags.addresses, "allow-addresses", nil, "the only `ranges` that its endpoints may have, as those of its pods: 10.1.0.0/16")
	all.StringVar(&flags.network, "network", "", "the `name` of the cluster's network, if clusters elsewhere don't reach its pods directly")
	flags.register(cmd)
	flags.keys.register(cmd)
	flags.output.register(cmd)
	all.BoolVar(&flags.dryRun, "dry-run", false, "change nothing, and show the Cluster and the manifest")
	return cmd
}

func (f *joinFlags) validate() error {
	if f.center == "" {
		return fmt.Errorf("--center: must name the Center that the cluster is in (`kubectl get centers` lists them)")
	}
	for flag, names := range map[string][]string{"--export": f.exports, "--allow-namespaces": f.namespaces} {
		for _, name := range names {
			if wrong := validation.IsDNS1123Label(name); len(wrong) > 0 && !(flag == "--allow-namespaces" && name == v1alpha1.AllNamespaces) {
				return fmt.Errorf("%s: %q is not the name of a namespace: %s", flag, name, wrong[0])
			}
		}
	}
	if f.image != "" {
		if err := manifest.ValidateImage(f.image); err != nil {
			return fmt.Errorf("--%w", err)
		}
	}
	return nil
}

// declare puts into a Cluster what the flags say.
func (f *joinFlags) declare(cluster *v1alpha1.Cluster) {
	spec := &cluster.Spec
	spec.Type, spec.Center = v1alpha1.ClusterKubernetes, f.center
	if len(f.exports) > 0 {
		spec.Exports = &v1alpha1.ClusterExports{NamespaceSelector: metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
			{Key: namespaceLabel, Operator: metav1.LabelSelectorOpIn, Values: sorted(f.exports)},
		}}}
	}
	if f.imports && spec.Imports == nil {
		spec.Imports = &v1alpha1.ClusterImports{Spread: v1alpha1.SpreadNearest}
	}
	if f.istio && spec.ServiceEntries == nil {
		spec.ServiceEntries = &v1alpha1.ClusterImports{Spread: v1alpha1.SpreadNearest}
	}
	if len(f.namespaces)+len(f.addresses) > 0 {
		if spec.Allow == nil {
			spec.Allow = &v1alpha1.ClusterAllow{Namespaces: []string{v1alpha1.AllNamespaces}, Addresses: []string{"0.0.0.0/0", "::/0"}}
		}
		if len(f.namespaces) > 0 {
			spec.Allow.Namespaces = sorted(f.namespaces)
		}
		if len(f.addresses) > 0 {
			spec.Allow.Addresses = sorted(f.addresses)
		}
	}
	if f.network != "" {
		spec.Network = f.network
	}
	f.annotate(cluster)
}

// join declares a cluster and returns what its manifest holds.
func (f *joinFlags) join(ctx context.Context, out io.Writer, c *client.Client, name string) (manifest.Config, error) {
	none := manifest.Config{}
	known, err := findCluster(ctx, c, name)
	if err != nil {
		return none, err
	}
	wanted := &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: name}}
	if known != nil {
		if known.Spec.Center != f.center {
			return none, process.Usagef("--center: cluster %q is declared in center %q already, and a cluster does not move", name, known.Spec.Center)
		}
		if err := notConnected(ctx, c, known); err != nil {
			return none, err
		}
		wanted = known.DeepCopy()
	}
	f.declare(wanted)
	if err := f.keys.declare(ctx, out, wanted); err != nil {
		return none, err
	}
	if _, err := manifestOf(ctx, c, wanted, f.image); err != nil {
		return none, err
	}
	if err := awaitLevel(ctx, out, c, wanted); err != nil {
		return none, err
	}
	config, err := manifestOf(ctx, c, wanted, f.image) // again, because the servers of a new estate announce themselves meanwhile
	if err != nil {
		return none, err
	}
	if err := f.output.check(config, true); err != nil {
		return none, err
	}
	warnOfServers(out, config)
	if err := f.store(ctx, c, known, wanted); err != nil {
		return none, err
	}
	if f.dryRun {
		config.Tokens = noTokens()
		return config, f.showDeclared(out, wanted)
	}
	tokens, until, err := invite(ctx, c, name, true)
	if err != nil {
		return none, fmt.Errorf("cluster %s is declared, but has no token: run the command again when this is corrected: %w", name, err)
	}
	config.Tokens = tokens
	next := "Apply the manifest there before " + until
	if f.output == "values" {
		next = "Install the chart pentad-member there"
	} else if config.CA != "" {
		next = "Apply the manifest there"
	}
	fmt.Fprintf(out, "cluster %s is declared in center %s. %s, with the image %s.\n", name, f.center, next, config.Image)
	writeHints(out, wanted)
	f.writeHint(out, name)
	return config, nil
}

// awaitLevel waits until the estate has the level that a Cluster needs. A new estate has it some seconds after its start. If the estate
// doesn't get there, the servers refuse the Cluster, and say why.
func awaitLevel(ctx context.Context, out io.Writer, c *client.Client, cluster *v1alpha1.Cluster) error {
	needs, what := v1alpha1.LevelOf(cluster)
	ctx, cancel := context.WithTimeout(ctx, levelWithin)
	defer cancel()
	for said := false; ; {
		members, err := c.Members(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil || members.Level >= needs || slices.ContainsFunc(members.Members, func(m client.Member) bool { return older(m, needs) }) {
			return err
		}
		if !said {
			fmt.Fprintf(out, "The estate is at level %d, and %s needs level %d. Waiting up to %s for it ...\n", members.Level, what, needs, levelWithin)
			said = true
		}
		select {
		case <-ctx.Done():
		case <-time.After(levelEvery):
		}
	}
}

// older reports whether a server is known to be of a version that lacks a level. A server that hasn't announced itself yet has the level 0,
// and after some seconds the version "unknown".
func older(m client.Member, needs uint32) bool {
	return m.Wanted != "removed" && m.Level > 0 && m.Version != "unknown" && m.Level < needs
}

// store creates or changes the Cluster where needed. In a dry run the servers only check it.
func (f *joinFlags) store(ctx context.Context, c *client.Client, known, wanted *v1alpha1.Cluster) (err error) {
	var dryRun []string
	if f.dryRun {
		dryRun = []string{metav1.DryRunAll}
	}
	if known != nil {
		return Update(ctx, c, known, wanted, dryRun)
	}
	_, err = c.Clusters().Create(ctx, wanted, metav1.CreateOptions{DryRun: dryRun})
	return err
}

// Update stores the spec and the annotations of wanted, a changed copy of known. The leader may write the status at any time, which is
// no reason to fail. A change that another operator has made since is: the manifest was made without it.
func Update(ctx context.Context, c *client.Client, known, wanted *v1alpha1.Cluster, dryRun []string) error {
	if reflect.DeepEqual(known, wanted) {
		return nil
	}
	for attempt := 1; ; attempt++ {
		latest, err := c.Clusters().Get(ctx, known.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if latest.UID != known.UID || latest.Generation != known.Generation || !maps.Equal(latest.Annotations, known.Annotations) {
			return fmt.Errorf("somebody changed cluster %q while this command ran: run it again", known.Name)
		}
		latest.Spec, latest.Annotations = wanted.Spec, wanted.Annotations
		_, err = c.Clusters().Update(ctx, latest, metav1.UpdateOptions{DryRun: dryRun})
		if !apierrors.IsConflict(err) || attempt == cli.UpdateAttempts {
			return err
		}
	}
}

// notConnected refuses a cluster whose agent has connected: a second cluster with its name would take its place.
func notConnected(ctx context.Context, c *client.Client, cluster *v1alpha1.Cluster) error {
	identities, err := c.Identities(ctx)
	if err != nil {
		return err
	}
	certified := slices.ContainsFunc(identities, func(i client.Identity) bool { return i.Identity == "agent/"+cluster.Name && i.Valid })
	if !certified && !meta.IsStatusConditionTrue(cluster.Status.Conditions, v1alpha1.ConditionConnected) {
		return nil
	}
	return process.Usagef("cluster %[1]q has an agent that has connected already. `pentad cluster upgrade %[1]s` prints its manifest again. "+
		"If it has lost its Secret pentad-agent, add --tokens. If that cluster is gone, run `pentad certs revoke agent %[1]s` first", cluster.Name)
}

func (f *joinFlags) showDeclared(out io.Writer, cluster *v1alpha1.Cluster) error {
	metadata, annotations := map[string]any{"name": cluster.Name}, maps.Clone(cluster.Annotations)
	delete(annotations, corev1.LastAppliedConfigAnnotation) // kubectl's own copy of the object
	if len(annotations) > 0 {
		metadata["annotations"] = annotations
	}
	text, err := yaml.Marshal(map[string]any{
		"apiVersion": v1alpha1.GroupVersion.String(), "kind": v1alpha1.KindCluster, "metadata": metadata, "spec": cluster.Spec,
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "Nothing was changed. This Cluster would be declared, and tokens made for its agent and its relays:\n\n%s\n"+
		"The manifest would be:\n", text)
	return nil
}

// writeHints says what the Cluster's spec leaves open.
func writeHints(out io.Writer, cluster *v1alpha1.Cluster) {
	if cluster.Spec.Exports == nil {
		fmt.Fprintln(out, "Only Services with a ServiceExport are exported: --export NAMESPACE,... exports all of some namespaces.")
	}
	if cluster.Spec.Allow == nil {
		suggested := "NAMESPACE,..."
		if cluster.Spec.Exports != nil {
			for _, e := range cluster.Spec.Exports.NamespaceSelector.MatchExpressions {
				if e.Key == namespaceLabel && e.Operator == metav1.LabelSelectorOpIn {
					suggested = strings.Join(e.Values, ",")
				}
			}
		}
		fmt.Fprintf(out, "It may publish services of every namespace, at every address: to limit it, add --allow-namespaces %s --allow-addresses "+
			"with the ranges of its pods (spec.allow).\n", suggested)
	}
}
