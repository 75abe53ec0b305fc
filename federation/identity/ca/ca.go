// Package ca is a certificate authority for SPIFFE identities. Servers, `pentad certs` and `pentad dev` import it.
//
// It follows SPIFFE's X509-SVID: an authority's certificate has the trust domain as its only URI, and every other
// certificate has exactly one SPIFFE ID. A request for a certificate contributes at most a public key. The authority
// chooses all names itself, and checks what its Signer returns.
package ca

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"pentad.dev/pentad/federation/identity"
)

// minRSA is the smallest accepted size of an RSA key, in bits.
const minRSA = 2048

// Authority issues the certificates of one trust domain.
type Authority struct {
	domain string
	roots  []*x509.Certificate
	signer Signer
	// key is nil if the authority was created with a Signer.
	key crypto.Signer
}

// New returns the authority of a trust domain that signs with a Signer. Other processes trust the roots.
func New(trustDomain string, roots []*x509.Certificate, signer Signer) *Authority {
	return &Authority{domain: trustDomain, roots: roots, signer: signer}
}

// domainOf returns the trust domain of an authority. It is the only URI in the authority's certificate, or in one
// above it.
func domainOf(chain []*x509.Certificate) (string, error) {
	for _, cert := range chain {
		if len(cert.URIs) == 1 && cert.URIs[0].Scheme == "spiffe" {
			return cert.URIs[0].Host, nil
		}
	}
	return "", errors.New("an authority's certificate must have the trust domain as its only URI name, such as spiffe://pentad.example")
}

// Open reads the authority in dir from ca.crt and ca.key. It creates the authority if neither file exists.
func Open(dir, trustDomain string, validity time.Duration) (*Authority, error) {
	a, err := Load(dir, "ca")
	if errors.Is(err, fs.ErrNotExist) {
		if a, err = Create(trustDomain, validity); err != nil {
			return nil, err
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, err
		}
		return a, a.save(dir, "ca")
	}
	if err == nil && a.domain != trustDomain {
		return nil, fmt.Errorf("authority in %s: its trust domain is %q, not %q", dir, a.domain, trustDomain)
	}
	return a, err
}

// Load reads an authority from NAME.crt and NAME.key. It returns fs.ErrNotExist if neither file exists.
func Load(dir, name string) (*Authority, error) {
	certPath, keyPath := filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key")
	certPEM, certErr := os.ReadFile(certPath)
	keyPEM, keyErr := os.ReadFile(keyPath)
	switch {
	case errors.Is(certErr, fs.ErrNotExist) && errors.Is(keyErr, fs.ErrNotExist):
		return nil, fmt.Errorf("authority in %s: %w", dir, certErr)
	case certErr != nil || keyErr != nil: // not fs.ErrNotExist, or the caller would replace the authority
		return nil, fmt.Errorf("authority in %s: its certificate and its key must both be readable: %v",
			dir, errors.Join(certErr, keyErr))
	}
	chain, key, err := identity.ParsePair(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("authority in %s: %s and %s: %w", dir, filepath.Base(certPath), filepath.Base(keyPath), err)
	}
	signer, err := NewSigner(chain, key)
	if err != nil {
		return nil, fmt.Errorf("authority in %s: %s: %w", dir, filepath.Base(certPath), err)
	}
	domain, err := domainOf(chain)
	if err != nil {
		return nil, fmt.Errorf("authority in %s: %s: %w", dir, filepath.Base(certPath), err)
	}
	a := New(domain, chain[len(chain)-1:], signer)
	a.key = key
	return a, nil
}

// Create returns a new authority, without writing any file.
func Create(trustDomain string, validity time.Duration) (*Authority, error) {
	return create(trustDomain, trustDomain, validity, true)
}

// create returns a new root authority. If above is false, it can't sign other authorities.
func create(name, trustDomain string, validity time.Duration, above bool) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template, err := authorityTemplate(name, trustDomain, validity, above)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	root := []*x509.Certificate{cert}
	signer, err := NewSigner(root, key)
	return &Authority{domain: trustDomain, roots: root, signer: signer, key: key}, err
}

// authorityTemplate returns the template of an authority's certificate. If above is false, the authority can't sign
// other authorities.
func authorityTemplate(name, trustDomain string, validity time.Duration, above bool) (*x509.Certificate, error) {
	template, err := newTemplate(pkix.Name{CommonName: name, Organization: []string{"Pentad"}}, validity)
	if err != nil {
		return nil, err
	}
	template.IsCA, template.BasicConstraintsValid, template.MaxPathLenZero = true, true, !above
	template.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	template.URIs = []*url.URL{{Scheme: "spiffe", Host: trustDomain}}
	return template, nil
}

