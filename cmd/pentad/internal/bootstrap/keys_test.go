package bootstrap

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"math/big"
	"testing"
)

func TestGatewaysTakeOnlyKeysThatEnvoyAccepts(t *testing.T) {
	ofBits := func(n int) *rsa.PublicKey { return &rsa.PublicKey{N: new(big.Int).SetBit(new(big.Int), n-1, 1)} }
	for want, keys := range map[bool][]any{
		true:  {ofBits(2048), &ecdsa.PublicKey{Curve: elliptic.P256()}, &ecdsa.PublicKey{Curve: elliptic.P384()}},
		false: {ofBits(1024), &ecdsa.PublicKey{Curve: elliptic.P224()}, ed25519.PublicKey{}},
	} {
		for i, key := range keys {
			if got := envoyAccepts(&x509.Certificate{PublicKey: key}); got != want {
				t.Errorf("key %d (%T): got %t, want %t", i, key, got, want)
			}
		}
	}
}
