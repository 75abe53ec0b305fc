package join

import (
	"errors"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
)

// ValidateRenew checks the field renew of a configuration. c may be nil.
func (c *Config) ValidateRenew(renew bool) error {
	if c != nil && renew {
		return errors.New("renew: must not be set together with join, which renews the certificate already")
	}
	return nil
}

// Newest returns the files that a process with the field renew uses. given are those in its configuration, and dataDir has the renewed
// ones. The given files apply until a renewal, and again when an operator puts a later certificate there. Newest changes nothing.
func Newest(given identity.Files, dataDir string) identity.Files {
	kept := Files(dataDir)
	renewed, err := identity.Load(kept)
	if err != nil {
		return given
	}

	first, err := identity.Load(given)
	if err != nil {
		return kept // the first certificate is no longer needed
	}

	now := time.Now()
	later := first.Certificate().NotBefore.After(renewed.Certificate().NotBefore)
	outlives := renewed.InForce(now) != nil && first.InForce(now) == nil
	if first.ID() != renewed.ID() || later || outlives {
		return given
	}
	return kept
}

// Adopt copies the newest certificate into the data directory, where a Renewal replaces it. It returns the files there.
func Adopt(given identity.Files, dataDir string) (identity.Files, error) {
	f := folderIn(dataDir)
	if Newest(given, dataDir) == f.files() {
		return f.files(), nil
	}

	contents, err := given.Read()
	if err != nil {
		return given, process.Usagef("certificates: %w", err)
	}
	return f.files(), f.write(contents)
}
