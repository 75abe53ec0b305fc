// Package issuing signs what a server hands out: the certificates of agents, relays and workloads, and the tasks for keepers.
// The server checks the caller's role before a call gets here. See federation/identity/DESIGN.md.
package issuing

import (
	"context"
	"io"
	"net"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/federation/server/internal/replica"
	"pentad.dev/pentad/process/planted"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
)

const (
	// requestTimeout limits a request for a certificate.
	requestTimeout = 10 * time.Second
	// retryEvery is the time between two attempts to record that a certificate is in use.
	retryEvery = time.Second
)

// ClusterRole stands for the agent, the relays and the pods of a cluster together.
const ClusterRole = "cluster"

// Config is what a Service needs from its server.
type Config struct {
	*replica.Replica
	// Identity is the server's own. It signs tasks.
	Identity *identity.Source
	// Certificates has the CAs that are sent with each certificate.
	Certificates identity.Files
	// Signing is nil if the server signs no certificates.
	Signing *Signing
	// Audit receives a line of JSON for each request. It may be nil.
	Audit io.Writer
	// Enrolled returns a gRPC status while the server belongs to no cluster.
	Enrolled func() error
	// AskHolder returns the address at which another server knows a holder of an identity, or "".
	AskHolder func(ctx context.Context, identity string) string
	// OpensWithoutRead signs a task that opens a store member without a linearizable read.
	OpensWithoutRead planted.Fault
}

// Signing is the intermediate CA of a server.
type Signing struct {
	// Authority is called for each certificate.
	Authority func() (*ca.Authority, error)
	// Cert names the CA's file in errors.
	Cert string
	// Validity applies to the certificates of agents and relays.
	Validity time.Duration
	// Workloads says that the certificates of workloads are renewed too.
	Workloads bool
}

// Service holds the gRPC services that sign.
type Service struct {
	*issuer
	audit   *identityAudit
	joining *joining
	use     *certificateUse
}

// New returns a Service that doesn't serve yet.
func New(config Config) *Service {
	s := &Service{
		issuer: &issuer{&config},
		audit:  &identityAudit{log: config.Log, out: config.Audit},
		use:    newCertificateUse(config.Replica),
	}

	s.joining = &joining{
		issuer:  s.issuer,
		audit:   s.audit,
		limit:   rate.NewLimiter(joinsPerSecond, joinsAtOnce),
		holders: newHolders(),
		started: config.Now(),
	}
	return s
}

// Register adds the services for callers that have a certificate.
func (s *Service) Register(server grpc.ServiceRegistrar) {
	pods := &podSigning{issuer: s.issuer, audit: s.audit, limit: rate.NewLimiter(podsPerSecond, podsAtOnce)}
	workloads := &workloadRenewing{issuer: s.issuer, audit: s.audit, limit: rate.NewLimiter(workloadsPerSecond, workloadsAtOnce)}
	tasks := &taskSigning{Config: s.Config, audit: s.audit, limits: map[string]*rate.Limiter{}}

	identitypb.RegisterRenewalServer(server, &renewing{issuer: s.issuer, audit: s.audit})
	identitypb.RegisterWorkloadRenewalServer(server, workloads)
	identitypb.RegisterConfirmationServer(server, s.joining)
	identitypb.RegisterPodsServer(server, pods)
	keeperpb.RegisterTasksServer(server, tasks)
}

// ServeJoins serves callers that have no certificate yet, until ctx ends. It closes the listener.
func (s *Service) ServeJoins(ctx context.Context, listener net.Listener) error {
	return s.joining.serve(ctx, listener)
}

// NoteUse notes that the certificate of the caller in ctx is in use. It never blocks.
func (s *Service) NoteUse(ctx context.Context) { s.use.note(ctx) }

// Run records the noted certificates in the log, until ctx ends.
func (s *Service) Run(ctx context.Context) error { return s.use.run(ctx) }

// Holder returns the address of the process that recently confirmed an identity at this server, or "".
func (s *Service) Holder(identity string) string { return s.joining.holders.of(identity, s.Now()) }
