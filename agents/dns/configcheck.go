package dns

import (
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
)

// Check reads the files that a valid configuration names, as the process does, and changes nothing. It also returns what it could not check.
func (c *Config) Check() (unchecked []string, err error) {
	return c.Join.Check(c.DataDir, c.id("").RoleName(), c.loadIdentity)
}

// loadIdentity reads the certificate, and checks that it was issued to this process.
func (c *Config) loadIdentity() (*identity.Source, error) {
	source, err := identity.Load(c.Certificates)
	if err != nil {
		return nil, process.Usagef("certificates: %w", err)
	}
	if id, want := source.ID(), c.id(source.ID().TrustDomain); id != want {
		return nil, process.Usagef("certificates.cert: %s belongs to %s, but this DNS server needs the certificate of %s", c.Certificates.Cert, id, want)
	}
	return source, nil
}
