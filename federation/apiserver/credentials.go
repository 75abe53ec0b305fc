package apiserver

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"k8s.io/apiserver/pkg/server/dynamiccertificates"

	"pentad.dev/pentad/process/beat"
)

// followEvery is how often the server reads its certificates again.
const followEvery = 5 * time.Second

// Certificates holds the server's certificate and key, and the authorities of its clients, as PEM.
type Certificates struct {
	Cert, Key []byte
	// ClientCA holds the authorities that sign only for users of the API. They must sign for nobody else, because a
	// certificate with O pentad:admins makes its owner an admin.
	ClientCA []byte
}

func (c Certificates) equal(other Certificates) bool {
	return bytes.Equal(c.Cert, other.Cert) && bytes.Equal(c.Key, other.Key) && bytes.Equal(c.ClientCA, other.ClientCA)
}

// credentials holds the Certificates in use, in the form that the library's dynamic TLS needs.
type credentials struct {
	read  func() (Certificates, error)
	every time.Duration
	log   *slog.Logger

	mu        sync.Mutex
	current   Certificates
	verify    x509.VerifyOptions
	listeners []dynamiccertificates.Listener
}

var (
	_ dynamiccertificates.CertKeyContentProvider = (*credentials)(nil)
	_ dynamiccertificates.CAContentProvider      = (*credentials)(nil)
)

func newCredentials(read func() (Certificates, error), log *slog.Logger) (*credentials, error) {
	c := &credentials{read: read, every: followEvery, log: log}
	_, err := c.renew()
	return c, err
}

// renew uses the certificates that read returns, either all of them or none.
func (c *credentials) renew() (changed bool, err error) {
	next, err := c.read()
	if err != nil {
		return false, fmt.Errorf("certificates: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if next.equal(c.current) {
		return false, nil
	}
	if _, err := tls.X509KeyPair(next.Cert, next.Key); err != nil {
		return false, fmt.Errorf("certificates: serving certificate and key: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(next.ClientCA) {
		return false, errors.New("certificates: client authorities: must contain at least one certificate in PEM form")
	}
	c.current = next
	c.verify = x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, listener := range c.listeners {
		listener.Enqueue()
	}
	return true, nil
}

func (c *credentials) follow(ctx context.Context) {
	ticker := beat.Every(c.every)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		switch changed, err := c.renew(); {
		case err != nil:
			c.log.Warn("cannot use the changed certificates, keeping the previous ones", "error", err)
		case changed:
			c.log.Info("using the changed certificates")
		}
	}
}

// Name implements dynamiccertificates.CertKeyContentProvider and CAContentProvider.
func (c *credentials) Name() string { return "pentad" }

// AddListener implements dynamiccertificates.CertKeyContentProvider and CAContentProvider. The library calls it once
// for each of them.
func (c *credentials) AddListener(listener dynamiccertificates.Listener) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listeners = append(c.listeners, listener)
}

// CurrentCertKeyContent implements dynamiccertificates.CertKeyContentProvider.
func (c *credentials) CurrentCertKeyContent() (cert, key []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current.Cert, c.current.Key
}

// CurrentCABundleContent implements dynamiccertificates.CAContentProvider.
func (c *credentials) CurrentCABundleContent() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current.ClientCA
}

// authorities returns the authorities with which client certificates are verified. It returns another pointer after
// they have changed.
func (c *credentials) authorities() *x509.CertPool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.verify.Roots
}

// VerifyOptions implements dynamiccertificates.CAContentProvider. Requests are verified with the result.
func (c *credentials) VerifyOptions() (x509.VerifyOptions, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.verify, true
}
