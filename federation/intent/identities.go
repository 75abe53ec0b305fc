package intent

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// identitiesLevel is the lowest level of the estate at which the state includes certificates.
	identitiesLevel = 4
	// MaxIdentities is the largest number of identities whose certificates the state includes.
	MaxIdentities = 1 << 16
	// maxCertificates is the largest number of unexpired certificates of one identity.
	maxCertificates = 16
	// keepEnded is how long the state includes an expired certificate. Other machines' clocks may be behind.
	keepEnded = time.Hour
	// clusterPrefix starts the name that stands for all identities of a cluster.
	clusterPrefix = "cluster/"
)

// identities holds the invitations, the certificates that servers have issued, and the revocations. It is a value.
type identities struct {
	// invitations holds the invitations by the hash of their token. The map is never changed, only replaced.
	invitations map[string]*intentpb.Invitation
	// known holds the identities by name.
	known tree[*intentpb.Identity]
}

// Identity returns what is known about an identity's certificates, or nil. The caller must not change it.
func (f *FSM) Identity(name string) *intentpb.Identity {
	f.mu.RLock()
	defer f.mu.RUnlock()
	known, _ := f.state.identities.known.get(name)
	return known
}

// Revoked reports whether an identity, or its whole cluster, was revoked. The identity may have newer certificates
// that are valid.
func (f *FSM) Revoked(name string) bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.identities.revocation(name) != nil
}

// Certified reports whether the state includes a certificate of an identity that is valid at a time: neither expired, nor replaced,
// nor revoked.
func (f *FSM) Certified(name string, at time.Time) bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	known, _ := f.state.identities.known.get(name)
	revoked := f.state.identities.revocation(name).GetRevoked()
	return slices.ContainsFunc(known.GetCertificates(), func(c *intentpb.Certificate) bool {
		return c.GetExpiresAtUnixMs() > at.UnixMilli() && !c.GetReplaced() && c.GetNoted() > revoked
	})
}

// Left returns the clusters whose Cluster was deleted before a time, and that aren't revoked. The caller must not
// change them.
func (f *FSM) Left(before time.Time) []*intentpb.Identity {
	f.mu.RLock()
	known := f.state.identities.known
	f.mu.RUnlock()
	var left []*intentpb.Identity
	known.from(clusterPrefix, func(name string, i *intentpb.Identity) bool {
		if at := i.GetLeftAtUnixMs(); at != 0 && at <= before.UnixMilli() {
			left = append(left, i)
		}
		return strings.HasPrefix(name, clusterPrefix)
	})
	return left
}

// Identities returns all known identities, by name. The caller must not change them.
func (f *FSM) Identities() []*intentpb.Identity {
	f.mu.RLock()
	known := f.state.identities.known
	f.mu.RUnlock()
	return known.all()
}

func (t tree[V]) all() []V {
	all := make([]V, 0, t.Len())
	t.from("", func(_ string, value V) bool {
		all = append(all, value)
		return true
	})
	return all
}

// setIdentity replaces what is known about an identity. It removes an identity without certificates, revocation and
// deletion time.
func (e *entry) setIdentity(i *intentpb.Identity) {
	name := i.GetIdentity()
	known := &e.state.identities.known
	if len(i.GetCertificates()) == 0 && i.GetRevoked() == 0 && i.GetLeftAtUnixMs() == 0 {
		*known = known.without(name)
	} else {
		*known, _, _ = known.with(name, i)
	}
	e.certified = append(e.certified, name)
	e.membersMoved = true
}

// identityOf returns a copy of what is known about an identity, without certificates that expired long ago.
func (e *entry) identityOf(name string) *intentpb.Identity {
	known, ok := e.state.identities.known.get(name)
	if !ok {
		return &intentpb.Identity{Identity: name}
	}
	next := proto.CloneOf(known)
	limit := e.at.Add(-keepEnded).UnixMilli()
	next.Certificates = slices.DeleteFunc(next.Certificates, func(c *intentpb.Certificate) bool { return c.GetExpiresAtUnixMs() < limit })
	return next
}

