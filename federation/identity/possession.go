package identity

import (
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
)

// renewalContext keeps the signature of a renewal from being valid for anything else.
const renewalContext = "pentad workload renewal 1\x00"

// SignRenewal proves that the holder of the present certificate asks for a new one. It returns that certificate with its chain in PEM,
// and a signature over the certificate request.
func (s *Source) SignRenewal(request []byte) (certificate, signature []byte, err error) {
	svid := s.current.Load().svid
	message := append([]byte(renewalContext), request...)

	if _, whole := svid.PrivateKey.Public().(ed25519.PublicKey); whole {
		signature, err = svid.PrivateKey.Sign(rand.Reader, message, crypto.Hash(0))
	} else {
		digest := sha256.Sum256(message)
		signature, err = svid.PrivateKey.Sign(rand.Reader, digest[:], crypto.SHA256)
	}
	return EncodeCertificates(svid.Certificates...), signature, err
}

// VerifyRenewal checks a signature from SignRenewal. It doesn't check the certificate itself.
func VerifyRenewal(cert *x509.Certificate, request, signature []byte) error {
	algorithms := map[x509.PublicKeyAlgorithm]x509.SignatureAlgorithm{
		x509.ECDSA:   x509.ECDSAWithSHA256,
		x509.RSA:     x509.SHA256WithRSA,
		x509.Ed25519: x509.PureEd25519,
	}

	message := append([]byte(renewalContext), request...)
	if err := cert.CheckSignature(algorithms[cert.PublicKeyAlgorithm], message, signature); err != nil {
		return fmt.Errorf("the request was not signed with the certificate's key: %w", err)
	}
	return nil
}
