package link

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
)

// prefix stands before a Task in the signed bytes, because a server's key also signs TLS handshakes. It is longer than the 32 bytes that a
// client of TLS 1.2 may choose at the start of a signed message (RFC 5246, section 7.4.3).
const prefix = "pentad.dev: a server's task for the keeper of a store's member, version 1\x00"

// maxChain is the most certificates in a signed Task.
const maxChain = 5

// Sign signs a Task with the key of a server's identity. It returns an error if the content is invalid.
func Sign(server *identity.Source, c Content) (*keeperpb.SignedTask, error) {
	task, err := c.encode()
	if err != nil {
		return nil, err
	}
	svid, err := server.GetX509SVID()
	if err != nil {
		return nil, err
	}
	_, hash, err := algorithm(svid.Certificates[0])
	if err != nil {
		return nil, err
	}
	signed := &keeperpb.SignedTask{Task: task}
	if signed.Signature, err = crypto.SignMessage(svid.PrivateKey, rand.Reader, append([]byte(prefix), task...), hash); err != nil {
		return nil, err
	}
	for _, cert := range svid.Certificates {
		signed.Chain = append(signed.Chain, cert.Raw)
	}
	return signed, nil
}

// Verify checks that a server of the keeper's trust domain has signed a Task, and returns the content and the server. The caller must compare
// the nonce, the store and the member with its own.
func Verify(keeper *identity.Source, signed *keeperpb.SignedTask, now time.Time) (Content, identity.ID, error) {
	cert, server, err := verifyChain(keeper, signed.GetChain(), now)
	if err != nil {
		return Content{}, server, fmt.Errorf("the signer's certificate: %w", err)
	}
	scheme, _, err := algorithm(cert)
	if err == nil {
		err = cert.CheckSignature(scheme, append([]byte(prefix), signed.GetTask()...), signed.GetSignature())
	}
	if err != nil {
		return Content{}, server, fmt.Errorf("the signature of %s: %w", server.RoleName(), err)
	}
	c, err := Read(signed)
	return c, server, err
}

// verifyChain returns the first certificate of a chain, if it belongs to a server that the keeper trusts.
func verifyChain(keeper *identity.Source, chain [][]byte, now time.Time) (leaf *x509.Certificate, id identity.ID, err error) {
	if len(chain) == 0 || len(chain) > maxChain {
		return nil, id, fmt.Errorf("the chain has %d certificates, but must have 1 to %d", len(chain), maxChain)
	}
	options := x509.VerifyOptions{
		Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	options.Roots.AppendCertsFromPEM(keeper.Authorities())
	for i, der := range chain {
		cert, err := x509.ParseCertificate(der)
		switch {
		case err != nil:
			return nil, id, err
		case i == 0:
			leaf = cert
		default:
			options.Intermediates.AddCert(cert)
		}
	}
	if _, err = leaf.Verify(options); err != nil {
		return nil, id, err
	}
	if id, err = identity.FromCertificate(leaf); err != nil {
		return nil, id, err
	}
	switch domain := keeper.ID().TrustDomain; {
	case leaf.IsCA:
		return nil, id, errors.New("it belongs to an authority, but only a server may sign a task")
	case id.Role != identity.RoleServer || id.TrustDomain != domain:
		return nil, id, fmt.Errorf("it belongs to %s, but only a server of the trust domain %q may sign a task", id, domain)
	}
	return leaf, id, keeper.Register().Refusal(leaf)
}

// algorithm returns how the key of a certificate signs.
func algorithm(cert *x509.Certificate) (x509.SignatureAlgorithm, crypto.Hash, error) {
	switch cert.PublicKeyAlgorithm {
	case x509.ECDSA:
		return x509.ECDSAWithSHA256, crypto.SHA256, nil
	case x509.RSA:
		return x509.SHA256WithRSA, crypto.SHA256, nil
	case x509.Ed25519:
		return x509.PureEd25519, 0, nil
	}
	return 0, 0, fmt.Errorf("the key has the type %s, but must be ECDSA, RSA or Ed25519", cert.PublicKeyAlgorithm)
}
