package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/federation/apiserver"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/server/internal/handlers"
	"pentad.dev/pentad/federation/server/internal/metrics"
	"pentad.dev/pentad/federation/server/internal/trail"
	"pentad.dev/pentad/internal/foundation/logring"
	"pentad.dev/pentad/internal/foundation/signon"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/cut"
)

// Server is one federation server process.
type Server struct {
	*Core
	listeners process.Listeners
	dir       *process.DataDir
	identity  *identity.Source
	raftID    *identity.Source
	admin     process.Admin
	api       *apiserver.Server
	cut       *cut.Cut
	audit     io.WriteCloser
	trail     *trail.Copy
	recent    logring.Ring
	issuers   []apiserver.TrustedIssuer
	console   *signon.Site // nil if this server serves none

	serviceList handlers.ServiceList
	loadHistory *handlers.Load
}

// New opens the data folder and the listeners, and Run closes them. If New fails, it closes what it opened.
func New(config Config, log *slog.Logger) (_ *Server, err error) {
	s := &Server{}
	log = slog.New(slog.NewMultiHandler(log.Handler(), slog.NewTextHandler(&s.recent, nil)))
	log = log.With("region", config.Region, "center", config.Center)
	defer func() {
		if err != nil {
			s.close()
		}
	}()
	if s.identity, err = config.load("certificates", config.Certificates); err != nil {
		return nil, err
	}
	if s.raftID, err = config.load("raftCertificates", config.RaftCertificates); err != nil {
		return nil, err
	}
	if err = errors.Join(config.checkAPIClientCA(), config.checkSigning(), config.Console.check(), config.checkNotRescued()); err != nil {
		return nil, err
	}
	if s.cut, err = cut.FromEnv(config.Place); err != nil {
		return nil, err
	}
	if s.dir, err = process.OpenDataDir(config.DataDir, "server "+config.Name); err != nil {
		return nil, err
	}
	addresses := map[string]string{
		"raft": config.Listen.Raft, "grpc": config.Listen.GRPC, "api": config.Listen.API, "admin": config.Listen.Admin,
	}
	if config.Listen.Join != "" {
		addresses["join"] = config.Listen.Join
	}
	if config.Console != nil {
		addresses["console"] = config.Listen.Console
	}
	if s.listeners, err = process.Listen(addresses); err != nil {
		return nil, err
	}
	if s.audit, err = config.Audit.open(config.DataDir); err != nil {
		return nil, err
	}
	env := Environment{
		Raft: s.listeners["raft"], GRPC: s.listeners["grpc"], Dial: s.cut.Dialer(),
		Identity: s.identity, RaftIdentity: s.raftID, Metrics: process.NewMetrics(), Fatal: func(err error) { exit(log, err) },
		Adjust: config.adjust, Join: s.listeners["join"], Audit: s.audit,
	}
	if s.Core, err = NewCore(config, env, log); err != nil {
		return nil, err
	}
	s.admin = process.Admin{
		Listener: s.listeners["admin"], Metrics: env.Metrics, Ready: s.ready, Status: func() any { return s.status() }, Log: s.log,
	}
	if err = errors.Join(env.Metrics.Register(s.statusMetrics()), env.Metrics.Register(metrics.Load{Reader: s.Load()})); err != nil {
		return nil, err
	}
	s.trail = trail.New(config.Name, s.machine, config.DataDir, orDefault(config.Audit.TrailMegabytes, defaultTrailMegabytes))
	if err = env.Metrics.Register(s.trail); err != nil {
		return nil, err
	}
	if err = s.openSignOn(); err != nil {
		return nil, err
	}
	if err = env.Metrics.Register(metrics.Issuers(s.issuers)); err != nil {
		return nil, err
	}
	return s, s.openAPI(s.backend)
}

