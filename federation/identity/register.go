package identity

import (
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

var (
	// ErrRevoked means that the identity was revoked.
	ErrRevoked = errors.New("revoked (see `pentad certs list`)")
	// ErrReplaced means that a later certificate of the same identity is in use.
	ErrReplaced = errors.New("replaced by a later certificate that is in use")
)

const (
	// reportEvery is the shortest time between two log messages about refused certificates of one identity.
	reportEvery = time.Minute
	// keepRefused is how long Refused lists a refused certificate. maxRefused limits their number.
	keepRefused, maxRefused = time.Hour, 1000
)

// RevocationSettles is how much later than a revocation the certificate of a pod must be signed to be good: clocks differ.
const RevocationSettles = time.Minute

// KeyHash identifies a public key. It is the SHA-256 of the key's SubjectPublicKeyInfo.
type KeyHash [sha256.Size]byte

// KeyOf returns the hash of a certificate's public key.
func KeyOf(cert *x509.Certificate) KeyHash { return sha256.Sum256(cert.RawSubjectPublicKeyInfo) }

// Known is what the intent feed says about the certificates of one identity.
type Known struct {
	// Revoked is the revision of the revocation: only certificates noted after it are valid. 0 means that the
	// identity isn't revoked.
	Revoked uint64
	// RevokedAt is the time of the revocation.
	RevokedAt time.Time
	// Keys holds the keys of the certificates that servers have issued.
	Keys map[KeyHash]KnownKey
	// DroppedUntil is the latest expiry of the replaced certificates that no longer fit into Keys.
	DroppedUntil time.Time
}

// KnownKey describes the key of a certificate that a server has issued.
type KnownKey struct {
	// Noted is the revision at which the certificate was recorded.
	Noted    uint64
	Replaced bool
}

// Register decides which certificates a process refuses. It is safe for concurrent use. The zero Register refuses
// none.
type Register struct {
	log atomic.Pointer[slog.Logger]

	mu    sync.Mutex
	known map[string]Known
	// denied holds the identities in the file of denied identities, which works without any server. deniedAt is the
	// time at which the file was last changed.
	denied   map[string]bool
	deniedAt time.Time
	// lockedOut caches the result of lockedOutUsers. It is nil after known or denied has changed.
	lockedOut map[string]string
	// open holds the connections in use.
	open    map[*use]bool
	refused map[string]Refused
}

// Refused describes a process that was refused recently.
type Refused struct {
	Identity string
	At       time.Time
	// Err names the certificate, and wraps ErrRevoked or ErrReplaced. For a first certificate it names the token.
	Err      error
	reported time.Time
}

// Set replaces what is known about some identities. The keys of known are roles with names, such as "agent/hz-a-vm".
// A zero Known removes the identity. If whole is true, Set also removes all identities that aren't in known. Set
// closes the connections of revoked identities.
func (r *Register) Set(known map[string]Known, whole bool) {
	r.mu.Lock()
	if whole || r.known == nil {
		r.known = map[string]Known{}
	}
	r.lockedOut = nil
	revoked := whole
	for name, k := range known {
		revoked = revoked || k.Revoked > 0
		if k.Revoked == 0 && len(k.Keys) == 0 {
			delete(r.known, name)
		} else {
			r.known[name] = k
		}
	}
	r.mu.Unlock()
	if revoked {
		r.endRevoked()
	}
}

// Refusal returns why a certificate from a trusted authority is refused: ErrRevoked or ErrReplaced, wrapped. It
// returns nil if the certificate is valid.
func (r *Register) Refusal(cert *x509.Certificate) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.refusal(cert)
}

func (r *Register) refusal(cert *x509.Certificate) error {
	if len(r.known) == 0 && len(r.denied) == 0 {
		return nil
	}
	name, cluster := namesOf(cert)
	for _, denied := range []string{name, cluster} {
		if denied != "" && r.denied[denied] {
			return fmt.Errorf("certificate %x of %s: %w: %s is in the file of denied identities",
				cert.SerialNumber, name, ErrRevoked, denied)
		}
	}
	own := r.known[name]
	key, noted := own.Keys[KeyOf(cert)]
	revoked := max(own.Revoked, r.known[cluster].Revoked)
	switch {
	case own.Revoked == 0 && ofPod(cert) && cert.NotBefore.Add(Backdate).After(r.known[cluster].RevokedAt.Add(RevocationSettles)):
		// No server notes the certificates of pods. This one was signed after the cluster had come back.
	case revoked > 0 && (!noted || key.Noted <= revoked):
		return fmt.Errorf("certificate %x of %s: %w", cert.SerialNumber, name, ErrRevoked)
	case key.Replaced, !noted && !cert.NotAfter.After(own.DroppedUntil):
		return fmt.Errorf("certificate %x of %s: %w", cert.SerialNumber, name, ErrReplaced)
	}
	return nil
}

