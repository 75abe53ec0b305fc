package issuing

import (
	"bytes"
	"context"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/server/internal/replica"
	"pentad.dev/pentad/process/backoff"
)

// certificateUse records in the log which certificates of agents and relays are in use. All servers then refuse the
// earlier ones.
type certificateUse struct {
	*replica.Replica
	seen chan *intentpb.UseCertificate
}

func newCertificateUse(b *replica.Replica) *certificateUse {
	return &certificateUse{Replica: b, seen: make(chan *intentpb.UseCertificate, 64)}
}

// note records the caller's certificate if it replaces another one. It never blocks: if the queue is full, the next
// call records it.
func (u *certificateUse) note(ctx context.Context) {
	cert, err := identity.CallerCertificate(ctx)
	if err != nil {
		return
	}
	id, err := identity.FromCertificate(cert)
	if err != nil {
		return
	}
	use := &intentpb.UseCertificate{Identity: id.RoleName(), Key: certificateFor(cert).GetKey()}
	if !u.replaces(use) {
		return
	}
	select {
	case u.seen <- use:
	default:
	}
}

// replaces reports whether an earlier certificate is still accepted.
func (u *certificateUse) replaces(use *intentpb.UseCertificate) bool {
	earlier := false
	for _, c := range u.Machine.Identity(use.GetIdentity()).GetCertificates() {
		if bytes.Equal(c.GetKey(), use.GetKey()) {
			return earlier
		}
		earlier = earlier || !c.GetReplaced()
	}
	return false
}

func (u *certificateUse) run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case use := <-u.seen:
			for ctx.Err() == nil && u.replaces(use) {
				err := u.Commit(ctx, &intentpb.Command{Operation: &intentpb.Command_UseCertificate{UseCertificate: use}})
				if err == nil {
					u.Log.Info("a renewed certificate is in use, and earlier ones are refused from now on", "identity", use.GetIdentity())
					break
				}
				backoff.Sleep(ctx, retryEvery)
			}
		}
	}
}
