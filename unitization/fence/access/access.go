// Package access contains the settings with which a driver logs in to a server that something else manages.
package access

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process/outbound"
)

// maxUser limits the name of a user, in bytes.
const maxUser = 255

// Login is a user with a password, and the files for TLS. All fields may be empty.
type Login struct {
	User string `json:"user,omitempty"`
	// PasswordFile contains the user's password.
	PasswordFile string `json:"passwordFile,omitempty"`
	// CAFile contains the authorities that sign the server's certificate. Empty: the connection doesn't use TLS.
	CAFile string `json:"caFile,omitempty"`
	// CertFile and KeyFile are a client certificate and its key.
	CertFile string `json:"certFile,omitempty"`
	KeyFile  string `json:"keyFile,omitempty"`
}

// Problems returns an error for each wrong field. It puts prefix before the names of the fields, and reads no file.
func (l Login) Problems(prefix string) (errs []error) {
	refuse := func(format string, args ...any) { errs = append(errs, errors.New(prefix+fmt.Sprintf(format, args...))) }
	for _, f := range [][2]string{{"passwordFile", l.PasswordFile}, {"caFile", l.CAFile}, {"certFile", l.CertFile}, {"keyFile", l.KeyFile}} {
		if f[1] != "" && !system.IsAbs(f[1]) {
			refuse("%s: %q must be an absolute path", f[0], f[1])
		}
	}
	switch {
	case len(l.User) > maxUser:
		refuse("user: has %d bytes, but may have at most %d", len(l.User), maxUser)
	case l.User == "" && l.PasswordFile != "":
		refuse("user: must be set, because passwordFile is set")
	case l.User != "" && l.PasswordFile == "" && l.CertFile == "":
		refuse("passwordFile: must name a file with the password of the user %q, unless certFile is set", l.User)
	}
	switch {
	case (l.CertFile == "") != (l.KeyFile == ""):
		refuse("certFile: set both certFile and keyFile, or neither")
	case l.CertFile != "" && l.CAFile == "":
		refuse("caFile: must be set, because a client certificate needs TLS")
	}
	return errs
}

// Password reads the password. It is empty if there is no PasswordFile.
func (l Login) Password() (string, error) {
	if l.PasswordFile == "" {
		return "", nil
	}
	password, err := outbound.ReadText(l.PasswordFile)
	if err != nil {
		return "", fmt.Errorf("passwordFile: %w", err)
	}
	return password, nil
}

// TLS returns the settings for a client, or nil without a CAFile. Each handshake reads the client certificate again, so it can be renewed.
func (l Login) TLS() (*tls.Config, error) {
	if l.CAFile == "" {
		return nil, nil
	}
	authorities, err := outbound.ReadText(l.CAFile)
	if err != nil {
		return nil, fmt.Errorf("caFile: %w", err)
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()}
	if !config.RootCAs.AppendCertsFromPEM([]byte(authorities)) {
		return nil, fmt.Errorf("caFile: %s must contain certificates in the format PEM", l.CAFile)
	}
	if l.CertFile == "" {
		return config, nil
	}
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(l.CertFile, l.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("certFile and keyFile: %w", err)
		}
		return &pair, nil
	}
	if _, err := config.GetClientCertificate(nil); err != nil {
		return nil, err
	}
	return config, nil
}
