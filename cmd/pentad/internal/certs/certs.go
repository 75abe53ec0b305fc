// Package certs has the command pentad certs.
package certs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/cmd/pentad/internal/token"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

// Default lifetimes of certificates.
const (
	authorityLife = 3650 * day
	leafLife      = 365 * day
	day           = 24 * time.Hour
)

// NewCommand returns pentad certs.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "certs",
		Short: "Make, show and revoke the estate's certificates",
		Long: `The commands init and issue make certificates with the estate's own authorities. They need no server, and keep everything in
one folder (--dir). Its subfolder "authorities" contains keys that can sign a certificate for any process and operator: keep
that subfolder off the servers, and keep a copy of it.

With a token from "pentad token create", an agent or a relay gets its certificate from the servers, and then renews it by
itself. The commands list, revoke and restore work with all certificates, also with those from other authorities. These three
commands need a kubeconfig and a running server.

Start with "pentad certs init". docs/guides/run/certificates.md says which certificates each process needs, and how to use other
authorities.`,
		Args: cli.ExactArgs(),
	}
	cmd.AddCommand(newCertsInitCommand(), newCertsIssueCommand(), newCertsShowCommand(), token.OlderCertsInvite(), newCertsListCommand(),
		newCertsRevokeCommand(), newCertsRestoreCommand(), newCertsPodCommand())
	return cmd
}

// certsFlags are the flags of the commands that make certificates.
type certsFlags struct {
	dir   string
	valid lifetime
	renew bool
}

func (f *certsFlags) register(cmd *cobra.Command) {
	cmd.PersistentFlags().StringVar(&f.dir, "dir", "certs", "the `folder` of the authorities and of all certificates that they signed")
	cmd.PersistentFlags().Var(&f.valid, "valid", "how long the certificates are valid, such as 90d or 12h (default 365d)")
	cmd.PersistentFlags().BoolVar(&f.renew, "renew", false, "replace existing certificates; the old ones are kept beside the new ones")
}

// lifetime is a duration that can also be given in days.
type lifetime time.Duration

func (l *lifetime) Type() string { return "duration" }

func (l *lifetime) String() string { return "" }

func (l *lifetime) Set(text string) error {
	d, err := time.ParseDuration(text)
	if number, ok := strings.CutSuffix(text, "d"); ok {
		var days uint64
		days, err = strconv.ParseUint(number, 10, 15) // 90 years
		d = time.Duration(days) * day
	}
	if err != nil || d < time.Minute {
		return errors.New("must be a number of days or hours, such as 90d or 12h, and at least 1m")
	}
	*l = lifetime(d)
	return nil
}

// within returns the lifetime of a new certificate. A certificate can't outlive the authority that signs it.
func (l lifetime) within(a *ca.Authority) (time.Duration, error) {
	left := time.Until(a.Expires())
	switch {
	case left <= 0:
		return 0, process.Usagef("the authority that would sign expired at %s: make new authorities in another folder (see docs/guides/run/certificates.md)", plain.Date(a.Expires()))
	case l == 0:
		return min(leafLife, left), nil
	case time.Duration(l) > left:
		return 0, process.Usagef("--valid: %s is too long: the authority expires at %s", time.Duration(l), plain.Date(a.Expires()))
	}
	return time.Duration(l), nil
}

// certsFolder is the folder that --dir names. A lock lets only one command at a time use it.
type certsFolder struct {
	path string
	lock *os.File
}

func openCertsFolder(path string) (*certsFolder, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, &process.UsageError{Err: err}
	}
	lock, err := system.OpenDirectoryLock(path)
	if err != nil {
		return nil, &process.UsageError{Err: err}
	}
	if err := system.TryLock(lock); err != nil {
		_ = lock.Close()
		return nil, process.Usagef("another pentad certs command is using folder %s: try again when it has ended", path)
	}
	return &certsFolder{path: path, lock: lock}, nil
}

func (f *certsFolder) close() { _ = f.lock.Close() }

func (f *certsFolder) at(parts ...string) string {
	return filepath.Join(append([]string{f.path}, parts...)...)
}

func (f *certsFolder) authorities() string { return f.at("authorities") }

// estateServers is the content of servers.yaml: the servers that new kubeconfigs contain. Operators may edit this file.
type estateServers struct {
	Servers []client.KubeconfigServer `json:"servers"`
}

// Validate checks that each server has the name and the address that a kubeconfig needs.
func (e *estateServers) Validate() error {
	var errs []error
	for i, server := range e.Servers {
		errs = append(errs, process.Required(fmt.Sprintf("servers[%d].name", i), server.Name),
			process.Address(fmt.Sprintf("servers[%d].api", i), server.API))
	}
	return errors.Join(errs...)
}

func (f *certsFolder) servers() (*estateServers, error) {
	list := &estateServers{}
	err := process.LoadConfig(f.at("servers.yaml"), list)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return list, err
}

func (f *certsFolder) writeServers(list *estateServers) error {
	data, err := yaml.Marshal(list)
	if err != nil {
		return err
	}
	return process.ReplaceFile(f.at("servers.yaml"), data, 0o644)
}

// replacedMark marks the names of folders that were replaced by newer ones.
const replacedMark = ".replaced-"

// taken reports whether a folder exists and is not empty.
func taken(path string) (bool, error) {
	entries, err := os.ReadDir(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, &process.UsageError{Err: err}
	}
	return len(entries) > 0, nil
}

// leafOf reads a certificate and its chain from a file.
func leafOf(path string) (*certificate, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	certs, err := identity.ParseCertificates(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &certificate{chain: certs}, nil
}

// covers checks that an existing certificate matches the request. Its errors continue a sentence that begins with "the existing
// certificate".
func (c *certificate) covers(r ca.Request, a *ca.Authority) error {
	leaf := c.leaf()
	if !r.Names(leaf) {
		return fmt.Errorf("does not belong to %s", r.ID)
	}
	if err := a.Verify(c.chain, leaf.NotBefore); err != nil {
		return errors.New("was signed by another authority")
	}
	for _, host := range r.Hosts {
		if !slices.Contains(c.hosts(), host) {
			return fmt.Errorf("is not valid for host %s", host)
		}
	}
	for _, group := range r.Organizations {
		if !slices.Contains(leaf.Subject.Organization, group) {
			return fmt.Errorf("is for group %q, not %q", leaf.Subject.Organization, group)
		}
	}
	if time.Now().After(leaf.NotAfter) {
		return fmt.Errorf("expired at %s", plain.Date(leaf.NotAfter))
	}
	return nil
}
