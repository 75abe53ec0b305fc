package join

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/process/peering"
)

const (
	// longestSleep limits a pause, because the time of day may be changed meanwhile.
	longestSleep = time.Hour
	// leastRetry and mostRetry limit the pause after a failed renewal.
	leastRetry, mostRetry = time.Second, 10 * time.Minute
)

// Server is a server at which a certificate can be renewed. For a workload, it is a relay.
type Server struct{ Name, Address string }

// Relays returns the relays at these addresses, for the Renewal of a workload.
func Relays(addresses []string) (relays []Server) {
	for _, address := range addresses {
		relays = append(relays, Server{Name: address, Address: address})
	}
	return relays
}

// Renewal renews the certificate of a process after about two thirds of its validity.
type Renewal struct {
	folder  folder
	source  *identity.Source
	servers []Server
	dial    peering.Dialer
	log     *slog.Logger
	failed  prometheus.Counter
	// keep saves the folder elsewhere; nil: it has no copy.
	keep func(context.Context) error
	// writing is held while a certificate is requested and stored.
	writing sync.Mutex

	mu     sync.Mutex
	status Status
	// refused is why the servers don't accept the certificate, or nil.
	refused error
}

// Status is the state of a certificate's renewal.
type Status struct {
	// Expires is when the present certificate expires.
	Expires time.Time `json:"expires"`
	// Error is why the last renewal failed, or why the servers refuse the certificate. It is empty after a success.
	Error string `json:"error,omitempty"`
}

// NewRenewal returns a Renewal for the certificate in a data folder, which must be the one that source uses. The
// servers are tried in their order.
func NewRenewal(dataDir string, source *identity.Source, servers []Server, dial peering.Dialer, log *slog.Logger, metrics prometheus.Registerer) (*Renewal, error) {
	r := &Renewal{
		folder: folderIn(dataDir), source: source, servers: servers, dial: dial, log: log,
		failed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "pentad_certificate_renewal_failures_total", Help: "Renewals of the process's certificate that failed at every server.",
		}),
	}
	return r, metrics.Register(r.failed)
}

// KeepCopy makes the Renewal call save whenever the data folder has a new key or a new certificate, before it uses them. Without a copy
// of the key there is no renewal. Call it before Run. For a nil Renewal it does nothing.
func (r *Renewal) KeepCopy(save func(context.Context) error) {
	if r != nil {
		r.keep = save
	}
}

// Status returns the present state. It returns nil for a nil Renewal.
func (r *Renewal) Status() *Status {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.status
	if r.refused != nil {
		s.Error = r.refused.Error()
	}
	s.Expires = r.source.Expires()
	return &s
}

// Run renews the certificate when it is due, until ctx is done. For a nil Renewal it returns at once.
func (r *Renewal) Run(ctx context.Context) error {
	if r == nil {
		return nil
	}
	cert, due := (*x509.Certificate)(nil), time.Time{}
	retry := backoff.Backoff{First: leastRetry, Longest: mostRetry}
	for {
		if now := r.source.Certificate(); now != cert {
			cert, due = now, DueAt(now, rand.Float64())
			retry.Reset()
		}
		pause := min(time.Until(due), longestSleep)
		if pause <= 0 {
			err := r.renew(ctx)
			r.note(err)
			if err == nil {
				continue
			}
			left := time.Until(cert.NotAfter)
			pause = min(retry.Next(), max(left/10, leastRetry))
		}
		if !backoff.Sleep(ctx, pause) {
			return nil
		}
	}
}

// DueAt returns when to renew a certificate: after two thirds of its validity, or up to a thirtieth of it earlier.
// The variation keeps certificates that were issued together from being renewed together.
func DueAt(cert *x509.Certificate, jitter float64) time.Time {
	life := identity.Life(cert)
	return cert.NotAfter.Add(-life/3 - time.Duration(jitter*float64(life/30)))
}

func (r *Renewal) note(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		r.status.Error = ""
		r.log.Info("certificate renewed", "expires", r.source.Expires())
		return
	}
	r.status.Error = err.Error()
	r.failed.Inc()
	r.log.Warn("cannot renew the certificate, trying again", "expires", r.source.Expires(), "error", err)
}

// renew gets a certificate for a new key from the first server that issues one.
func (r *Renewal) renew(ctx context.Context) error {
	r.writing.Lock()
	defer r.writing.Unlock()
	key, err := r.folder.pending()
	if err != nil {
		return err
	}
	request, err := RequestFor(key)
	if err != nil {
		return err
	}
	if r.keep != nil {
		if err := r.keep(ctx); err != nil {
			return fmt.Errorf("the new key isn't saved: %w", err)
		}
	}
	var errs []error
	for _, s := range r.servers {
		answer, err := r.ask(ctx, s.Address, request)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s %s: %s", r.peerRole(), s.Name, status.Convert(err).Message()))
			continue
		}
		if err := r.folder.store(answer, key, r.source.ID().RoleName()); err != nil {
			return fmt.Errorf("server %s: %w", s.Name, err)
		}
		return r.use(ctx)
	}
	return errors.Join(errs...)
}

// peerRole returns the role of the processes that take the request. Workloads can't connect to servers.
func (r *Renewal) peerRole() identity.Role {
	if r.source.ID().Role == identity.RoleWorkload {
		return identity.RoleRelay
	}
	return identity.RoleServer
}

func (r *Renewal) ask(ctx context.Context, address string, request []byte) (*identitypb.CertificateResponse, error) {
	return callServer(ctx, r.dial, address, r.source.Client(r.peerRole()),
		func(ctx context.Context, conn *grpc.ClientConn) (*identitypb.CertificateResponse, error) {
			if r.peerRole() == identity.RoleServer {
				return identitypb.NewRenewalClient(conn).Renew(ctx, &identitypb.RenewRequest{Request: request})
			}

			certificate, signature, err := r.source.SignRenewal(request)
			if err != nil {
				return nil, err
			}
			signed := &identitypb.WorkloadRenewRequest{Request: request, Certificate: certificate, Signature: signature}
			return identitypb.NewWorkloadRenewalClient(conn).Renew(ctx, signed)
		})
}

// use saves a copy of a new certificate, and then uses it.
func (r *Renewal) use(ctx context.Context) error {
	if r.keep != nil {
		if err := r.keep(ctx); err != nil {
			r.log.Warn("the new certificate isn't saved yet", "error", err)
		}
	}
	_, err := r.source.Reload()
	return err
}
