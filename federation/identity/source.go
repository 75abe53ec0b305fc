package identity

import (
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/spiffetls/tlsconfig"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"pentad.dev/pentad/process/beat"
)

// reloadEvery is how often the process checks the files for changes. Certificates are valid for hours, so a few
// seconds of delay don't matter.
const reloadEvery = 5 * time.Second

// Backdate is how long before its creation a certificate becomes valid, because the clocks of other machines may be
// behind.
const Backdate = 5 * time.Minute

// remindEvery is how often the process logs again that its certificate is invalid or expires soon.
const remindEvery = 24 * time.Hour

// Files names PEM files: an X509-SVID with its chain, its key, and the authorities of the trust domain.
type Files struct {
	Cert string `json:"cert"`
	Key  string `json:"key"`
	CA   string `json:"ca"`
}

// Validate returns an error for every file without a path.
func (f Files) Validate(field string) error {
	var errs []error
	for _, file := range []struct{ name, path string }{{"cert", f.Cert}, {"key", f.Key}, {"ca", f.CA}} {
		if file.path == "" {
			errs = append(errs, fmt.Errorf("%s.%s: must name a PEM file", field, file.name))
		}
	}
	return errors.Join(errs...)
}

// Contents holds the contents of Files, as PEM.
type Contents struct{ Cert, Key, CA []byte }

// Read reads the files as Load does, but also accepts certificates without a SPIFFE identity. It returns them in a
// standard form: without a byte order mark, with the certificate first, and with the key as PKCS #8.
func (f Files) Read() (c Contents, err error) {
	chain, key, authorities, err := f.parse()
	if err != nil {
		return c, err
	}
	c.Cert, c.CA = EncodeCertificates(chain...), EncodeCertificates(authorities...)
	c.Key, err = EncodeKey(key)
	return c, err
}

// TLS returns what a tls.Config needs: the process's certificate, and the authorities that it trusts.
func (c Contents) TLS() (tls.Certificate, *x509.CertPool, error) {
	cert, err := tls.X509KeyPair(c.Cert, c.Key)
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(c.CA)
	return cert, authorities, err
}

func (f Files) parse() (chain []*x509.Certificate, key crypto.Signer, authorities []*x509.Certificate, err error) {
	var cert, private, ca []byte
	for _, file := range []struct {
		path string
		to   *[]byte
	}{{f.Cert, &cert}, {f.Key, &private}, {f.CA, &ca}} {
		if *file.to, err = os.ReadFile(file.path); err != nil {
			return nil, nil, nil, err
		}
	}
	if chain, key, err = ParsePair(cert, private); err != nil {
		return nil, nil, nil, fmt.Errorf("certificate %s with key %s: %w", f.Cert, f.Key, err)
	}
	if authorities, err = ParseCertificates(ca); err != nil {
		return nil, nil, nil, fmt.Errorf("authorities %s: %w", f.CA, err)
	}
	return chain, key, authorities, nil
}

// Source is the identity of this process. It follows changes of the files, and is safe for concurrent use.
type Source struct {
	files    Files
	current  atomic.Pointer[material]
	register Register
}

type material struct {
	svid   *x509svid.SVID
	bundle *x509bundle.Bundle
	id     ID
	times  [3]time.Time
}

// Load reads the files once. Call Run to follow their changes.
func Load(files Files) (*Source, error) {
	m, err := read(files)
	if err != nil {
		return nil, err
	}
	s := &Source{files: files}
	s.current.Store(m)
	if err := s.register.readDenied(files.deniedFile()); err != nil {
		return nil, err
	}
	return s, nil
}

func read(files Files) (*material, error) {
	times, err := modified(files)
	if err != nil {
		return nil, err
	}
	chain, key, authorities, err := files.parse()
	if err != nil {
		return nil, err
	}
	svid, err := newSVID(chain, key)
	if err != nil {
		return nil, fmt.Errorf("certificate %s: %w", files.Cert, err)
	}
	id, err := Parse(svid.ID)
	if err != nil {
		return nil, fmt.Errorf("certificate %s: %w", files.Cert, err)
	}
	bundle := x509bundle.FromX509Authorities(svid.ID.TrustDomain(), authorities)
	return &material{svid: svid, bundle: bundle, id: id, times: times}, nil
}

