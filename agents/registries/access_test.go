package registries

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/process/suite"
)

// errDialed is the result of each dial that gets past the checks. No test here opens a connection.
var errDialed = errors.New("dialed")

// connect returns the connection of a Registry with some settings. The name local.test has a loopback address.
func connect(m *member, settings string, edit func(*v1alpha1.RegistrySpec)) (registry.Connection, error) {
	m.write("registries.yaml", settings)
	m.write("secret", "s3cret\n")
	m.cfg.Network = &outbound.Network{
		Lookup: func(_ context.Context, _, host string) ([]netip.Addr, error) {
			if host == "local.test" {
				return []netip.Addr{netip.MustParseAddr("127.0.0.1")}, nil
			}
			return []netip.Addr{netip.MustParseAddr("192.0.2.1")}, nil
		},
		Connect: func(context.Context, string, string) (net.Conn, error) { return nil, errDialed },
	}
	spec := &imported("old", func(s *v1alpha1.RegistrySpec) { s.Credentials, s.TLS = "c", true }, edit).Spec
	return m.cfg.readAccess(spec).connection(spec, &m.cfg)
}

const token = "credentials: [{name: c, addresses: ['old.test:8500', 'nacos.test:*'], tokenFile: secret}]"

func unchanged(*v1alpha1.RegistrySpec) {}

func TestARegistryGetsOnlyWhatTheSettingsAllow(t *testing.T) {
	onLoopback := func(s *v1alpha1.RegistrySpec) { s.Credentials, s.Addresses[0] = "", "127.0.0.1:8500" }
	plain := func(s *v1alpha1.RegistrySpec) { s.TLS = false }
	for _, c := range []struct {
		settings string
		edit     func(*v1alpha1.RegistrySpec)
		want     string
	}{
		{token, unchanged, "<nil>"},
		{token, func(s *v1alpha1.RegistrySpec) { s.Addresses = append(s.Addresses, "thief.test:8500") }, `spec.addresses[1]: "thief.test:8500" may not receive`},
		{token, plain, "spec.tls"},
		{strings.Replace(token, "name: c", "name: c, plaintext: true", 1), plain, "<nil>"},
		{strings.Replace(token, "secret", "missing", 1), unchanged, `credentials "c": tokenFile: open`},
		{strings.Replace(token, "tokenFile", "ca", 1), unchanged, "has no certificate in PEM"},
		{"credentials: s3cret", unchanged, "registriesFile: the agent can't use"},
		{token, onLoopback, "add 127.0.0.1/32 to allow"},
		{"allow: [127.0.0.1/32]", onLoopback, "<nil>"},
	} {
		_, err := connect(newMember(t), c.settings, c.edit)
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got %q, want %q and no secret", c.settings, got, c.want)
		}
	}
}

// dialsOnlyAllowed returns an error if an adapter can send credentials to an address that a registry names, such as in a redirect.
func dialsOnlyAllowed(t *testing.T, broken breakage) (errs error) {
	m := newMember(t)
	m.cfg.broken = broken
	c, err := connect(m, token, unchanged)
	check(t, err)
	for address, want := range map[string]bool{
		"old.test:8500": true, "OLD.test:8500": true, "nacos.test:9848": true, "old.test:8501": false, "thief.test:8500": false, "old.test": false,
	} {
		if _, err := c.Dial(t.Context(), address); errors.Is(err, errDialed) != want {
			errs = errors.Join(errs, fmt.Errorf("%s: got %v, want a dial: %v", address, err, want))
		}
	}
	return errs
}

func TestCredentialsGoOnlyToTheirAddresses(t *testing.T) { check(t, dialsOnlyAllowed(t, breakage{})) }

func TestPlantedLeakOfCredentialsIsFound(t *testing.T) {
	suite.Planted(t)
	if dialsOnlyAllowed(t, breakage{anyAddress: true}) == nil {
		t.Error("the bug is not found")
	}
}

func TestANameOfALoopbackAddressNeedsTheAllowList(t *testing.T) {
	for settings, want := range map[string]bool{"allow: []": false, "allow: [127.0.0.0/8]": true} {
		c, err := connect(newMember(t), settings, func(s *v1alpha1.RegistrySpec) { s.Credentials = "" })
		check(t, err)
		if _, err := c.Dial(t.Context(), "local.test:8500"); errors.Is(err, errDialed) != want {
			t.Errorf("%s: got %v, want a dial: %v", settings, err, want)
		}
	}
}

func TestAllFilesOfCredentialsReachTheAdapter(t *testing.T) {
	public, private, err := ed25519.GenerateKey(nil)
	check(t, err)
	cert, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	check(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	check(t, err)
	m := newMember(t)
	m.write("cert.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})))
	m.write("key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	c, err := connect(m, `credentials: [{name: c, addresses: ['old.test:8500'], username: me, passwordFile: secret, tokenFile: secret,
  ca: cert.pem, cert: cert.pem, key: key.pem}]`, unchanged)
	check(t, err)
	if want := (registry.Credentials{Username: "me", Password: "s3cret", Token: "s3cret"}); c.Credentials != want {
		t.Errorf("got %+v, want %+v", c.Credentials, want)
	}
	if c.TLS.RootCAs == nil || len(c.TLS.Certificates) != 1 {
		t.Errorf("got %+v, want the authority and the certificate", c.TLS)
	}
}

func TestWrongSettingsAreRefusedWithTheirField(t *testing.T) {
	for settings, want := range map[string]string{
		"allow: [10.0.0.0/8]": `allow[0]: "10.0.0.0/8"`,
		"credentials: [{name: C, addresses: ['a:1'], ca: f}]":                                       `credentials[0].name: "C"`,
		"credentials: [{name: c, ca: f}]":                                                           "credentials[0].addresses: has 0 entries",
		"credentials: [{name: c, addresses: ['*:1'], ca: f}]":                                       `credentials[0].addresses[0]: "*:1"`,
		"credentials: [{name: c, addresses: [a], ca: f}]":                                           `credentials[0].addresses[0]: "a"`,
		"credentials: [{name: c, addresses: ['a:1']}]":                                              "must have tokenFile",
		"credentials: [{name: c, addresses: ['a:1'], cert: f}]":                                     "cert and key",
		"credentials: [{name: c, addresses: ['a:1'], username: me}]":                                "needs passwordFile",
		"credentials: [{name: c, addresses: ['a:1'], ca: f}, {name: c, addresses: ['a:1'], ca: f}]": "already in use",
	} {
		if err := process.ParseConfig("file", []byte(settings), &Settings{}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", settings, err, want)
		}
	}
}