// namesOf returns the names by which a certificate can be revoked: the name of its identity, and the name that stands
// for its whole cluster, which may be empty.
func namesOf(cert *x509.Certificate) (name, cluster string) {
	id, err := FromCertificate(cert)
	if err != nil { // certificates of operators may lack a URI name
		id = ID{Role: RoleOperator, Name: cert.Subject.CommonName}
	}
	of := id.Cluster()
	if pod, isPod := strings.CutPrefix(id.Name, "pod/"); isPod && id.Role == RoleWorkload {
		of, _, _ = strings.Cut(pod, "/")
	}
	if of != "" {
		return id.RoleName(), clusterPrefix + of
	}
	for _, unit := range cert.Subject.OrganizationalUnit {
		if strings.HasPrefix(unit, clusterPrefix) {
			return id.RoleName(), unit
		}
	}
	return id.RoleName(), ""
}

// ofPod reports whether a server has signed a certificate for a pod.
func ofPod(cert *x509.Certificate) bool {
	return slices.ContainsFunc(cert.Subject.OrganizationalUnit, func(unit string) bool { return strings.HasPrefix(unit, clusterPrefix) })
}

// clusterPrefix begins the name that stands for all identities of a cluster.
const clusterPrefix = "cluster/"

// PodUnit is the organizational unit in the certificates of a cluster's pods. They can be revoked by it, whatever their names are.
func PodUnit(cluster string) string { return clusterPrefix + cluster }

// verify does the same as Refusal, and also records and logs the refusal.
func (r *Register) verify(cert *x509.Certificate) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.report(cert)
}

func (r *Register) report(cert *x509.Certificate) error {
	err := r.refusal(cert)
	if err == nil {
		return nil
	}
	name, _ := namesOf(cert)
	now, reported := time.Now(), r.refused[name].reported
	if log := r.log.Load(); log != nil && now.Sub(reported) > reportEvery {
		reported = now
		log.Warn("refused a revoked or replaced certificate: its key may have been stolen", "identity", name, "error", err)
	}
	r.remember(Refused{Identity: name, At: now, Err: err, reported: reported})
	return err
}

func (r *Register) remember(one Refused) {
	if r.refused == nil || len(r.refused) >= maxRefused {
		r.refused = map[string]Refused{}
	}
	r.refused[one.Identity] = one
}

// NoteRefused adds a process to Refused that was refused its first certificate.
func (r *Register) NoteRefused(identity string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.remember(Refused{Identity: identity, At: time.Now(), Err: err, reported: r.refused[identity].reported})
}

// Refused returns the identities that were refused in the last hour, by name.
func (r *Register) Refused() []Refused {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.refused, func(_ string, refused Refused) bool { return time.Since(refused.At) > keepRefused })
	return slices.SortedFunc(maps.Values(r.refused), func(a, b Refused) int { return strings.Compare(a.Identity, b.Identity) })
}

// use is a connection in use.
type use struct {
	// refusal checks the credential that opened it. It requires Register.mu.
	refusal func() error
	end     func()
}

// Admit does the same as Refusal, and also records and logs the refusal. If the certificate is valid, Admit calls end
// when the certificate is revoked, unless done was called before. A replaced certificate keeps its connections, so
// that renewals drop no stream.
func (r *Register) Admit(cert *x509.Certificate, end func()) (done func(), err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.report(cert); err != nil {
		return nil, err
	}
	return r.track(&use{refusal: func() error { return r.refusal(cert) }, end: end}), nil
}

// track requires r.mu.
func (r *Register) track(u *use) (done func()) {
	if r.open == nil {
		r.open = map[*use]bool{}
	}
	r.open[u] = true
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.open, u)
	}
}

func (r *Register) endRevoked() {
	var over []*use
	r.mu.Lock()
	for u := range r.open {
		if errors.Is(u.refusal(), ErrRevoked) {
			over = append(over, u)
			delete(r.open, u)
		}
	}
	r.mu.Unlock()
	for _, u := range over {
		u.end()
	}
}
