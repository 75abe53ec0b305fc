package agents

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"pentad.dev/pentad/agents/internal/entries"
	"pentad.dev/pentad/agents/internal/hooks"
	"pentad.dev/pentad/agents/internal/storehooks"
	"pentad.dev/pentad/agents/queries"
	"pentad.dev/pentad/agents/registries"
	"pentad.dev/pentad/agents/vm"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
)

// Check reads the files that a valid configuration names, as the process does, and changes nothing. It also returns what it could not check.
func (c *Config) Check() (unchecked []string, err error) {
	if c.Kubernetes == nil || c.Join == nil {
		unchecked, err = c.Join.Check(c.DataDir, string(identity.RoleAgent)+"/"+c.Cluster, c.loadIdentity)
	}
	if c.Kubernetes != nil {
		unchecked = append(unchecked, "kubernetes: the access to the cluster, and the certificate or join token that is stored there")
	}
	add := func(field string, failure error) {
		if failure != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", field, failure))
		}
	}
	optional := func(field, path string, check func(string) error) {
		switch _, failure := os.Stat(path); {
		case path == "":
		case errors.Is(failure, fs.ErrNotExist):
			unchecked = append(unchecked, fmt.Sprintf("%s: %s doesn't exist: the agent starts without it, and reads it when it appears", field, path))
		default:
			add(field, check(path))
		}
	}
	for i, s := range c.Sources {
		if file, ok := s.Settings.(*vm.Settings); ok {
			optional(fmt.Sprintf("sources[%d].path", i), file.Path, vm.CheckFile)
		}
	}
	if c.Registries != nil {
		add("registries", c.Registries.CheckFiles(""))
	}
	optional("registriesFile", c.RegistriesFile, func(path string) error {
		settings, err := registries.LoadSettings(path)
		if err != nil {
			return err
		}
		return settings.CheckFiles(filepath.Dir(path))
	})
	add("prometheus", queries.Runner{Config: c.Prometheus}.CheckFiles())
	optional("prometheusFile", c.PrometheusFile, func(path string) error { return queries.Runner{File: path}.CheckFiles() })
	optional("hooksFile", c.HooksFile, func(path string) error { _, err := hooks.Load(path); return err })
	optional("entriesFile", c.EntriesFile, entries.CheckFile)
	optional("storesFile", c.StoresFile, storehooks.CheckFile)
	return unchecked, err
}

// loadIdentity reads the certificate, and checks that it was issued to this process.
func (c *Config) loadIdentity() (*identity.Source, error) {
	source, err := identity.Load(c.certificateFiles())
	if err != nil {
		return nil, process.Usagef("certificates: %w", err)
	}
	id := source.ID()
	if want := (identity.ID{TrustDomain: id.TrustDomain, Role: identity.RoleAgent, Name: c.Cluster}); id != want {
		return nil, process.Usagef("certificates.cert: %s belongs to %s, but this agent is %s: use the certificate of this agent", c.Certificates.Cert, id, want)
	}
	return source, nil
}

// certificateFiles returns the files of the certificate in use.
func (c *Config) certificateFiles() identity.Files {
	if c.Renew {
		return join.Newest(c.Certificates, c.DataDir)
	}
	return c.Certificates
}
