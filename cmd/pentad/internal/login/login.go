// Package login has pentad login and pentad logout.
package login

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/foundation/signon"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
)

type options struct {
	account
	server, serverCA, issuerCA string
	device, credential         bool
}

// NewCommand returns pentad login.
func NewCommand() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "login",
		Short: "Sign in at the identity provider, for pentad and kubectl",
		Long: `Sign in at the identity provider that your kubeconfig names. pentad and kubectl then renew the token by themselves.

With --server, --ca and --issuer, the command also writes a new kubeconfig for all servers.
That file has no personal secret, so a team can share it.

While the provider is down, your personal certificate is the way in. See docs/guides/access/sign-on.md.`,
		Example: `  pentad login --kubeconfig pentad.yaml --server hz-a.pentad.example:7402 --ca ca.pem --issuer https://sso.example/realms/bank
  pentad login --device`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			setup := []string{"server", "ca", "issuer", "issuer-ca", "client-id", "client-secret", "scopes", "listen"}
			switch {
			case o.credential:
				return o.printCredential(cmd.Context(), cmd.OutOrStdout())
			case slices.ContainsFunc(setup, cmd.Flags().Changed):
				return o.first(cmd)
			}
			return o.again(cmd)
		},
	}
	flags := cmd.Flags()
	o.addFlags(flags)
	flags.StringVar(&o.server, "server", "", "the `host:port` of one server's API")
	flags.StringVar(&o.serverCA, "ca", "", "the `file` with the CA of the servers")
	flags.StringVar(&o.issuerCA, "issuer-ca", "", "the `file` with the CA of the provider (default: the system's CAs)")
	flags.BoolVar(&o.device, "device", false, "show a code to enter on another device, instead of opening a browser")
	flags.BoolVar(&o.credential, "credential", false, "print the saved token, renewed if needed; kubeconfigs use this")
	return cmd
}

// NewLogoutCommand returns pentad logout.
func NewLogoutCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "logout",
		Short: "Delete the tokens that pentad login has saved for your kubeconfig",
		Args:  cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, err := accountOf(cli.KubeconfigOf(cmd))
			if err != nil {
				return err
			}
			return a.signOut(cmd)
		},
	}
}

// signOut deletes the tokens before it calls the provider, which may be down.
func (a *account) signOut(cmd *cobra.Command) error {
	var refresh string
	err := a.update(cmd.Context(), func(saved *signon.Tokens) error {
		refresh, *saved = saved.Refresh, signon.Tokens{}
		return nil
	})
	if err != nil {
		return err
	}
	plain.Line(cmd.OutOrStdout(), "The saved tokens are deleted. Your browser may still be signed in at %s.", a.issuer)
	if refresh == "" {
		return nil
	}
	c, err := a.client()
	if err != nil {
		return err
	}
	if err := c.Revoke(cmd.Context(), refresh); err != nil {
		plain.Line(cmd.ErrOrStderr(), "Warning: a copy of the refresh token would work until you end your session at the provider: %v", err)
	}
	return nil
}