func (a *Authority) save(dir, name string) error {
	key, err := identity.EncodeKey(a.key)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, name+".key"), key, 0o600); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, name+".crt"), a.Root(), 0o644)
}

// Domain returns the trust domain.
func (a *Authority) Domain() string { return a.domain }

// Root returns, as PEM, the certificates that others must trust in order to trust this authority.
func (a *Authority) Root() []byte { return identity.EncodeCertificates(a.roots...) }

// Expires returns when the authority expires. All certificates that it has signed become invalid then.
func (a *Authority) Expires() time.Time {
	chain := a.roots
	if s, ok := a.signer.(*keySigner); ok {
		chain = slices.Concat(chain, s.chain)
	}
	first := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	return first.NotAfter
}

// Verify returns an error if a process that trusts this authority would refuse a certificate. The chain begins with
// that certificate.
func (a *Authority) Verify(chain []*x509.Certificate, now time.Time) error {
	return verify(chain, a.roots, now)
}

// Certify returns a certificate for a public key, followed by its chain. The sender of the key has no influence on
// the rest of it.
func (a *Authority) Certify(ctx context.Context, r Request, key crypto.PublicKey) ([]*x509.Certificate, error) {
	if r.ID.TrustDomain != a.domain {
		return nil, fmt.Errorf("trust domain of %s: must be %q, the authority's own", r.ID, a.domain)
	}
	if err := r.Validate(); err != nil {
		return nil, err
	}
	if weak, ok := key.(*rsa.PublicKey); ok && weak.N.BitLen() < minRSA {
		return nil, fmt.Errorf("key: an RSA key of %d bits is too short: use at least %d, or ECDSA", weak.N.BitLen(), minRSA)
	}
	template, err := r.template()
	if err != nil {
		return nil, err
	}
	signed, err := a.signer.Sign(ctx, template, key)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate of %s: %w", r.ID, err)
	}
	if err := check(signed, template, key, a.roots); err != nil {
		return nil, fmt.Errorf("certificate of %s: %w", r.ID, err)
	}
	return signed, nil
}

func (r Request) template() (*x509.Certificate, error) {
	template, err := newTemplate(pkix.Name{CommonName: r.ID.Name, Organization: r.Organizations}, r.Validity)
	if err != nil {
		return nil, err
	}
	if r.Cluster != "" {
		template.Subject.OrganizationalUnit = []string{identity.PodUnit(r.Cluster)}
	}
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	if r.ID.Role == identity.RoleOperator { // operators never act as servers
		template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	}
	if !onlyCommonName(r.ID) {
		spiffe, err := r.ID.SPIFFE()
		if err != nil {
			return nil, err
		}
		template.URIs = []*url.URL{spiffe.URL()}
	}
	for _, host := range r.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return template, nil
}

// Make creates a key and its certificate. The CA in the result is the authority's root.
func (a *Authority) Make(r Request) (identity.Contents, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return identity.Contents{}, err
	}
	chain, err := a.Certify(context.Background(), r, &key.PublicKey)
	if err != nil {
		return identity.Contents{}, err
	}
	private, err := identity.EncodeKey(key)
	return identity.Contents{Cert: identity.EncodeCertificates(chain...), Key: private, CA: a.Root()}, err
}

// Issue creates a key and its certificate, and writes them to files with the authority's root. It replaces existing
// files.
func (a *Authority) Issue(r Request, files identity.Files) error {
	contents, err := a.Make(r)
	if err != nil {
		return err
	}
	return write(contents, files)
}

func write(contents identity.Contents, files identity.Files) error {
	if err := os.MkdirAll(filepath.Dir(files.Cert), 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(files.Key, contents.Key, 0o600); err != nil {
		return err
	}
	if err := os.WriteFile(files.Cert, contents.Cert, 0o644); err != nil {
		return err
	}
	return os.WriteFile(files.CA, contents.CA, 0o644)
}

func newTemplate(subject pkix.Name, validity time.Duration) (*x509.Certificate, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, err
	}
	now := time.Now()
	return &x509.Certificate{
		SerialNumber: serial.Add(serial, big.NewInt(1)),
		Subject:      subject,
		NotBefore:    now.Add(-identity.Backdate),
		NotAfter:     now.Add(validity),
	}, nil
}
