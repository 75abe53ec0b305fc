package keeper

import (
	"errors"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/keeper/link"
)

// Check reads the files that a valid configuration names, as the process does, and changes nothing. It also returns what it could not check.
func (c *Config) Check() (unchecked []string, err error) {
	if c.User != "" {
		_, err = c.account()
		unchecked = append(unchecked, "whether the user "+c.User+" may read the files, unless that user runs this check")
	}
	unchecked = append(unchecked, "the database, its command, and the driver's passwords and certificates: a reload of the keeper tries them")
	return unchecked, errors.Join(err, identity.Check(c.loadIdentity))
}

// loadIdentity reads the certificate, and checks that it was issued to this process.
func (c *Config) loadIdentity() (*identity.Source, error) {
	source, err := identity.Load(c.certificateFiles())
	if err != nil {
		return nil, process.Usagef("certificates: %w", err)
	}
	if id, want := source.ID(), link.Name(c.Store, c.Center); id.Role != identity.RoleWorkload || id.Name != want {
		return nil, process.Usagef("certificates.cert: %s is for %s: it must be for workload/%s", c.Certificates.Cert, id.RoleName(), want)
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
