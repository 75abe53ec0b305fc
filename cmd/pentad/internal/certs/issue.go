package certs

import (
	"context"
	"crypto"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/federation/apiserver"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/process"
)

// issuedFiles are the names of issued files. Kubernetes Secrets of type tls use the same names.
var issuedFiles = identity.Files{Cert: "tls.crt", Key: "tls.key", CA: "ca.crt"}

func newCertsIssueCommand() *cobra.Command {
	issue := &issueFlags{}
	cmd := &cobra.Command{
		Use:   "issue",
		Short: "Make the certificate of an agent, a relay, a workload or an operator",
		Args:  cli.ExactArgs(),
	}
	issue.register(cmd)
	cmd.PersistentFlags().StringVar(&issue.out, "out-dir", "", "the `directory` to write (default: ROLE/NAME in --dir)")
	cli.OlderFlag(cmd.PersistentFlags(), "output", "o", "out-dir")
	cmd.PersistentFlags().StringVar(&issue.csr, "csr", "", "the `file` of a certificate request: only its public key is used, and its names are ignored; the private key stays where it is")
	cmd.AddCommand(
		issue.command(identity.RoleAgent, "CLUSTER ...", "Make the certificate of a cluster's agent", ""),
		issue.command(identity.RoleRelay, "CLUSTER/RELAY ...", "Make the certificates of a cluster's relays", `

All relays of a cluster share the DNS name CLUSTER.relays.DOMAIN and each --host, so that a data plane finds the same name when
it connects to another relay. Name all relays and all their addresses in one command, because some gRPC libraries compare each
relay's certificate with the address of the first relay.`),
		issue.command(identity.RoleWorkload, "NAME ...", "Make the certificate of a workload", `

You can choose any name, but two forms grant a right: a workload named cell/UNIT.CENTER may hold the permits of that cell, and
one named store/STORE.CENTER the permits of that member of the store.`),
		issue.operator(),
	)
	return cmd
}

// issueFlags are the flags of the commands that issue a certificate.
type issueFlags struct {
	certsFlags
	out, csr string
	hosts    []string
	groups   []string
}

func (f *issueFlags) command(role identity.Role, names, short, more string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   string(role) + " " + names,
		Short: short,
		Long: short + `, as a folder with tls.crt, tls.key and ca.crt.` + more + `

Nothing is overwritten: if you run the command again, it only describes the existing certificate. With --renew it makes a new
one for the same hosts.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, role, args) },
	}
	cmd.Flags().StringArrayVar(&f.hosts, "host", nil, "a DNS `name` or an IP address at which others reach the process; may be repeated")
	return cmd
}

func (f *issueFlags) operator() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "operator NAME ... --group GROUP",
		Short: "Make an operator's kubeconfig, for pentad and kubectl",
		Long: `Make an operator's kubeconfig for all servers. It contains the operator's private key, so don't share it.
With single sign-on, NAME must be the person's username there, such as alice@bank.example.

The command takes the servers from the file servers.yaml in --dir, which "pentad certs init" writes. Nothing is overwritten;
with --renew the command makes a new file for the same groups.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, identity.RoleOperator, args) },
	}
	cmd.Flags().StringArrayVar(&f.groups, "group", nil, "the `group` that grants rights to the operator: "+apiserver.AdminGroup+" everything, "+
		apiserver.ViewerGroup+" read, "+apiserver.TeamPrefix+"SERVICE read and write that service's policy ("+apiserver.TeamPrefix+
		"*.NAMESPACE: all policies of a namespace), team:NAME or oidc:NAME the roles that Tenants and the Estate give it; may be repeated")
	return cmd
}

// issued is a certificate that the command issues, or that exists already.
type issued struct {
	request ca.Request
	path    string
	there   *certificate
	key     crypto.PublicKey // nil: make a new key
}

