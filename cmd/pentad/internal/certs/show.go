package certs

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/federation/apiserver"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
)

func newCertsShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show FILE ...",
		Short: "Show the owner, the authority and the end of certificates, and what is wrong with them",
		Long: `Show for each certificate its owner, the authority that signed it, when it expires, and what is wrong with it.

A file may contain certificates, a key or a kubeconfig. It may also be the configuration of a server, an agent or a relay: then
the command checks the files that it names as that process does, so run it in the folder in which you start the process. If
you name a folder, the command reads all files in it. To check that a certificate, its key and its authority belong together,
name them together.

Exit status: 0 no problem was found, 1 something is wrong, 2 a file can't be read.`,
		Example: "  pentad certs show server.yaml\n  pentad certs show tls.crt tls.key ca.crt",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return process.Usagef("name a file or a folder (see %s --help)", cmd.CommandPath())
			}
			var files []string
			for _, arg := range args {
				below, err := filesBelow(arg)
				if err != nil {
					return err
				}
				files = append(files, below...)
			}
			found, err := checkCertificates(files, time.Now())
			if err != nil {
				return err
			}
			return errors.Join(cli.Print(cmd, found, cli.Buffered(writeFindings)), problemsIn(found))
		},
	}
	cli.OutputFlag(cmd)
	return cmd
}

func filesBelow(path string) (files []string, err error) {
	err = filepath.WalkDir(path, func(at string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && strings.Contains(entry.Name(), replacedMark):
			return filepath.SkipDir
		case !entry.IsDir() && entry.Name() != system.DirectoryLockFile:
			files = append(files, at)
		}
		return nil
	})
	if err != nil {
		return nil, &process.UsageError{Err: err}
	}
	return files, nil
}

// certificate is a certificate with the chain that follows it in its file.
type certificate struct {
	path  string
	chain []*x509.Certificate
}

func (c *certificate) leaf() *x509.Certificate { return c.chain[0] }

func (c *certificate) hosts() []string {
	hosts := slices.Clone(c.leaf().DNSNames)
	for _, ip := range c.leaf().IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// privateKey is a private key, with the file that contains it.
type privateKey struct {
	path string
	key  crypto.Signer
}

// set is the content of files that belong together.
type set struct {
	certificates []*certificate
	keys         []privateKey
	authorities  []*x509.Certificate
	// exact says that the only certificate must match the only key, and that one of the authorities must have signed it.
	exact bool
	// whose is the process that uses the certificate, as ROLE NAME. Empty: any process.
	whose string
}

// finding describes a certificate, or a private key that belongs to none.
type finding struct {
	File string `json:"file"`
	// Owner is empty for a key.
	Owner       string    `json:"owner,omitempty"`
	Issuer      string    `json:"issuer,omitempty"`
	Expires     time.Time `json:"expires,omitzero"`
	DaysLeft    int       `json:"daysLeft"`
	ExpiresSoon bool      `json:"expiresSoon,omitempty"`
	Hosts       []string  `json:"hosts,omitempty"`
	Problems    []string  `json:"problems,omitempty"`
}

func writeFindings(b *bytes.Buffer, found []finding) {
	for _, f := range found {
		if f.Owner == "" {
			fmt.Fprintf(b, "%s: a private key\n", f.File)
		} else {
			fmt.Fprintf(b, "%s: %s, signed by %q, valid until %s (%d days)\n", f.File, f.Owner, f.Issuer, plain.Date(f.Expires), f.DaysLeft)
		}
		if len(f.Hosts) > 0 {
			fmt.Fprintf(b, "  reached as %s\n", strings.Join(f.Hosts, ", "))
		}
		if f.ExpiresSoon {
			fmt.Fprintln(b, "  SOON: it expires soon: renew it")
		}
		for _, what := range f.Problems {
			fmt.Fprintf(b, "  WRONG: %s\n", what)
		}
	}
}

// problemsIn returns an error that counts the problems, if there are any.
func problemsIn(found []finding) error {
	wrong := 0
	for _, f := range found {
		wrong += len(f.Problems)
	}
	if wrong > 0 {
		return fmt.Errorf("problems found: %d", wrong)
	}
	return nil
}

func checkCertificates(paths []string, now time.Time) (found []finding, err error) {
	loose := &set{}
	sets := []*set{loose}
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, &process.UsageError{Err: err}
		}
		more, err := loose.read(path, data)
		if err != nil {
			return nil, process.Usagef("%s: %w", path, err)
		}
		sets = append(sets, more...)
	}
	known := map[string]bool{}
	for _, s := range sets {
		for _, c := range s.certificates {
			if c.leaf().IsCA && known[string(c.leaf().Raw)] { // each certificate that it signed has a copy beside it
				continue
			}
			known[string(c.leaf().Raw)] = true
			found = append(found, s.describe(c, now))
		}
		for _, key := range s.keys {
			if !s.exact && len(s.certificates) > 0 && !slices.ContainsFunc(s.certificates, func(c *certificate) bool { return identity.Matches(c.leaf(), key.key) }) {
				found = append(found, finding{File: key.path, Problems: []string{"none of the certificates belongs to this key"}})
			}
		}
	}
	if len(found) == 0 {
		return nil, process.Usagef("%s: no certificate found: name the certificate together with its key", strings.Join(paths, ", "))
	}
	return found, nil
}

