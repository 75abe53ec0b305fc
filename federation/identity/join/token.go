package join

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"strings"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
)

const (
	// SecretSize is the length of a token's secret, in bytes.
	SecretSize = 32
	// maxToken is the largest size of a token's file, in bytes.
	maxToken   = 1 << 20
	tokenBlock = "PENTAD JOIN TOKEN"
	// These are the names of the PEM headers.
	identityHeader = "Identity"
	serversHeader  = "Servers"
)

// Token allows an agent or a relay to get its first certificate. Its file is PEM. It contains the secret, and then
// the authorities with which the process verifies the servers.
type Token struct {
	Secret []byte
	// Identity is the identity that the token is for, such as "agent/hz-a-vm".
	Identity string
	// Servers holds the addresses (host:port) at which the token can be used.
	Servers []string
	// Authorities holds the authorities that have signed the servers' certificates.
	Authorities []*x509.Certificate
}

// Encode returns the content of the token's file.
func (t Token) Encode() []byte {
	block := pem.EncodeToMemory(&pem.Block{
		Type: tokenBlock, Bytes: t.Secret,
		Headers: map[string]string{identityHeader: t.Identity, serversHeader: strings.Join(t.Servers, ",")},
	})
	return append(block, identity.EncodeCertificates(t.Authorities...)...)
}

// ParseToken is the reverse of Encode.
func ParseToken(data []byte) (Token, error) {
	if len(data) > maxToken {
		return Token{}, fmt.Errorf("it has %d bytes: a token has at most %d", len(data), maxToken)
	}
	blocks, err := identity.ParsePEM(data)
	if err != nil {
		return Token{}, err
	}
	var found []*pem.Block
	for _, block := range blocks {
		if block.Type == tokenBlock {
			found = append(found, block)
		}
	}
	if len(found) != 1 {
		return Token{}, fmt.Errorf("it has %d tokens (PEM blocks of type %s): it must have one, as `pentad token create` prints it",
			len(found), tokenBlock)
	}
	t := Token{Secret: found[0].Bytes, Identity: found[0].Headers[identityHeader], Servers: strings.Split(found[0].Headers[serversHeader], ",")}
	errs := []error{}
	if len(t.Secret) != SecretSize {
		errs = append(errs, fmt.Errorf("its secret has %d bytes, but must have %d: copy the whole file", len(t.Secret), SecretSize))
	}
	if role, name, _ := strings.Cut(t.Identity, "/"); role == "" || name == "" {
		errs = append(errs, fmt.Errorf("header %s: %q must be a role and a name, such as agent/hz-a-vm", identityHeader, t.Identity))
	}
	for _, server := range t.Servers {
		errs = append(errs, process.Address("header "+serversHeader, server))
	}
	if t.Authorities, err = identity.ParseCertificates(data); err != nil {
		errs = append(errs, fmt.Errorf("the servers' authority is missing: %w", err))
	}
	return t, errors.Join(errs...)
}

func readToken(path string) (Token, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return Token{}, err
	}
	t, err := ParseToken(data)
	if err != nil {
		return Token{}, fmt.Errorf("%s: %w", path, err)
	}
	return t, nil
}