// clusterOf returns the name that stands for all identities of an identity's cluster. It is empty if the identity
// belongs to no cluster.
func clusterOf(identity string) string {
	role, name, _ := strings.Cut(identity, "/")
	if role == "workload" {
		pod, of, _ := strings.Cut(name, "/")
		if pod != "pod" {
			return ""
		}
		role, name = pod, of
	}
	cluster, _, _ := strings.Cut(name, "/")
	switch role {
	case "agent", "relay", "pod":
		return clusterPrefix + cluster
	}
	return ""
}

// revocation returns the latest revocation of an identity or of its cluster, or nil.
func (s identities) revocation(name string) *intentpb.Identity {
	own, _ := s.known.get(name)
	all, _ := s.known.get(clusterOf(name))
	if own.GetRevoked() < all.GetRevoked() {
		own = all
	}
	if own.GetRevoked() == 0 {
		return nil
	}
	return own
}

func indexOfKey(certificates []*intentpb.Certificate, key []byte) int {
	return slices.IndexFunc(certificates, func(c *intentpb.Certificate) bool { return bytes.Equal(c.GetKey(), key) })
}

// noteCertificate records a certificate that a server is about to issue.
func (e *entry) noteCertificate(n *intentpb.NoteCertificate) field.ErrorList {
	next := e.identityOf(n.GetIdentity())
	var spent *intentpb.Invitation
	var errs field.ErrorList
	switch {
	case len(n.GetToken()) > 0:
		spent, errs = e.redeemable(n)
	case n.GetAttestedAtUnixMs() != 0:
		errs = e.attestable(n)
		for _, earlier := range next.Certificates {
			earlier.Replaced = true
		}
	default:
		errs = e.renewable(next, n.GetRenewed())
	}
	if len(errs) > 0 {
		return errs
	}
	noted := proto.CloneOf(n.GetCertificate())
	noted.Noted = e.state.revision + 1
	if at := indexOfKey(next.Certificates, noted.GetKey()); at >= 0 {
		next.Certificates = slices.Delete(next.Certificates, at, at+1)
	}
	next.Certificates = append(next.Certificates, noted)
	if e.state.members.level >= attestedLevel {
		dropReplaced(next)
	}
	path := field.NewPath("certificate")
	if len(next.Certificates) > maxCertificates {
		return field.ErrorList{field.Forbidden(path, fmt.Sprintf("%s has %d certificates that have not ended, which is the most: wait until one ends",
			n.GetIdentity(), maxCertificates))}
	}
	if _, known := e.state.identities.known.get(n.GetIdentity()); !known && e.state.identities.known.Len() >= MaxIdentities {
		return field.ErrorList{field.TooMany(field.NewPath("identity"), MaxIdentities+1, MaxIdentities)}
	}
	if spent != nil && len(spent.GetKey()) == 0 {
		spent = proto.CloneOf(spent)
		spent.Key = noted.GetKey()
		e.setInvitation(spent)
	}
	e.setIdentity(next)
	return nil
}

// renewable refuses a renewal with a certificate that is revoked or replaced. It also records the old certificate if
// no server had issued it.
func (e *entry) renewable(i *intentpb.Identity, renewed *intentpb.Certificate) field.ErrorList {
	path := field.NewPath("renewed")
	at := indexOfKey(i.Certificates, renewed.GetKey())
	if at >= 0 && i.Certificates[at].GetReplaced() || at < 0 && renewed.GetExpiresAtUnixMs() <= i.GetDroppedUntilUnixMs() {
		return field.ErrorList{field.Forbidden(path, fmt.Sprintf("certificate %s of %s was replaced, and a later one is in use",
			renewed.GetSerial(), i.GetIdentity()))}
	}
	revocation := e.state.identities.revocation(i.GetIdentity())
	if revocation != nil && (at < 0 || i.Certificates[at].GetNoted() <= revocation.GetRevoked()) {
		return field.ErrorList{field.Forbidden(path, fmt.Sprintf("%s was revoked at %s: %s", revocation.GetIdentity(),
			time.UnixMilli(revocation.GetRevokedAtUnixMs()).UTC().Format(timeFormat), cmp.Or(revocation.GetReason(), "no reason was given")))}
	}
	if at < 0 {
		made := proto.CloneOf(renewed)
		made.Noted = e.state.revision + 1
		i.Certificates = append(i.Certificates, made)
	}
	return nil
}

