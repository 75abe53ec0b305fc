package dev

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

// egressListener is the name under which the port of an Envoy for applications is stored.
const egressListener = "egress"

// NoEnvoy can be given instead of Envoy's executable. Then no Envoy runs, even if one is installed.
const NoEnvoy = "none"

// FindEnvoy returns the executable in the environment variable PENTAD_ENVOY, or else the installed one. It returns "" if there is none,
// or if the variable is NoEnvoy.
func FindEnvoy() string {
	if file := os.Getenv("PENTAD_ENVOY"); file == NoEnvoy {
		return ""
	} else if file != "" {
		return file
	}
	file, _ := exec.LookPath("envoy") // an error means that it isn't installed
	return file
}

// layEnvoy configures an Envoy, and a client that makes all its calls through it.
func (s *Site) layEnvoy(place Place) error {
	name := EnvoyName(place.Center)
	at, _, err := s.listen(name, egressListener, adminListener)
	if err != nil {
		return err
	}
	config, err := s.envoyConfig(name, place.Place)
	if err != nil {
		return err
	}
	text, secrets, err := bootstrap.Envoy(bootstrap.EnvoyConfig{
		Config: config, Listen: at[egressListener], Admin: at[adminListener], Secrets: s.path("config", name),
	})
	if err != nil {
		return err
	}
	spec := Spec{Name: name, Role: RoleEnvoy, Place: place.Place, Binary: s.cfg.Envoy, envoyAdmin: at[adminListener]}
	if err := s.addEnvoy(spec, text, secrets); err != nil {
		return err
	}
	s.egress, s.egressClient = at[egressListener], EnvoyClientName(place.Center)
	return s.client(Spec{Name: s.egressClient, Role: RoleEnvoy, command: RoleLoad, Place: place.Place}, place, s.egress)
}

// envoyConfig issues the certificate of an Envoy that connects to the relays of its center.
func (s *Site) envoyConfig(name string, place process.Place) (bootstrap.Config, error) {
	relays := s.Relays(place.Center)
	certs, err := s.certs.issue(name, identity.RoleWorkload, name)
	return bootstrap.Config{
		Node: name, Region: place.Region, Center: place.Center, Relays: relays, SingleRelay: len(relays) == 1,
		Certificates: &bootstrap.Certificates{Certificate: certs.Cert, Key: certs.Key, CA: certs.CA},
	}, err
}

// addEnvoy writes the files of an Envoy into a folder with its name, and adds it to the supervisor.
func (s *Site) addEnvoy(spec Spec, text []byte, secrets map[string][]byte) error {
	folder := s.path("config", spec.Name)
	file := filepath.Join(folder, "envoy.json")
	err := errors.Join(os.MkdirAll(folder, 0o755), process.ReplaceFile(file, text, 0o644))
	for name, content := range secrets {
		err = errors.Join(err, process.ReplaceFile(filepath.Join(folder, name), content, 0o644))
	}
	if err != nil {
		return err
	}
	spec.Args = []string{"--config-path", file, "--disable-hot-restart", "--concurrency", "1", "--log-level", "warning"}
	return s.supervisor.Add(spec)
}
