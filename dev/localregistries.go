package dev

import (
	"errors"
	"io/fs"
	"os"

	"pentad.dev/pentad/process"
)

const registriesSettings = `# What all agents of this estate may use for Registry objects. They read this file every second. See docs/guides/connect/registries.md.
allow: [127.0.0.0/8, "::1/128"]
# credentials:
# - {name: consul, addresses: ["127.0.0.1:8500"], plaintext: true, tokenFile: consul-token}
`

// RegistriesFile returns the path of the agents' settings for Registry objects. See Config.LocalRegistries.
func (s *Site) RegistriesFile() string { return s.path("registries.yaml") }

// writeRegistriesFile writes the file unless it exists, because the user may have added credentials.
func (s *Site) writeRegistriesFile() error {
	if _, err := os.Stat(s.RegistriesFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return process.ReplaceFile(s.RegistriesFile(), []byte(registriesSettings), 0o600)
}