// read adds the content of a file. For a configuration or a kubeconfig it returns separate sets instead.
func (s *set) read(path string, data []byte) ([]*set, error) {
	if !bytes.Contains(data, []byte("-----BEGIN")) {
		var config configuration
		if yamlfile.Default().Unmarshal(data, &config) == nil {
			if sets, err := config.sets(path); len(sets) > 0 || err != nil {
				return sets, err
			}
		}
		if filepath.Base(path) == "servers.yaml" { // pentad certs init wrote it; it has no certificates
			return nil, nil
		}
	}
	certs, err := identity.ParseCertificates(data)
	key, keyErr := identity.ParseKey(data)
	if err != nil && keyErr != nil {
		return nil, err
	}
	if keyErr == nil {
		s.keys = append(s.keys, privateKey{path, key})
	}
	if len(certs) == 0 {
		return nil, nil
	}
	chain := slices.Clone(certs)
	if i := slices.IndexFunc(certs, func(c *x509.Certificate) bool { return !c.IsCA }); i > 0 {
		chain[0], chain[i] = chain[i], chain[0]
	}
	if chain[0].IsCA {
		s.authorities = append(s.authorities, certs...)
		for _, authority := range certs {
			s.certificates = append(s.certificates, &certificate{path: path, chain: []*x509.Certificate{authority}})
		}
		return nil, nil
	}
	s.certificates = append(s.certificates, &certificate{path: path, chain: chain})
	return nil, nil
}

// configuration has the fields about certificates from the configurations of all processes, and from kubeconfigs.
type configuration struct {
	Name             string          `json:"name"`
	Cluster          string          `json:"cluster"`
	Certificates     *identity.Files `json:"certificates"`
	RaftCertificates *identity.Files `json:"raftCertificates"`
	APIClientCA      string          `json:"apiClientCA"`
	Signing          *server.Signing `json:"signing"`
	// Join is set if the servers sign the certificate. It is then in DataDir.
	Join    *join.Config `json:"join"`
	DataDir string       `json:"dataDir"`
	Users   []struct {
		Name string `json:"name"`
		User struct {
			Cert     string `json:"client-certificate-data"`
			Key      string `json:"client-key-data"`
			CertFile string `json:"client-certificate"`
			KeyFile  string `json:"client-key"`
		} `json:"user"`
	} `json:"users"`
}

// whose returns the process that the configuration belongs to, as ROLE NAME.
func (c *configuration) whose() string {
	switch {
	case c.RaftCertificates != nil:
		return string(identity.RoleServer) + " " + c.Name
	case c.Cluster != "" && c.Name != "":
		return string(identity.RoleRelay) + " " + c.Cluster + "/" + c.Name
	case c.Cluster != "":
		return string(identity.RoleAgent) + " " + c.Cluster
	}
	return ""
}

func (c *configuration) sets(path string) ([]*set, error) {
	var sets []*set
	if c.Join != nil && c.RaftCertificates == nil { // in a server's configuration, join has another meaning
		files := join.Files(c.DataDir)
		c.Certificates = &files
	}
	for _, files := range []*identity.Files{c.Certificates, c.RaftCertificates} {
		if files == nil {
			continue
		}
		s := &set{exact: true, whose: c.whose()}
		for _, file := range slices.Compact([]string{files.Cert, files.Key, files.CA}) {
			data, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			if _, err := s.read(file, data); err != nil {
				return nil, fmt.Errorf("%s: %w", file, err)
			}
		}
		sets = append(sets, s)
	}
	alone := [][]string{}
	if c.APIClientCA != "" {
		alone = append(alone, []string{c.APIClientCA})
	}
	if c.Signing != nil {
		alone = append(alone, []string{c.Signing.Cert, c.Signing.Key})
	}
	for _, files := range alone {
		s := &set{}
		for _, file := range files {
			data, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			if _, err := s.read(file, data); err != nil {
				return nil, fmt.Errorf("%s: %w", file, err)
			}
		}
		sets = append(sets, s)
	}
	for _, user := range c.Users {
		cert, key, err := content(path, user.User.Cert, user.User.CertFile, user.User.Key, user.User.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("user %q: %w", user.Name, err)
		}
		s := &set{exact: true}
		for _, data := range [][]byte{cert, key} {
			if data == nil {
				continue
			}
			if _, err := s.read(path, data); err != nil {
				return nil, fmt.Errorf("user %q: %w", user.Name, err)
			}
		}
		sets = append(sets, s)
	}
	return sets, nil
}

// content returns the certificate and the key of a user in a kubeconfig. The key may be missing if the kubeconfig names a file.
func content(path, certData, certFile, keyData, keyFile string) (cert, key []byte, err error) {
	read := func(data, file string) ([]byte, error) {
		switch {
		case data != "":
			return base64.StdEncoding.DecodeString(data)
		case file == "":
			return nil, errors.New("the kubeconfig has no client certificate and key")
		case !system.IsAbs(file):
			file = filepath.Join(filepath.Dir(path), file)
		}
		return os.ReadFile(file)
	}
	if cert, err = read(certData, certFile); err != nil {
		return nil, nil, err
	}
	if key, err = read(keyData, keyFile); errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return cert, key, err
}

