package relay

import (
	"errors"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
)

// Check reads the files that a valid configuration names, as the process does, and changes nothing. It also returns what it could not check.
func (c *Config) Check() (unchecked []string, err error) {
	unchecked, err = c.Join.Check(c.DataDir, string(identity.RoleRelay)+"/"+c.Cluster+"/"+c.Name, c.loadIdentity)
	return unchecked, errors.Join(err, c.Upstreams.CheckFiles())
}

// loadIdentity reads the certificate, and checks that it was issued to this process.
func (c *Config) loadIdentity() (*identity.Source, error) {
	source, err := identity.Load(c.certificateFiles())
	if err != nil {
		return nil, process.Usagef("certificates: %w", err)
	}
	want := identity.ID{TrustDomain: source.ID().TrustDomain, Role: identity.RoleRelay, Name: c.Cluster + "/" + c.Name}
	if source.ID() != want {
		return nil, process.Usagef("certificates.cert: %s is for %s, this relay is %s", c.Certificates.Cert, source.ID(), want)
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