func (f *issueFlags) run(cmd *cobra.Command, role identity.Role, names []string) error {
	switch {
	case len(names) == 0:
		return process.Usagef("give the name that the certificate is for (see %s --help)", cmd.CommandPath())
	case len(names) > 1 && (f.out != "" || f.csr != ""):
		return process.Usagef("--out-dir and --csr work with a single name, but got %q: run the command once for each", names)
	}
	if _, err := os.Stat(f.dir); err != nil {
		return process.Usagef("--dir: there are no authorities yet: %w: run pentad certs init first", err)
	}
	folder, err := openCertsFolder(f.dir)
	if err != nil {
		return err
	}
	defer folder.close()
	authorities, err := ca.LoadAuthorities(folder.authorities())
	if err != nil {
		return process.Usagef("%w: run pentad certs init first", err)
	}
	var all []*issued
	for _, name := range names {
		one, err := f.plan(folder, authorities, identity.ID{TrustDomain: authorities.Identities.Domain(), Role: role, Name: name})
		if err != nil {
			return err
		}
		all = append(all, one)
	}
	for _, one := range all {
		if err := f.issue(cmd.OutOrStdout(), folder, authorities, one); err != nil {
			return err
		}
	}
	return nil
}

// plan checks a request, so that all errors are found before any file is written.
func (f *issueFlags) plan(folder *certsFolder, authorities *ca.Authorities, id identity.ID) (*issued, error) {
	authority := authorities.For(id.Role)
	validity, err := f.valid.within(authority)
	if err != nil {
		return nil, err
	}
	one := &issued{request: ca.Request{ID: id, Hosts: slices.Clone(f.hosts), Organizations: slices.Clone(f.groups), Validity: validity}, path: f.out}
	if err := one.request.Validate(); err != nil {
		return nil, &process.UsageError{Err: err}
	}
	if one.path == "" {
		one.path = folder.at(string(id.Role), filepath.FromSlash(id.Name))
	}
	if f.csr != "" {
		data, err := os.ReadFile(f.csr)
		if err != nil {
			return nil, process.Usagef("--csr: %w", err)
		}
		if one.key, err = identity.ParseRequest(data); err != nil {
			return nil, process.Usagef("--csr: %s: %w", f.csr, err)
		}
	}
	if err := f.compare(one, authority); err != nil {
		return nil, err
	}
	if id.Role == identity.RoleOperator && len(one.request.Organizations) == 0 {
		return nil, process.Usagef("--group: %w", apiserver.ValidateGroup(""))
	}
	for _, group := range one.request.Organizations {
		if err := apiserver.ValidateGroup(group); err != nil {
			return nil, process.Usagef("--group: %w", err)
		}
	}
	if id.Role == identity.RoleRelay {
		if shared := ca.RelayHost(id.Cluster(), id.TrustDomain); !slices.Contains(one.request.Hosts, shared) {
			one.request.Hosts = append([]string{shared}, one.request.Hosts...)
		}
	}
	return one, nil
}

// compare checks that an existing certificate matches the request, unless it is to be renewed.
func (f *issueFlags) compare(one *issued, authority *ca.Authority) error {
	exists, err := taken(one.path)
	if err != nil || !exists {
		return err
	}
	if one.there, err = readIssued(one.path, one.request.ID.Role); err != nil {
		return process.Usagef("%s is in use for something else: name another folder with --out-dir: %w", one.path, err)
	}
	if !one.request.Names(one.there.leaf()) {
		return process.Usagef("%s contains a certificate that does not belong to %s: name another folder with --out-dir", one.path, one.request.ID)
	}
	if !f.renew {
		if err := one.there.covers(one.request, authority); err != nil {
			return process.Usagef("%s: the existing certificate %w: to replace it, add --renew", one.path, err)
		}
		if one.key != nil && !samePublic(one.key, one.there.leaf().PublicKey) {
			return process.Usagef("%s: the existing certificate has another key than the request in --csr: to replace it, add --renew", one.path)
		}
	}
	if len(one.request.Hosts) == 0 {
		one.request.Hosts = one.there.hosts()
	}
	if len(one.request.Organizations) == 0 {
		one.request.Organizations = one.there.leaf().Subject.Organization
	}
	return nil
}

