package registries

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"path/filepath"
	"reflect"
	"slices"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
)

// access is what the agent's files give one Registry at one moment. If two are deeply equal, a client needs no change.
type access struct {
	// server is the part of the spec that the access was checked for.
	server  server
	allowed outbound.AllowList
	// named is nil if the Registry has no credentials.
	named *Credentials
	// login, ca, cert and key are the contents of the files.
	login         registry.Credentials
	ca, cert, key string
	// refusal says why the Registry can't connect. It is empty if it can.
	refusal string
	// mistake is a mistake in the file of the settings. It is only for the agent's log: it can quote a password that was put into the file,
	// and every viewer of the API reads the refusal.
	mistake string
}

// server says where a spec sends which credentials.
type server struct {
	addresses   []string
	tls         bool
	credentials string
}

func serverOf(spec *v1alpha1.RegistrySpec) server {
	return server{spec.Addresses, spec.TLS, spec.Credentials}
}

// readAccess reads the settings, and the files of the credentials that a spec names.
func (c *Config) readAccess(spec *v1alpha1.RegistrySpec) *access {
	a := &access{server: serverOf(spec)}
	settings, dir, err := c.readSettings()
	if err != nil {
		a.mistake, a.refusal = err.Error(), fmt.Sprintf("registriesFile: the agent can't use %s: its log says why", c.SettingsFile)
		return a
	}
	a.allowed, err = outbound.ParseAllowList(settings.Allow)
	if err == nil && spec.Credentials != "" {
		if err = a.find(settings, spec); err == nil {
			err = a.readFiles(dir)
		}
	}
	if err != nil {
		a.refusal = err.Error()
	}
	return a
}

// readSettings returns the current settings, and the folder that their relative paths begin in.
func (c *Config) readSettings() (_ *Settings, dir string, _ error) {
	if c.Settings != nil {
		return c.Settings, "", nil
	}
	settings := &Settings{}
	if c.SettingsFile == "" {
		return settings, "", nil
	}
	text, err := outbound.ReadText(c.SettingsFile)
	if errors.Is(err, fs.ErrNotExist) {
		return settings, "", nil
	}
	if err == nil {
		err = process.ParseConfig(c.SettingsFile, []byte(text), settings)
	}
	return settings, filepath.Dir(c.SettingsFile), err
}

// find finds the credentials of a spec, and checks that its addresses may receive them.
func (a *access) find(settings *Settings, spec *v1alpha1.RegistrySpec) error {
	i := slices.IndexFunc(settings.Credentials, func(c Credentials) bool { return c.Name == spec.Credentials })
	if i < 0 {
		return fmt.Errorf("spec.credentials: the agent's configuration has no credentials called %q: add them to registries.credentials there", spec.Credentials)
	}
	a.named = &settings.Credentials[i]
	for i, address := range spec.Addresses {
		if err := a.named.check(address); err != nil {
			return fmt.Errorf("spec.addresses[%d]: %w", i, err)
		}
	}
	if !spec.TLS && !a.named.Plaintext {
		return fmt.Errorf("spec.tls: the credentials %q need TLS: set it to true, or give them plaintext: true in the agent's configuration", spec.Credentials)
	}
	return nil
}

func (a *access) readFiles(dir string) error {
	a.login.Username = a.named.Username
	for _, f := range []struct {
		field, path string
		content     *string
	}{
		{"tokenFile", a.named.TokenFile, &a.login.Token}, {"passwordFile", a.named.PasswordFile, &a.login.Password},
		{"ca", a.named.CA, &a.ca}, {"cert", a.named.Cert, &a.cert}, {"key", a.named.Key, &a.key},
	} {
		if f.path == "" {
			continue
		}
		if !system.IsAbs(f.path) {
			f.path = filepath.Join(dir, f.path)
		}
		var err error
		if *f.content, err = outbound.ReadText(f.path); err != nil {
			return fmt.Errorf("credentials %q: %s: %w", a.named.Name, f.field, err)
		}
	}
	return nil
}

// tls returns the settings of connections with TLS.
func (a *access) tls() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if a.ca != "" {
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM([]byte(a.ca)) {
			return nil, fmt.Errorf("credentials %q: ca: %s has no certificate in PEM", a.named.Name, a.named.CA)
		}
	}
	if a.cert != "" {
		pair, err := tls.X509KeyPair([]byte(a.cert), []byte(a.key))
		if err != nil {
			return nil, fmt.Errorf("credentials %q: cert and key: %w", a.named.Name, err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// connection returns what an adapter needs, except Self, Pace and Log.
func (a *access) connection(spec *v1alpha1.RegistrySpec, cfg *Config) (c registry.Connection, err error) {
	if !reflect.DeepEqual(a.server, serverOf(spec)) {
		return c, errors.New("the Registry has changed") // the caller is about to be stopped
	}
	if a.refusal != "" {
		return c, errors.New(a.refusal)
	}
	c = registry.Connection{Spec: spec, Credentials: a.login, Dial: func(ctx context.Context, address string) (net.Conn, error) {
		if a.named != nil && !cfg.broken.anyAddress.Active() {
			if err := a.named.check(address); err != nil {
				return nil, err
			}
		}
		return cfg.Network.Dial(ctx, address, a.allowed)
	}}
	// An adapter would report the refusal of Dial as a registry that doesn't answer.
	for i, address := range spec.Addresses {
		if literal, err := netip.ParseAddrPort(address); err == nil {
			if err := a.allowed.Check(literal.Addr()); err != nil {
				return registry.Connection{}, fmt.Errorf("spec.addresses[%d]: %w, in the section registries of the agent's configuration", i, err)
			}
		}
	}
	if spec.TLS {
		c.TLS, err = a.tls()
	}
	return c, err
}
