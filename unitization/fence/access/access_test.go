package access

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestProblemsNameTheField(t *testing.T) {
	for want, login := range map[string]Login{
		`api.passwordFile: "secret" must be an absolute path`: {User: "u", PasswordFile: "secret"},
		"api.passwordFile: must name a file":                  {User: "u"},
		"api.user: must be set":                               {PasswordFile: "/p"},
		"api.user: has 256 bytes":                             {User: strings.Repeat("u", 256), PasswordFile: "/p"},
		"api.certFile: set both":                              {CAFile: "/ca", KeyFile: "/k"},
		"api.caFile: must be set":                             {CertFile: "/c", KeyFile: "/k"},
	} {
		if got := errors.Join(login.Problems("api.")...); got == nil || !strings.Contains(got.Error(), want) {
			t.Errorf("%+v: got %v, want %q", login, got, want)
		}
	}
	if got := (Login{}).Problems(""); len(got) > 0 {
		t.Errorf("an empty Login is refused: %v", got)
	}
}

func TestTLSVerifiesTheServerAndSendsTheClientCertificate(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	write := func(kind string, der []byte) string {
		path := filepath.Join(t.TempDir(), "pem")
		if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	certFile, keyFile := write("CERTIFICATE", server.Certificate().Raw), write("PRIVATE KEY", key)
	config, err := Login{CAFile: certFile, CertFile: certFile, KeyFile: keyFile}.TLS()
	if err != nil {
		t.Fatal(err)
	}
	response, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: config}}).Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if _, err := (Login{CAFile: keyFile}).TLS(); err == nil || !strings.Contains(err.Error(), "caFile") {
		t.Errorf("a key as caFile: got %v, want an error that names the field", err)
	}
}
