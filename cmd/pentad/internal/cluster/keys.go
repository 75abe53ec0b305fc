package cluster

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/agents/kubernetes/preflight"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
)

// keyFlags say where Cluster.spec.serviceAccounts comes from.
type keyFlags struct {
	kubeconfig, context string
	issuer, file        string
}

func (f *keyFlags) register(cmd *cobra.Command) {
	all := cmd.Flags()
	all.StringVar(&f.kubeconfig, "keys-from", "",
		"the cluster's kubeconfig `file`: read the issuer and the public keys of its ServiceAccount tokens, so that it joins without a secret")
	all.StringVar(&f.context, "keys-context", "", "the cluster's `context` in --keys-from, or in kubectl's default kubeconfig")
	all.StringVar(&f.issuer, "issuer", "", "instead of --keys-from: the `URL` that the cluster's /.well-known/openid-configuration names as issuer")
	all.StringVar(&f.file, "keys", "", "with --issuer: the `file` with the cluster's /openid/v1/jwks")
}

// declare puts the issuer and the keys into a Cluster, if the flags name any.
func (f *keyFlags) declare(ctx context.Context, out io.Writer, cluster *v1alpha1.Cluster) error {
	read, flag := f.fromCluster, "--keys-from"
	switch {
	case *f == keyFlags{}:
		return nil
	case f.issuer != "" && f.file != "" && f.kubeconfig+f.context == "":
		read, flag = f.fromFile, "--keys"
	case f.issuer+f.file != "":
		return process.Usagef("give --issuer and --keys together, and without --keys-from or --keys-context")
	}
	accounts, source, err := read(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", flag, err)
	}
	if _, err := accounts.PublicKeys(); err != nil { // checked here, so that a private key is never sent
		return process.Usagef("%s: %s: %w: use what `kubectl get --raw /openid/v1/jwks` prints", flag, source, err)
	}
	fmt.Fprintf(out, "Read the keys of the issuer %q from %s.\n", accounts.Issuer, source)
	if old := cluster.Spec.ServiceAccounts; old != nil && *old != accounts {
		fmt.Fprintf(out, "warning: they replace other keys or another issuer of cluster %s\n", cluster.Name)
	}
	cluster.Spec.ServiceAccounts = &accounts
	return nil
}

func (f *keyFlags) fromFile(context.Context) (accounts v1alpha1.ClusterServiceAccounts, source string, err error) {
	keys, err := outbound.ReadText(f.file)
	if err != nil {
		return accounts, "", &process.UsageError{Err: err}
	}
	return v1alpha1.ClusterServiceAccounts{Issuer: f.issuer, Keys: keys}, f.file, nil
}

func (f *keyFlags) fromCluster(ctx context.Context) (accounts v1alpha1.ClusterServiceAccounts, source string, err error) {
	access, err := preflight.Open(f.kubeconfig, f.context)
	if err != nil {
		return accounts, "", &process.UsageError{Err: err}
	}
	accounts, err = access.Issuer(ctx)
	return accounts, access.URL, err
}
