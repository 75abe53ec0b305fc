package relay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/discovery/upstream"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/federation/identity/revocation"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/cut"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/xds-relay/lrs"
	"pentad.dev/pentad/xds-relay/members"
	"pentad.dev/pentad/xds-relay/render"
	"pentad.dev/pentad/xds-relay/serve"
	"pentad.dev/pentad/xds-relay/upstreams"
)

// Relay is one relay process.
type Relay struct {
	config    Config
	log       *slog.Logger
	listeners process.Listeners
	dir       *process.DataDir
	identity  *identity.Source
	renewal   *join.Renewal // nil if the servers don't renew the certificate
	admin     process.Admin
	upstream  *upstream.Upstream
	pipeline  *pipeline
	cache     *upstreams.Cache // of other xDS servers
	xds       *serve.Server
	grpc      *grpc.Server
	leaving   sync.WaitGroup // while clients leave the gRPC server
	cut       *cut.Cut
	permits   *permits
	loads     *loads
	forwarder *forwarder

	problemsGauge *prometheus.GaugeVec
	plainCalls    plainCalls
}

// New opens the data folder and the listeners, and Run closes them. If New fails, it leaves nothing open.
func New(config Config, log *slog.Logger) (_ *Relay, err error) {
	r := &Relay{config: config, log: log.With("center", config.Center, "cluster", config.Cluster)}
	defer func() {
		if err != nil {
			r.close()
		}
	}()
	if r.identity, err = config.loadIdentity(); err != nil {
		return nil, err
	}
	if r.cut, err = cut.FromEnv(config.Place); err != nil {
		return nil, err
	}
	if r.dir, err = process.OpenDataDir(config.DataDir, "relay "+config.Cluster+"/"+config.Name); err != nil {
		return nil, err
	}
	if r.listeners, err = process.Listen(map[string]string{"grpc": config.Listen.GRPC, "admin": config.Listen.Admin}); err != nil {
		return nil, err
	}
	metrics := process.NewMetrics()
	metrics.MustRegister(r.identity.Gauge())
	if r.renewal, err = r.newRenewal(metrics); err != nil {
		return nil, err
	}
	r.admin = process.Admin{Listener: r.listeners["admin"], Metrics: metrics, Ready: r.ready, Status: r.status, Log: r.log}
	r.upstream, err = upstream.New(upstream.Config{
		Dir: filepath.Join(config.DataDir, "feeds"), Cluster: config.Cluster, Servers: r.servers(process.Spread), Authorize: r.mayPublish, Dialer: r.cut.Dialer(),
		Log: r.log, Metrics: metrics,
	})
	if err != nil {
		return nil, err
	}
	reader := discovery.New(discovery.Config{Feeds: r.upstream, Cluster: config.Cluster, Log: r.log, Level: func(level uint32) {
		r.applyLevel(level)
		r.pipeline.reports.Store(level >= load.Level)
		r.pipeline.tracks.Store(level >= load.TracksLevel)
		r.pipeline.omissions.Store(level >= load.OmissionsLevel)
	}, SinceQuorum: func() time.Duration { return r.permits.age() }})
	served := classes(config.Place, config.Cluster)
	for i := range served {
		served[i].view.TrustDomain = r.identity.ID().TrustDomain
	}
	if r.pipeline, err = newPipeline(reader, served, r.log); err != nil {
		return nil, err
	}
	r.pipeline.feeds = r.upstream.Set()
	r.cache, err = upstreams.New(upstreams.Config{
		Servers: config.Upstreams, Dir: filepath.Join(config.DataDir, "upstreams"), Place: config.Place, Identity: r.identity, Log: r.log,
	})
	if err != nil {
		return nil, err
	}
	metrics.MustRegister(r.cache)
	r.xds, err = serve.New(serve.Config{
		Name: config.Name, View: r.pipeline.served(r.pipeline.renditions[0]), Choose: r.pipeline.choose, Supplement: r.cache.Supplement,
		Secret: func(n serve.Node, name string) ([]byte, bool) {
			secret, ok := render.FileSecret(name, n.Metadata)
			return secret.Body, ok
		},
		Certified: certified,
		GoAway:    func() { r.leaving.Go(r.grpc.GracefulStop) }, Log: r.log, Metrics: metrics,
	})
	if err != nil {
		return nil, err
	}
	r.problemsGauge = newProblemsGauge()
	metrics.MustRegister(r.xds.RejectedGauge(), r.problemsGauge)
	operators := grpc.NewServer()
	r.xds.RegisterClientStatus(operators)
	r.admin.GRPC = operators
	if err = r.openPermits(metrics); err != nil {
		return nil, err
	}
	if err = r.openLoads(metrics); err != nil {
		return nil, err
	}
	if err = r.openForwarder(); err != nil {
		return nil, err
	}
	r.serveGRPC()
	return r, nil
}

// applyLevel prevents older builds of the relay that don't know the estate's level from using its data folder: they would misread
// the feeds in it, and send traffic to the wrong place.
func (r *Relay) applyLevel(level uint32) {
	if err := r.dir.Raise(level); err != nil {
		r.log.Error("can't mark the data folder with the estate's level, so an older build of the relay could start on it and misread it", "error", err)
	}
}

