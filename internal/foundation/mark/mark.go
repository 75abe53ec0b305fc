// Package mark defines the mark of a load test's requests.
//
// The mark is the test's credential itself, so a gateway or a guard can check it against the SHA-256 that the estate knows. Never log it.
package mark

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"time"
)

const (
	// Header is the HTTP header or gRPC metadata that carries the credential.
	Header = "x-pentad-load-test"
	// Prefix begins every credential. So a gateway can refuse the requests of a test that it doesn't know, instead of making them real.
	Prefix = "pentad-lt-"
	// Length is the length of a credential: Prefix and 32 hexadecimal digits. It fits into one block of SHA-256.
	Length = len(Prefix) + 32

	// HeartbeatEvery is how often the command sends a heartbeat. A running test stops after HeartbeatTimeout without one.
	HeartbeatEvery   = 250 * time.Millisecond
	HeartbeatTimeout = 1500 * time.Millisecond
)

// NewCredential returns a credential with 128 random bits.
func NewCredential() string {
	var random [16]byte
	_, _ = rand.Read(random[:]) // it never fails
	return Prefix + hex.EncodeToString(random[:])
}

// Hash returns the SHA-256 of a credential in hexadecimal.
func Hash(credential string) string {
	sum := sha256.Sum256([]byte(credential))
	return hex.EncodeToString(sum[:])
}