// newSVID checks a certificate and its chain against the rules of X509-SVID.
func newSVID(chain []*x509.Certificate, key crypto.Signer) (*x509svid.SVID, error) {
	if len(chain[0].URIs) == 0 {
		return nil, errors.New("it has no URI name (SAN): an identity needs exactly one, such as spiffe://DOMAIN/server/NAME")
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	var raw []byte
	for _, cert := range chain {
		raw = append(raw, cert.Raw...)
	}
	return x509svid.ParseRaw(raw, der)
}

func modified(files Files) (times [3]time.Time, err error) {
	for i, path := range []string{files.Cert, files.Key, files.CA} {
		info, err := os.Stat(path)
		if err != nil {
			return times, err
		}
		times[i] = info.ModTime()
	}
	return times, nil
}

// Run reads the files again whenever they change, until ctx is done. If the new files are incomplete or invalid, Run
// logs this, and the last valid ones stay in use.
func (s *Source) Run(ctx context.Context, log *slog.Logger) error {
	ticker := beat.Every(reloadEvery)
	defer ticker.Stop()
	reminder := time.NewTicker(remindEvery)
	defer reminder.Stop()
	s.remind(log, time.Now())
	s.register.log.Store(log)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-reminder.C:
			s.remind(log, time.Now())
		case <-ticker.C:
			changed, err := s.Reload()
			switch {
			case err != nil:
				log.Warn("cannot use the changed certificate files, keeping the previous certificate", "error", err)
			case changed:
				log.Info("certificate rotated", "id", s.ID().String(), "expires", s.Expires())
			}
			if err := s.register.readDenied(s.files.deniedFile()); err != nil {
				log.Warn("cannot use the changed file of denied identities, keeping the previous one", "error", err)
			}
		}
	}
}

// remind logs why other processes refuse the certificate, or that they soon will.
func (s *Source) remind(log *slog.Logger, now time.Time) {
	cert := s.current.Load().svid.Certificates[0]
	err := s.InForce(now)
	if err == nil {
		err = s.Trusted(now)
	}
	switch {
	case err != nil:
		log.Error("other processes refuse this process's certificate", "error", err)
	case EndsSoon(cert, now):
		log.Warn("the certificate expires soon: renew it", "file", s.files.Cert, "expires", cert.NotAfter)
	}
}

// Life returns for how long a certificate was issued. It doesn't count the time by which the certificate was backdated.
func Life(cert *x509.Certificate) time.Duration {
	life := cert.NotAfter.Sub(cert.NotBefore)
	if life > Backdate {
		life -= Backdate
	}
	return life
}

// EndsSoon reports whether a certificate should have been renewed: less than 30 days and less than a third of its
// validity are left.
func EndsSoon(cert *x509.Certificate, now time.Time) bool {
	left := cert.NotAfter.Sub(now)
	return left < 30*24*time.Hour && left < cert.NotAfter.Sub(cert.NotBefore)/3
}

// Reload reads the files now if they have changed. It reports whether the certificate has changed.
func (s *Source) Reload() (bool, error) {
	times, err := modified(s.files)
	if err != nil || times == s.current.Load().times {
		return false, err
	}
	m, err := read(s.files)
	if err != nil {
		return false, err
	}
	if was := s.current.Load().id; m.id != was {
		return false, fmt.Errorf("certificate %s is for %s, but this process is %s", s.files.Cert, m.id, was)
	}
	s.current.Store(m)
	return true, nil
}

// ID returns the identity of this process. It never changes.
func (s *Source) ID() ID { return s.current.Load().id }

// Certificate returns the certificate in use.
func (s *Source) Certificate() *x509.Certificate { return s.current.Load().svid.Certificates[0] }

// Authorities returns the authorities that this process trusts, in PEM.
func (s *Source) Authorities() []byte {
	return EncodeCertificates(s.current.Load().bundle.X509Authorities()...)
}

// Register returns the register of certificates that this process refuses.
func (s *Source) Register() *Register { return &s.register }

// Expires returns when the certificate in use expires.
func (s *Source) Expires() time.Time { return s.current.Load().svid.Certificates[0].NotAfter }

// Gauge returns a metric with the time at which the certificate expires, for alerts.
func (s *Source) Gauge() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "pentad_certificate_expiry_timestamp_seconds", Help: "When the process's certificate expires, in Unix time.",
	}, func() float64 { return float64(s.Expires().Unix()) })
}