// useCertificate marks the certificates that were recorded before the one in use as replaced.
func (e *entry) useCertificate(u *intentpb.UseCertificate) field.ErrorList {
	next := e.identityOf(u.GetIdentity())
	at, moved := indexOfKey(next.Certificates, u.GetKey()), false
	for i := range max(at, 0) {
		moved = moved || !next.Certificates[i].GetReplaced()
		next.Certificates[i].Replaced = true
	}
	if moved {
		e.setIdentity(next)
	}
	return nil // an unknown certificate replaces none: it was forgotten, or issued elsewhere
}

// setRevocation revokes an identity or takes a revocation back. Revoking also withdraws the identity's invitations.
func (e *entry) setRevocation(r *intentpb.SetRevocation) field.ErrorList {
	next := e.identityOf(r.GetIdentity())
	if !r.GetRevoked() {
		if next.GetRevoked() != 0 {
			next.Revoked, next.RevokedAtUnixMs, next.Reason, next.By = 0, 0, "", ""
			e.setIdentity(next)
		}
		return nil
	}
	if _, known := e.state.identities.known.get(r.GetIdentity()); !known && e.state.identities.known.Len() >= MaxIdentities {
		return field.ErrorList{field.TooMany(field.NewPath("identity"), MaxIdentities+1, MaxIdentities)}
	}
	next.Revoked, next.RevokedAtUnixMs = e.state.revision+1, e.at.UnixMilli()
	next.Reason, next.By, next.LeftAtUnixMs = r.GetReason(), r.GetBy(), 0
	e.setIdentity(next)
	left := maps.Clone(e.state.identities.invitations)
	maps.DeleteFunc(left, func(_ string, i *intentpb.Invitation) bool {
		return i.GetIdentity() == r.GetIdentity() || clusterOf(i.GetIdentity()) == r.GetIdentity()
	})
	e.state.identities.invitations = left
	if user, ok := strings.CutPrefix(r.GetIdentity(), "operator/"); ok {
		e.withdrawUser(user)
	}
	return nil
}

// setDeleted records when a Cluster was deleted, or that it has been declared again.
func (e *entry) setDeleted(cluster string, left bool) {
	if e.state.members.level < identitiesLevel {
		return
	}
	next := e.identityOf(clusterPrefix + cluster)
	if !left && next.GetLeftAtUnixMs() == 0 || next.GetRevoked() != 0 {
		return
	}
	next.LeftAtUnixMs = 0
	if left {
		next.LeftAtUnixMs = e.at.UnixMilli()
	}
	e.setIdentity(next)
}

// changes returns the changed feed records among those of some identities.
func (s identities) changes(was identities, names []string) []feed.Change {
	var changes []feed.Change
	for _, name := range names {
		if before, now := was.change(name), s.change(name); !bytes.Equal(before.Value, now.Value) {
			changes = append(changes, now)
		}
	}
	return changes
}

// change returns an identity's feed record. It has no value, and so deletes the record, if the identity has neither
// certificates nor a revocation.
func (s identities) change(name string) feed.Change {
	change := feed.Change{Kind: model.KindIdentity, Key: name}
	known, _ := s.known.get(name)
	if known.GetRevoked() == 0 && len(known.GetCertificates()) == 0 {
		return change
	}
	record := &modelpb.Identity{
		Identity: name, Revoked: known.GetRevoked(), RevokedUnixMs: known.GetRevokedAtUnixMs(), DroppedUntilUnixMs: known.GetDroppedUntilUnixMs(),
	}
	for _, c := range known.GetCertificates() {
		record.Keys = append(record.Keys, &modelpb.IdentityKey{Key: c.GetKey(), Noted: c.GetNoted(), Replaced: c.GetReplaced()})
	}
	value, err := model.Encode(record)
	if err != nil {
		panic(fmt.Sprintf("intent: Identity %q cannot be encoded: %v", name, err))
	}
	change.Value = value
	return change
}

// declaredCluster returns the name of an identity's cluster, and whether that cluster is declared.
func (e *entry) declaredCluster(identity string) (name string, ok bool) {
	name = strings.TrimPrefix(clusterOf(identity), clusterPrefix)
	_, ok = e.state.get(v1alpha1.KindCluster, name)
	return name, ok
}