// ready returns an error if this server can't answer a new client's linearizable read now.
func (s *Server) ready() error {
	if err := s.identity.InForce(time.Now()); err != nil {
		return err
	}
	if err := s.Core.ready(); err != nil {
		return err
	}
	// A server may know the leader without reaching its gRPC port, or be far behind it.
	ctx, cancel := context.WithTimeout(context.Background(), s.backend.attempt)
	defer cancel()
	revision, err := s.backend.ReadRevision(ctx)
	if err != nil {
		return fmt.Errorf("the leader confirms no read: %w", err)
	}
	if s.machine.WaitRevision(ctx, revision) != nil {
		return fmt.Errorf("this server is catching up: it has revision %d of %d", s.machine.Revision(), revision)
	}
	return nil
}

func (s *Server) statusMetrics() *metrics.Server {
	expires := map[string]func() time.Time{"certificates": s.identity.Expires, "raftCertificates": s.raftID.Expires}
	if s.config.Signing != nil {
		expires["signing"] = func() time.Time {
			authority, err := s.config.intermediate()
			if err != nil {
				return time.Unix(0, 0) // nothing can be signed
			}
			return authority.Expires()
		}
	}
	return &metrics.Server{
		Status:     s.status,
		Phases:     s.phases,
		Stalled:    s.observer.Stalled,
		Leaderless: s.leaderless.duration,
		BackedUp:   &s.backedUp,
		Expires:    expires,
	}
}

// load reads a certificate and checks that it was issued to this server and is valid now.
func (c *Config) load(field string, files identity.Files) (*identity.Source, error) {
	source, err := identity.Load(files)
	if err != nil {
		return nil, process.Usagef("%s: %w", field, err)
	}
	want := identity.ID{TrustDomain: source.ID().TrustDomain, Role: identity.RoleServer, Name: c.Name}
	if source.ID() != want {
		return nil, process.Usagef("%s.cert: %s is for %s, this server is %s", field, files.Cert, source.ID(), want)
	}
	if err := source.InForce(time.Now()); err != nil {
		return nil, process.Usagef("%s.cert: %w", field, err)
	}
	if err := source.Trusted(time.Now()); err != nil {
		return nil, process.Usagef("%s: %w", field, err)
	}
	return source, nil
}

// Run serves until ctx ends, and returns when everything has stopped. It fails if the disk fails or hangs.
func (s *Server) Run(ctx context.Context) error {
	defer s.close()
	s.log.Info("server runs", "id", s.identity.ID().String(), "api", s.listeners["api"].Addr().String())
	ctx, cancel := s.untilHandedOver(ctx)
	defer cancel()
	group, serving := errgroup.WithContext(ctx)
	ctx, drained := untilDrained(serving)
	group.Go(func() error { defer drained(); return s.api.Run(serving) })
	group.Go(func() error { return s.admin.Run(serving) })
	for _, issuer := range s.issuers {
		group.Go(func() error { issuer.Keys.Run(ctx); return nil })
	}
	if s.console != nil {
		group.Go(func() error { return s.config.ServeConsole(serving, *s.console) })
	}
	group.Go(func() error { return s.identity.Run(ctx, s.log) })
	group.Go(func() error { return s.raftID.Run(ctx, s.log) })
	group.Go(func() error { return s.cut.Run(ctx, s.log) })
	group.Go(func() error { return s.observer.Targets.Run(ctx) })
	group.Go(func() error { return s.Core.Run(ctx) })
	group.Go(func() error { return s.observer.WatchOutages(ctx) })
	group.Go(func() error { return s.loadHistory.Run(ctx) })
	group.Go(func() error { return s.serviceList.Run(ctx) })
	group.Go(func() error { s.trail.Run(ctx, s.log); return nil })
	group.Go(func() error { return s.watchLog(ctx) })
	err := group.Wait()
	if errors.Is(err, errLogDeleted) {
		return s.rescue()
	}
	if errors.Is(err, ErrRemoved) {
		s.log.Warn("the server has stopped for good, and its data folder can't be used again: "+
			"to let it join again, empty the folder and "+howToJoin, "reason", err)
		return nil
	}
	return err
}

func (s *Server) close() {
	if s.Core != nil {
		s.Core.Close()
	}
	s.listeners.Close()
	if s.audit != nil {
		_ = s.audit.Close()
	}
	if s.dir != nil {
		s.dir.Close()
	}
}