// InForce returns an error if the certificate has expired or isn't valid yet. No other process accepts it then.
func (s *Source) InForce(now time.Time) error {
	if c := s.current.Load().svid.Certificates[0]; now.Before(c.NotBefore) || now.After(c.NotAfter) {
		return fmt.Errorf("certificate %s is valid from %s to %s, but this machine's clock says %s: renew the certificate, or correct the clock",
			s.files.Cert, c.NotBefore.UTC().Format(time.RFC3339), c.NotAfter.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	}
	return nil
}

// Trusted returns an error if none of the process's own authorities has signed the certificate. Other processes in
// the trust domain have the same authorities, so they would refuse it.
func (s *Source) Trusted(now time.Time) error {
	m := s.current.Load()
	if _, _, err := x509svid.Verify(m.svid.Certificates, m.bundle, x509svid.WithTime(now)); err != nil {
		return fmt.Errorf("certificate %s was signed by no authority in %s, so other processes refuse it: %w",
			s.files.Cert, s.files.CA, err)
	}
	return nil
}

// GetX509SVID implements x509svid.Source.
func (s *Source) GetX509SVID() (*x509svid.SVID, error) { return s.current.Load().svid, nil }

// GetX509BundleForTrustDomain implements x509bundle.Source.
func (s *Source) GetX509BundleForTrustDomain(domain spiffeid.TrustDomain) (*x509bundle.Bundle, error) {
	return s.current.Load().bundle.GetX509BundleForTrustDomain(domain)
}

// Server returns the TLS configuration of a listener that accepts only callers with these roles, from the process's
// own trust domain.
func (s *Source) Server(roles ...Role) *tls.Config {
	return s.withRegister(s.serverConfig(roles))
}

// serverConfig is Server without the register of refused certificates.
func (s *Source) serverConfig(roles []Role) *tls.Config {
	config := tlsconfig.MTLSServerConfig(s, s, s.authorize(roles))
	config.SessionTicketsDisabled = true // a resumed session isn't verified again, although the authorities may have changed
	return config
}

// Client returns the TLS configuration for connections to processes with these roles, in the process's own trust
// domain.
func (s *Source) Client(roles ...Role) *tls.Config {
	return s.withRegister(tlsconfig.MTLSClientConfig(s, s, s.authorize(roles)))
}

// withRegister makes a configuration refuse the certificates in the register, also when a session is resumed.
func (s *Source) withRegister(config *tls.Config) *tls.Config {
	config.VerifyConnection = func(state tls.ConnectionState) error { return s.register.verify(state.PeerCertificates[0]) }
	return config
}

// Unidentified returns the TLS configuration for a process that has no certificate yet. It connects only to servers
// with these roles that the authorities have signed, in any trust domain.
func Unidentified(authorities []*x509.Certificate, roles ...Role) *tls.Config {
	return tlsconfig.TLSClientConfig(anyDomain(authorities), tlsconfig.AdaptMatcher(func(spiffe spiffeid.ID) error {
		id, err := Parse(spiffe)
		if err == nil && !slices.Contains(roles, id.Role) {
			err = fmt.Errorf("identity %s: role %q is not accepted here, only %v", spiffe, id.Role, roles)
		}
		return err
	}))
}

// anyDomain uses the same authorities for every trust domain.
type anyDomain []*x509.Certificate

// GetX509BundleForTrustDomain implements x509bundle.Source.
func (v anyDomain) GetX509BundleForTrustDomain(domain spiffeid.TrustDomain) (*x509bundle.Bundle, error) {
	return x509bundle.FromX509Authorities(domain, v), nil
}

// Open returns the TLS configuration of a listener that accepts callers without a certificate.
func (s *Source) Open() *tls.Config { return tlsconfig.TLSServerConfig(s) }

func (s *Source) authorize(roles []Role) tlsconfig.Authorizer {
	return tlsconfig.AdaptMatcher(func(spiffe spiffeid.ID) error {
		id, err := Parse(spiffe)
		if err != nil {
			return err
		}
		if want := s.ID().TrustDomain; id.TrustDomain != want {
			return fmt.Errorf("identity %s: trust domain must be %q", spiffe, want)
		}
		for _, role := range roles {
			if id.Role == role {
				return nil
			}
		}
		return fmt.Errorf("identity %s: role %q is not accepted here, only %v", spiffe, id.Role, roles)
	})
}
