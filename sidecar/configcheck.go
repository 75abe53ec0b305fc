package sidecar

import (
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
)

// Check reads the files that a valid configuration names, as the process does, and changes nothing. It also returns what it could not check.
func (c *Config) Check() (unchecked []string, err error) {
	if c.Guard != nil || len(c.Stores) > 0 {
		unchecked = append(unchecked, "whether guard.service and the stores are declared")
	}
	if c.Pod != nil {
		return append(unchecked, "pod: the token, and the certificate that the agent gives for it"), nil
	}
	return unchecked, identity.Check(c.loadIdentity)
}

// loadIdentity reads the certificate, and checks that it was issued to this process.
func (c *Config) loadIdentity() (*identity.Source, error) {
	source, err := identity.Load(c.certificateFiles())
	if err != nil {
		return nil, process.Usagef("certificates: %w", err)
	}
	if role := source.ID().Role; role != identity.RoleWorkload {
		return nil, process.Usagef("certificates.cert: %s is for %s: it must be the certificate of a workload", c.Certificates.Cert, source.ID())
	}
	if cell, _ := cellOf(source.ID()); c.Guard != nil && cell == "" {
		return nil, process.Usagef("guard: the certificate is for %s: it must be for a cell, as in workload/cell/rz01.hz-a", source.ID())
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