// operatorOf returns the client certificate in a kubeconfig.
func operatorOf(path string) (*certificate, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var config configuration
	if err := yamlfile.Default().Unmarshal(data, &config); err != nil {
		return nil, err
	}
	sets, err := config.sets(path)
	if err != nil {
		return nil, err
	}
	if len(sets) != 1 || len(sets[0].certificates) != 1 {
		return nil, errors.New("the kubeconfig must have exactly one client certificate")
	}
	return sets[0].certificates[0], nil
}

// describe returns a certificate's details and problems.
func (s *set) describe(c *certificate, now time.Time) finding {
	leaf := c.leaf()
	owner, wrong := ownerOf(leaf)
	f := finding{File: c.path, Owner: owner, Issuer: leaf.Issuer.CommonName, Expires: leaf.NotAfter, DaysLeft: int(leaf.NotAfter.Sub(now) / day), Hosts: c.hosts()}
	if id, err := identity.FromCertificate(leaf); err == nil && !leaf.IsCA && s.whose != "" && s.whose != string(id.Role)+" "+id.Name {
		wrong = append(wrong, "the configuration belongs to "+s.whose+": each process needs its own certificate")
	}
	wrong = append(wrong, s.mismatches(c)...)
	switch {
	case now.After(leaf.NotAfter):
		wrong = append(wrong, "it has expired: renew it")
	case now.Before(leaf.NotBefore):
		wrong = append(wrong, fmt.Sprintf("it is not valid before %s: check this machine's clock, which says %s", plain.Date(leaf.NotBefore), plain.Date(now)))
	case identity.EndsSoon(leaf, now):
		f.ExpiresSoon = true
	}
	f.Problems = wrong
	return f
}

// ownerOf returns the process, the operator or the authority that a certificate belongs to, and what is wrong with its names.
func ownerOf(cert *x509.Certificate) (owner string, wrong []string) {
	groups := slices.DeleteFunc(slices.Clone(cert.Subject.Organization), func(o string) bool { return apiserver.ValidateGroup(o) != nil })
	id, err := identity.FromCertificate(cert)
	switch {
	case cert.IsCA:
		return fmt.Sprintf("authority %q", cert.Subject.CommonName), nil
	case err != nil && len(groups) > 0: // operators need no URI name
		return fmt.Sprintf("operator %s, group %s", cert.Subject.CommonName, strings.Join(groups, ", ")), nil
	case err != nil && len(cert.URIs) == 0:
		return fmt.Sprintf("%q, which is not an identity of Pentad", cert.Subject.CommonName),
			[]string{"it has no URI name (SAN): a process needs exactly one, such as spiffe://DOMAIN/agent/CLUSTER; an operator needs O=" + apiserver.AdminGroup + ", " + apiserver.ViewerGroup + " or " + apiserver.TeamPrefix + "SERVICE"}
	case err != nil:
		return fmt.Sprintf("%q, which is not an identity of Pentad", cert.Subject.CommonName), []string{err.Error()}
	case id.Role == identity.RoleOperator && len(groups) == 0:
		wrong = []string{fmt.Sprintf("its O is %q: the API grants rights only to %s, %s and %sSERVICE, unless a Tenant or the Estate lists the group",
			cert.Subject.Organization, apiserver.AdminGroup, apiserver.ViewerGroup,
			apiserver.TeamPrefix)}
	case id.Role == identity.RoleOperator:
		return fmt.Sprintf("operator %s, group %s", id.Name, strings.Join(groups, ", ")), nil
	}
	return fmt.Sprintf("%s %s of %s", id.Role, id.Name, id.TrustDomain), wrong
}

// mismatches checks the certificate against the keys and authorities in the set.
func (s *set) mismatches(c *certificate) (wrong []string) {
	leaf := c.leaf()
	if leaf.IsCA {
		return nil
	}
	if len(s.keys) > 0 && !slices.ContainsFunc(s.keys, func(key privateKey) bool { return identity.Matches(leaf, key.key) }) {
		wrong = append(wrong, fmt.Sprintf("its key is not in %s: each certificate has its own key", s.keys[0].path))
	}
	if len(s.authorities) == 0 {
		return wrong
	}
	roots, between := x509.NewCertPool(), x509.NewCertPool()
	for _, authority := range s.authorities {
		roots.AddCert(authority)
	}
	for _, authority := range c.chain[1:] {
		between.AddCert(authority)
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: between, CurrentTime: leaf.NotBefore, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	if _, err := leaf.Verify(options); err != nil {
		wrong = append(wrong, fmt.Sprintf("none of the given authorities signed it: %s", authorityNames(s.authorities)))
	}
	return wrong
}

func authorityNames(authorities []*x509.Certificate) string {
	var names []string
	for _, authority := range authorities {
		names = append(names, fmt.Sprintf("%q", authority.Subject.CommonName))
	}
	return strings.Join(names, ", ")
}