func samePublic(a, b crypto.PublicKey) bool {
	public, ok := a.(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(b)
}

func readIssued(path string, role identity.Role) (*certificate, error) {
	if role == identity.RoleOperator {
		return operatorOf(filepath.Join(path, "kubeconfig"))
	}
	return leafOf(filepath.Join(path, issuedFiles.Cert))
}

func (f *issueFlags) issue(out io.Writer, folder *certsFolder, authorities *ca.Authorities, one *issued) error {
	if one.there != nil && !f.renew {
		fmt.Fprintf(out, "%s: exists already, valid until %s\n", one.path, plain.Date(one.there.leaf().NotAfter))
		return nil
	}
	authority := authorities.For(one.request.ID.Role)
	var contents identity.Contents
	var err error
	if one.key == nil {
		contents, err = authority.Make(one.request)
	} else {
		contents, err = certify(authority, one)
	}
	if err != nil {
		return err
	}
	files := map[string]process.File{}
	if one.request.ID.Role == identity.RoleOperator {
		contents.CA = authorities.Identities.Root() // it signed the servers' certificates
		if files["kubeconfig"], err = folder.kubeconfig(one, contents); err != nil {
			return err
		}
	} else {
		addFiles(files, contents, issuedFiles)
	}
	if err := replaceFolder(out, one.path, files); err != nil {
		return err
	}
	id := one.request.ID
	fmt.Fprintf(out, "%s: made for %s %s%s, valid until %s\n", one.path, id.Role, id.Name, one.reached(), plain.Date(time.Now().Add(one.request.Validity)))
	switch {
	case id.Role == identity.RoleOperator:
		fmt.Fprintf(out, "Try it: pentad status --kubeconfig %s\n", filepath.Join(one.path, "kubeconfig"))
	case id.Role == identity.RoleRelay && !slices.ContainsFunc(one.request.Hosts, isAddress):
		fmt.Fprintln(out, "Data planes must dial the relay by one of these names. If they dial an address, add --host ADDRESS for each relay of the cluster.")
	}
	if one.key != nil {
		fmt.Fprintf(out, "The private key is still where the request was made: copy it into this folder as %s.\n", keyFile(one.request.ID))
	}
	return nil
}

// certify signs a certificate for the key of a certificate request.
func certify(authority *ca.Authority, one *issued) (identity.Contents, error) {
	chain, err := authority.Certify(context.Background(), one.request, one.key)
	if err != nil {
		return identity.Contents{}, &process.UsageError{Err: err}
	}
	return identity.Contents{Cert: identity.EncodeCertificates(chain...), CA: authority.Root()}, nil
}

func isAddress(host string) bool { return net.ParseIP(host) != nil }

func (one *issued) reached() string {
	if len(one.request.Hosts) == 0 {
		return ""
	}
	return ", reached as " + strings.Join(one.request.Hosts, ", ")
}

// keyFile returns the name of the key file if the key was made elsewhere.
func keyFile(id identity.ID) string {
	if id.Role == identity.RoleOperator {
		return id.Name + ".key"
	}
	return issuedFiles.Key
}

// kubeconfig returns the kubeconfig of an operator for all servers of the estate.
func (f *certsFolder) kubeconfig(one *issued, contents identity.Contents) (process.File, error) {
	known, err := f.servers()
	if err != nil {
		return process.File{}, err
	}
	if len(known.Servers) == 0 {
		return process.File{}, process.Usagef("%s lists no server: run pentad certs init with the servers' configurations", f.at("servers.yaml"))
	}
	config := client.Kubeconfig{
		User: one.request.ID.Name, Servers: known.Servers, CA: contents.CA, Cert: contents.Cert, Key: contents.Key,
	}
	if contents.Key == nil {
		config.KeyFile = keyFile(one.request.ID)
	}
	data, err := config.Encode()
	return process.File{Data: data, Mode: 0o600}, err
}