// servers returns the configured servers in the order of process.Nearest or process.Spread.
func (r *Relay) servers(order func(process.Place, []Peer, func(Peer) process.Place) []Peer) []feed.Peer {
	servers := order(r.config.Place, r.config.Servers, func(s Peer) process.Place { return s.Place })
	peers := make([]feed.Peer, len(servers))
	for i, s := range servers {
		peers[i] = feed.Peer{
			Name: s.Name, Address: s.GRPC, TLS: r.identity.Client(identity.RoleServer),
			Says: level.Statement{Level: level.Known, Version: process.Version()},
		}
	}
	return peers
}

func (r *Relay) serveGRPC() {
	options := append(feed.ServerOptions(), serve.ServerOptions()...)
	callers := r.identity.ServerCredentials(identity.RoleWorkload, identity.RoleAgent)
	options = append(options, identity.ServerOptions(r.xds.Credentials(callers, onlyXDS))...)
	options = append(options, grpc.ChainStreamInterceptor(authorizeStream))
	r.grpc = grpc.NewServer(options...)
	r.upstream.Register(r.grpc)
	r.xds.Register(r.grpc)
	r.loads.server.Register(r.grpc)
	lrs.GatewayLog{Authorize: r.onlyGateways, Service: render.LoggedService, Add: r.notePlainCall}.Register(r.grpc)
	members.Register(r.grpc, r.upstream.Set())
	r.forwarder.register(r.grpc)
	permitpb.RegisterPermitsServer(r.grpc, r.permits.server)
}

// onlyXDS reports whether a caller can use nothing but xDS here: a workload that is neither in a cell nor a store's member. The others
// may need permits, also while this relay has no resources.
func onlyXDS(info credentials.AuthInfo) bool {
	caller, err := identity.Caller(peer.NewContext(context.Background(), &peer.Peer{AuthInfo: info}))
	return err == nil && caller.Role == identity.RoleWorkload && !strings.HasPrefix(caller.Name, cellPrefix) && !strings.HasPrefix(caller.Name, storePrefix)
}

// feedMethods are the methods that agents call to publish their feeds, and to read them back after a start. Workloads call all
// others.
const feedMethods = "/pentad.feed.v1.Feeds/"

func authorizeStream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	caller, err := identity.Caller(stream.Context())
	if err != nil {
		return status.Error(codes.Unauthenticated, err.Error())
	}
	want := identity.RoleWorkload
	if strings.HasPrefix(info.FullMethod, feedMethods) {
		want = identity.RoleAgent
	}
	if caller.Role != want {
		return status.Errorf(codes.PermissionDenied, "%s may not call %s: only identities with the role %s may", caller, info.FullMethod, want)
	}
	return handler(srv, stream)
}

// mayPublish allows only the cluster's own agent to write and read feeds, and only the feeds of this cluster.
func (r *Relay) mayPublish(ctx context.Context, id feed.ID) error {
	caller, err := identity.Caller(ctx)
	if err != nil {
		return err
	}
	cluster, _, _ := model.SplitFeedID(id)
	if cluster != r.config.Cluster || caller.Role != identity.RoleAgent || caller.Name != cluster {
		return fmt.Errorf("%s may not publish feed %s here: only the agent of cluster %s may, and only the feeds of this cluster", caller, id, r.config.Cluster)
	}
	return nil
}

// ready returns an error if a data plane that connects now gets nothing.
func (r *Relay) ready() error {
	return errors.Join(r.identity.InForce(time.Now()), r.pipeline.catalog.Ready())
}

// Run runs the relay until ctx ends, and returns when everything has stopped.
func (r *Relay) Run(ctx context.Context) error {
	defer r.close()
	r.log.Info("relay started", "id", r.identity.ID().String(), "grpc", r.listeners["grpc"].Addr().String())
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return r.identity.Run(ctx, r.log) })
	group.Go(func() error { return r.renewal.Run(ctx) })
	if r.config.Join.Attests() {
		group.Go(func() error { r.renewal.Confirm(ctx, r.config.Join, r.config.joinAddresses()); return nil })
	}
	group.Go(func() error { return revocation.Follow(ctx, r.upstream.Set(), r.identity.Register(), r.log) })
	group.Go(func() error { return r.admin.Run(ctx) })
	group.Go(func() error { return r.upstream.Run(ctx) })
	group.Go(func() error { return r.pipeline.run(ctx) })
	group.Go(func() error { return r.cache.Run(ctx) })
	group.Go(func() error { return r.permits.client.Run(ctx) })
	group.Go(func() error { return r.permits.report(ctx) })
	group.Go(func() error { return r.permits.stores.run(ctx) })
	group.Go(func() error { return r.loads.run(ctx) })
	group.Go(func() error { return r.reportProblems(ctx) })
	group.Go(func() error { return r.cut.Run(ctx, r.log) })
	group.Go(func() error {
		defer r.leaving.Wait()
		defer r.grpc.Stop() // after the streams were closed over a period
		return r.xds.Run(ctx)
	})
	group.Go(func() error {
		if err := r.grpc.Serve(r.listeners["grpc"]); !errors.Is(err, grpc.ErrServerStopped) {
			return err
		}
		return nil
	})
	return group.Wait()
}

func (r *Relay) close() {
	r.listeners.Close()
	if r.forwarder != nil {
		r.forwarder.close()
	}
	if r.dir != nil {
		r.dir.Close()
	}
}
