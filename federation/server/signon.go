package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"k8s.io/utils/ptr"

	"pentad.dev/pentad/federation/apiserver"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/foundation/signon"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
)

// issuersDirectory, in the data directory, has the issuers' keys.
const issuersDirectory = "issuers"

// Console configures the console that a server serves. Users sign in at the first of Config.Issuers.
type Console struct {
	// URL is where browsers reach this server's console, without a path.
	URL string `json:"url"`
	// Cert and Key are PEM files with a certificate that browsers trust.
	Cert string `json:"cert"`
	Key  string `json:"key"`
	// ClientID is the console's name at the provider. ClientSecretFile is empty for a public client.
	ClientID         string `json:"clientID"`
	ClientSecretFile string `json:"clientSecretFile,omitempty"`
	// Scopes are requested in addition to openid. Default: email, profile, groups and offline_access, if the provider lists them.
	Scopes []string `json:"scopes,omitempty"`
	// Others has the URLs of other servers' consoles, for the sign-in page.
	Others []string `json:"others,omitempty"`
}

func (c *Config) validateConsole() error {
	console := c.Console
	if console == nil {
		if c.Listen.Console != "" {
			return errors.New("console: must be set beside listen.console")
		}
		return nil
	}
	errs := []error{
		process.Address("listen.console", c.Listen.Console), validateOrigin("console.url", console.URL),
		process.Required("console.cert", console.Cert), process.Required("console.key", console.Key),
	}
	for i, other := range console.Others {
		errs = append(errs, validateOrigin(fmt.Sprintf("console.others[%d]", i), other))
	}
	if len(c.Issuers) == 0 {
		errs = append(errs, errors.New("issuers: must be set beside console, whose users sign in at the first issuer"))
	} else if audiences := c.Issuers[0].Issuer.Audiences; !slices.Contains(audiences, console.ClientID) {
		errs = append(errs, fmt.Errorf("console.clientID: %q must be one of issuers[0].issuer.audiences, %q", console.ClientID, audiences))
	}
	return errors.Join(errs...)
}

func validateOrigin(field, value string) error {
	if u, err := url.Parse(value); err != nil || u.Hostname() == "" || strings.TrimSuffix(value, "/") != "https://"+u.Host {
		return fmt.Errorf("%s: %q must be an https URL without a path, such as https://hz-a.pentad.example:7405", field, value)
	}
	return nil
}

// check reads the files of a console, which may be nil.
func (c *Console) check() error {
	if c == nil {
		return nil
	}
	_, certErr := c.certificate()
	_, secretErr := c.secret()
	return errors.Join(certErr, secretErr)
}

func (c *Console) certificate() (*tls.Certificate, error) {
	cert, certErr := outbound.ReadText(c.Cert)
	key, keyErr := outbound.ReadText(c.Key)
	if err := errors.Join(certErr, keyErr); err != nil {
		return nil, process.Usagef("console.cert and console.key: %w", err)
	}
	pair, err := tls.X509KeyPair([]byte(cert), []byte(key))
	if err != nil {
		return nil, process.Usagef("console.cert and console.key: %s and %s: %w", c.Cert, c.Key, err)
	}
	return &pair, nil
}

func (c *Console) secret() (string, error) {
	if c.ClientSecretFile == "" {
		return "", nil
	}
	secret, err := outbound.ReadText(c.ClientSecretFile)
	if err != nil {
		return "", process.Usagef("console.clientSecretFile: %w", err)
	}
	return secret, nil
}

// openSignOn reads the issuers' saved keys, and prepares the console. It calls no provider.
func (s *Server) openSignOn() error {
	for i, issuer := range s.config.Issuers {
		at := issuer.Issuer
		provider, err := signon.NewProvider(at.URL, ptr.Deref(at.DiscoveryURL, ""), []byte(at.CertificateAuthority))
		if err != nil {
			return process.Usagef("issuers[%d]: %w", i, err)
		}
		keys := signon.OpenKeys(provider, filepath.Join(s.config.DataDir, issuersDirectory), s.log)
		s.issuers = append(s.issuers, apiserver.TrustedIssuer{Issuer: issuer, Keys: keys})
		if i == 0 && s.config.Console != nil {
			if err := s.openConsole(s.config.Console, provider); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Server) openConsole(c *Console, provider *signon.Provider) error {
	if s.config.ServeConsole == nil {
		return errors.New("console: this program can't serve it: use pentad server")
	}
	first, certErr := c.certificate()
	secret, secretErr := c.secret()
	if err := errors.Join(certErr, secretErr); err != nil {
		return err
	}
	var current atomic.Pointer[tls.Certificate]
	current.Store(first)
	browsers := &tls.Config{NextProtos: []string{"h2", "http/1.1"}, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		if renewed, err := c.certificate(); err == nil { // during a renewal, the two files may not match
			current.Store(renewed)
		}
		return current.Load(), nil
	}}
	api := s.identity.Client(identity.RoleServer)
	api.GetClientCertificate = nil // the console has no rights of its own
	s.console = &signon.Site{
		Listener: tls.NewListener(s.listeners["console"], browsers), Others: c.Others, Servers: s.apiAddresses, TLS: api, Log: s.log,
		Client: &signon.Client{Provider: provider, ID: c.ClientID, Secret: secret, Scopes: c.Scopes, Origin: strings.TrimSuffix(c.URL, "/")},
	}
	return nil
}

// apiAddresses lists all servers. The first is this server's listener, because a pod may be unable to reach its own load balancer.
func (s *Server) apiAddresses() []string {
	host, port, _ := net.SplitHostPort(s.listeners["api"].Addr().String())
	if net.ParseIP(host).IsUnspecified() {
		host = "localhost"
	}
	all := []string{net.JoinHostPort(host, port)}
	for _, other := range s.machine.Servers() {
		if other.GetName() != s.config.Name && other.GetApi() != "" {
			all = append(all, other.GetApi())
		}
	}
	return all
}