// again signs in for an existing kubeconfig.
func (o *options) again(cmd *cobra.Command) error {
	a, err := accountOf(cli.KubeconfigOf(cmd))
	if err != nil {
		return err
	}
	tokens, err := a.signIn(cmd.Context(), o.device, cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	if err := a.save(cmd.Context(), tokens); err != nil {
		return err
	}
	api, err := cli.Connect(cmd)
	if err != nil {
		return err
	}
	defer api.Close()
	return confirm(cmd, api)
}

// confirm says who the user is, once a server has accepted the token.
func confirm(cmd *cobra.Command, api *client.Client) error {
	rights, err := api.Rights(cmd.Context())
	if err != nil {
		return fmt.Errorf("the provider has signed you in, but no server confirms it: %w", err)
	}
	plain.Line(cmd.OutOrStdout(), "Signed in as %s.", rights.User)
	if !rights.Allow("list", "centers") {
		plain.Line(cmd.OutOrStdout(), "You have no role yet: ask an admin to give one to a group that kubectl auth whoami lists. "+
			"If none begins with oidc:, the provider has sent no groups in the ID token.")
	}
	return nil
}

// first signs in, and writes a new kubeconfig.
func (o *options) first(cmd *cobra.Command) error {
	path := cli.KubeconfigOf(cmd).File
	if path == "" || o.server == "" || o.serverCA == "" || o.issuer == "" {
		return process.Usagef("a new kubeconfig needs --kubeconfig, --server, --ca and --issuer; an existing one needs at most --kubeconfig and --device")
	}
	if _, err := os.Lstat(path); err == nil { // it may hold a personal certificate
		return process.Usagef("--kubeconfig: %s exists: name a new file, or run only pentad login --kubeconfig %[1]s", path)
	}
	ca, roots, serverErr := readCA("--ca", o.serverCA)
	var issuerErr error
	if o.issuerCA != "" {
		o.ca, _, issuerErr = readCA("--issuer-ca", o.issuerCA)
	}
	if err := errors.Join(serverErr, issuerErr); err != nil {
		return err
	}
	var tokens signon.Tokens
	api, err := client.New(client.Config{Endpoints: []string{o.server}, TLS: &tls.Config{RootCAs: roots}, Token: func() string { return tokens.ID }})
	if err != nil {
		return process.Usagef("--server: %w", err)
	}
	defer api.Close()
	if tokens, err = o.signIn(cmd.Context(), o.device, cmd.ErrOrStderr()); err != nil {
		return err
	}
	if err := confirm(cmd, api); err != nil {
		return err
	}
	if err := o.save(cmd.Context(), tokens); err != nil {
		return err
	}
	config := client.Kubeconfig{User: "sign-on:" + o.clientID, CA: ca, Servers: servers(cmd, api), Plugin: append([]string{program()}, o.pluginArgs()...)}
	return write(cmd.OutOrStdout(), path, config)
}

// readCA returns only the certificates of a file, because they go into a kubeconfig that people share.
func readCA(flag, path string) ([]byte, *x509.CertPool, error) {
	text, err := outbound.ReadText(path)
	if err != nil {
		return nil, nil, process.Usagef("%s: %w", flag, err)
	}
	certificates, err := identity.ParseCertificates([]byte(text))
	if err != nil {
		return nil, nil, process.Usagef("%s: %s: %w", flag, path, err)
	}
	pem, pool := identity.EncodeCertificates(certificates...), x509.NewCertPool()
	pool.AppendCertsFromPEM(pem)
	return pem, pool, nil
}

// servers returns the server that the user has named, and then the others that it knows.
func servers(cmd *cobra.Command, api *client.Client) []client.KubeconfigServer {
	given := strings.TrimPrefix(api.Endpoints()[0].URL, "https://")
	all := []client.KubeconfigServer{{Name: given, API: given}}
	members, err := api.Members(cmd.Context())
	if err != nil {
		plain.Line(cmd.ErrOrStderr(), "Warning: the kubeconfig names only this server, because the others can't be listed: %v", err)
		return all
	}
	for _, m := range members.Members {
		if m.API == given {
			all[0].Name = m.Name
		} else if m.API != "" {
			all = append(all, client.KubeconfigServer{Name: m.Name, API: m.API})
		}
	}
	return all
}

// program prefers the plain name, which also works on other machines.
func program() string {
	if _, err := exec.LookPath("pentad"); err != nil {
		if path, err := os.Executable(); err == nil {
			return path
		}
	}
	return "pentad"
}

func write(out io.Writer, path string, config client.Kubeconfig) error {
	data, err := config.Encode()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := process.WriteFile(path, func(w io.Writer) error { _, err := w.Write(data); return err }); err != nil {
		return err
	}
	plain.Line(out, "Wrote %s, which has no personal secret. Try it: pentad status --kubeconfig %[1]s", path)
	return nil
}
