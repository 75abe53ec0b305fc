package kubernetes

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"strings"
	"testing"
	"time"
)

// issuer is a certificate with its key.
type issuer struct {
	*x509.Certificate
	key ed25519.PrivateKey
}

// issue returns a certificate that may sign others. The zero issuer returns a root.
func (i issuer) issue(t *testing.T, name string, usage x509.ExtKeyUsage) issuer {
	t.Helper()
	public, key, keyErr := ed25519.GenerateKey(rand.Reader)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true, ExtKeyUsage: []x509.ExtKeyUsage{usage},
	}
	if i.key == nil {
		i = issuer{template, key}
	}
	der, signErr := x509.CreateCertificate(rand.Reader, template, i.Certificate, public, i.key)
	certificate, err := x509.ParseCertificate(der)
	if err := errors.Join(keyErr, signErr, err); err != nil {
		t.Fatal(err)
	}
	return issuer{certificate, key}
}

func TestOnlyTheFrontProxyCertificateIsAccepted(t *testing.T) {
	const client = x509.ExtKeyUsageClientAuth
	root, users := issuer{}.issue(t, "front-proxy-ca", x509.ExtKeyUsageAny), issuer{}.issue(t, "kubernetes", x509.ExtKeyUsageAny)
	between := root.issue(t, "intermediate", x509.ExtKeyUsageAny)
	text := func(i issuer) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: i.Raw}))
	}
	proxy, err := parseFrontProxy(map[string]string{
		"client-ca-file": text(users), "requestheader-client-ca-file": text(root), "requestheader-allowed-names": `["proxy"]`,
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		chain []*x509.Certificate
		want  bool
	}{
		"the front proxy":        {[]*x509.Certificate{root.issue(t, "proxy", client).Certificate}, true},
		"with an intermediate":   {[]*x509.Certificate{between.issue(t, "proxy", client).Certificate, between.Certificate}, true},
		"none":                   {nil, false},
		"another name":           {[]*x509.Certificate{root.issue(t, "metrics-server", client).Certificate}, false},
		"a user of the cluster":  {[]*x509.Certificate{users.issue(t, "proxy", client).Certificate, users.Certificate}, false},
		"a server's certificate": {[]*x509.Certificate{root.issue(t, "proxy", x509.ExtKeyUsageServerAuth).Certificate}, false},
	} {
		if err := proxy.verify(c.chain); (err == nil) != c.want {
			t.Errorf("%s: got %v, want that it is accepted: %t", name, err, c.want)
		}
		if (&APIService{}).Verify(c.chain) == nil {
			t.Errorf("%s: it is accepted before the authority is known", name)
		}
	}
	for want, data := range map[string]map[string]string{
		"configure its aggregation layer": {"client-ca-file": text(users)},
		"must be a list":                  {"requestheader-client-ca-file": text(root), "requestheader-allowed-names": "proxy"},
	} {
		if _, err := parseFrontProxy(data); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
