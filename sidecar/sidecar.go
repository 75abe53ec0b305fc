package sidecar

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"time"

	extproc "github.com/envoyproxy/go-control-plane/envoy/service/ext_proc/v3"
	loadstats "github.com/envoyproxy/go-control-plane/envoy/service/load_stats/v3"
	secretv3 "github.com/envoyproxy/go-control-plane/envoy/service/secret/v3"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/net/netutil"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/sidecar/internal/instance"
	"pentad.dev/pentad/sidecar/internal/runner"
	"pentad.dev/pentad/sidecar/primary"
	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/shed"
	"pentad.dev/pentad/xds-relay/serve"
)

// maxStreams limits the streams at the socket, and those at the loopback port. maxConnections limits the connections to that port, which
// every user of the machine can open.
const maxStreams, maxConnections = 500, 500

// maxWrites limits the writes that wait for their response. Each has a stream.
const maxWrites = 10_000

// maxLimited limits the requests that wait for the limit or are in flight under it. Each has a stream. Envoy lets further requests pass.
const maxLimited = 40_000

// Sidecar is one sidecar process.
type Sidecar struct {
	config    Config
	log       *slog.Logger
	dir       *process.DataDir
	listeners process.Listeners
	identity  *identity.Source
	metrics   process.Metrics
	relays    *relays
	store     *store
	secrets   *secrets
	callers   *callers
	inbound   *inbound
	shedder   *shedder
	// forwarders has one entry for each of Config.Stores.
	forwarders []*primary.Forwarder
	// guard and jobs are nil without Config.Guard, and writes also without its WriteLimit.
	guard  *guard.Guard
	jobs   *jobs
	writes *writes
	// renewal is nil without Config.Renew. runner is nil without a program, and instance also if that takes no requests.
	renewal  *join.Renewal
	runner   *runner.Runner
	instance *instance.Instance
	// pod is nil outside an injected pod.
	pod *inPod
	// socket serves xDS, SDS, the guard and the limit, and loopback xDS only.
	socket, loopback *grpc.Server
	streams          atomic.Int32
}

// New opens the data folder and the listeners, and Run closes them. If New fails, it leaves nothing open.
func New(config Config, log *slog.Logger) (*Sidecar, error) {
	if config.Run != nil {
		return nil, process.Usagef("run: describes a program, and pentad sidecar starts none: use pentad run --config FILE -- COMMAND")
	}
	return openSidecar(config, nil, log)
}

func openSidecar(config Config, pod *inPod, log *slog.Logger) (_ *Sidecar, err error) {
	s := &Sidecar{config: config, pod: pod, log: log, metrics: process.NewMetrics()}
	defer func() {
		if err != nil {
			s.close()
		}
	}()
	if s.identity, err = config.loadIdentity(); err != nil {
		return nil, err
	}
	if s.dir, err = process.OpenDataDir(config.DataDir, "sidecar "+s.identity.ID().Name); err != nil {
		return nil, err
	}
	listening := config
	if pod != nil && pod.wrapper {
		listening.Stores = nil // the sidecar has these addresses, also for the pod's other containers
	}
	if s.listeners, err = process.Listen(listening.addresses()); err != nil {
		return nil, err
	}
	if config.Renew {
		if s.renewal, err = join.NewRenewal(config.DataDir, s.identity, join.Relays(config.Relays), nil, log, s.metrics); err != nil {
			return nil, err
		}
	}
	if s.relays, err = dialRelays(config.Relays, s.identity, log); err != nil {
		return nil, err
	}
	if s.store, err = openStore(config.DataDir, log); err != nil {
		return nil, err
	}
	if s.secrets, err = newSecrets(s.identity, log); err != nil {
		return nil, err
	}
	s.openForwarders()
	s.openInstance()
	if err = s.openGuard(); err != nil {
		return nil, err
	}
	service := s.identity.ID().Name
	if config.Guard != nil {
		service = config.Guard.Service
	}
	if s.shedder, err = newShedder(config.Shed, service, s.metrics); err != nil {
		return nil, err
	}
	s.serveGRPC()
	s.metrics.MustRegister(s.identity.Gauge(),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "pentad_sidecar_streams", Help: "Open xDS and SDS streams of data planes."},
			func() float64 { return float64(s.streams.Load()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "pentad_sidecar_connected", Help: "1 while a relay answers, otherwise 0."},
			func() float64 {
				if _, err := s.relays.state(); err != nil {
					return 0
				}
				return 1
			}))
	return s, nil
}

func (s *Sidecar) serveGRPC() {
	users := s.config.Users
	if len(users) == 0 && s.pod == nil { // in a pod, only Envoy's container has the socket, and its image chooses the user
		users = []uint32{uint32(os.Getuid())}
	}
	xds := func(withSecrets bool) *streams {
		return &streams{relays: s.relays, store: s.store, withSecrets: withSecrets, trustDomain: s.identity.ID().TrustDomain}
	}
	s.callers = newCallers(insecure.NewCredentials(), users, s.log)
	s.socket = grpc.NewServer(append(append(serve.ServerOptions(), s.limit()), identity.ServerOptions(s.callers)...)...)
	secretv3.RegisterSecretDiscoveryServiceServer(s.socket, s.secrets)
	extproc.RegisterExternalProcessorServer(s.socket, processor{shedder: s.shedder, writes: s.writes})
	s.loopback = grpc.NewServer(append(serve.ServerOptions(), s.limit())...)
	serve.RegisterServices(s.socket, socketStreams{xds(true), s.inbound})
	serve.RegisterServices(s.loopback, xds(false))
	loadstats.RegisterLoadReportingServiceServer(s.socket, loadReports{relays: s.relays})
	loadstats.RegisterLoadReportingServiceServer(s.loopback, loadReports{relays: s.relays})
}

// limit returns the option of a server that refuses streams above maxStreams, maxWrites, maxLimited and maxFollowed.
func (s *Sidecar) limit() grpc.ServerOption {
	var streams, writes, limited, reads atomic.Int32
	return grpc.StreamInterceptor(func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		open, limit := &writes, int32(maxWrites)
		if info.FullMethod != extproc.ExternalProcessor_Process_FullMethodName {
			open, limit = &streams, maxStreams
			s.streams.Add(1)
			defer s.streams.Add(-1)
		} else if forLimit(stream.Context()) {
			open, limit = &limited, maxLimited
		} else if forStream(stream.Context()) {
			open, limit = &reads, maxFollowed
		}
		defer open.Add(-1)
		if open.Add(1) > limit {
			return status.Errorf(codes.ResourceExhausted, "this sidecar has %d streams already, which is the limit", limit)
		}
		return handler(server, stream)
	})
}

// Status is the content of the sidecar's status page.
type Status struct {
	Version string `json:"version"`
	// Identity is the workload's identity, and Expires when its certificate ends.
	Identity string    `json:"identity"`
	Expires  time.Time `json:"expires"`
	// Relay is the address of the relay that answered last. It is missing while none answers, and Problem says why.
	Relay   string `json:"relay,omitempty"`
	Problem string `json:"problem,omitempty"`
	// Streams is the number of open streams of data planes.
	Streams int32 `json:"streams"`
	// Stored is the number of stored resources, for each kind of program.
	Stored map[string]int `json:"stored"`
	Guard  *GuardStatus   `json:"guard,omitempty"`
	// Shed is the state of the limit on requests in flight. Only an Envoy with --shed uses the limit.
	Shed shed.Stats `json:"shed"`
	// Stores says where the connections to each store go.
	Stores []primary.Status `json:"stores,omitempty"`
	// Renewal is missing unless the sidecar renews its certificate, and Run unless it runs a program.
	Renewal *join.Status `json:"renewal,omitempty"`
	Run     *RunStatus   `json:"run,omitempty"`
}

func (s *Sidecar) status() any {
	relay, err := s.relays.state()
	now := Status{
		Version: process.Version(), Identity: s.identity.ID().String(), Expires: s.identity.Expires(), Relay: relay, Streams: s.streams.Load(),
		Stored: s.store.count(), Guard: s.guardStatus(), Shed: s.shedder.limiter.Stats(), Renewal: s.renewal.Status(), Run: s.runStatus(),
	}
	if err != nil {
		now.Problem = err.Error()
	}
	for _, f := range s.forwarders {
		now.Stores = append(now.Stores, f.Status())
	}
	return now
}

// ready returns an error if data planes that start now get nothing. A sidecar with stores is ready when it knows their members, because
// its workload may have no data plane. In both cases, a guard for Envoy must know its service.
func (s *Sidecar) ready() error {
	if g := s.inbound.guard; g != nil {
		if err := g.Ready(); err != nil {
			return err
		}
	}
	if s.instance != nil {
		return errors.Join(s.instance.Healthy(), s.storesKnown())
	}
	if len(s.forwarders) > 0 {
		return s.storesKnown()
	}
	_, err := s.relays.state()
	for _, stored := range s.store.count() {
		if stored > 0 {
			return nil
		}
	}
	return err
}

// Run runs the sidecar until ctx ends, and returns when everything has stopped.
func (s *Sidecar) Run(ctx context.Context) error {
	defer s.close()
	// The sockets stay open while the guard drains, so that it learns when writes and jobs end.
	serving, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return s.serve(serving) })
	group.Go(func() error {
		defer stop()
		return s.holdPermit(ctx)
	})
	return group.Wait()
}

func (s *Sidecar) serve(ctx context.Context) error {
	s.log.Info("sidecar started", "id", s.identity.ID().String(), "socket", s.config.Listen.Socket)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return s.identity.Run(ctx, s.log) })
	group.Go(func() error { return s.renew(ctx) })
	group.Go(func() error { return s.relays.run(ctx) })
	group.Go(func() error { return s.store.run(ctx) })
	group.Go(func() error { return s.secrets.run(ctx) })
	group.Go(func() error { return s.secrets.server.Run(ctx) })
	for _, f := range s.forwarders {
		group.Go(func() error { return f.Run(ctx) })
	}
	if socket := s.listeners["jobs"]; socket != nil {
		group.Go(func() error { return s.jobs.run(ctx, socket, s.callers.check) })
	}
	if admin := s.listeners["admin"]; s.pod != nil {
		group.Go(func() error { return s.serveKubelet(ctx, admin) })
	} else if admin != nil {
		group.Go(func() error {
			return process.Admin{Listener: admin, Metrics: s.metrics, Ready: s.ready, Status: s.status, Log: s.log}.Run(ctx)
		})
	}
	group.Go(func() error {
		<-ctx.Done()
		s.socket.Stop()
		s.loopback.Stop()
		return nil
	})
	if socket := s.listeners["socket"]; socket != nil {
		group.Go(func() error { return stopped(s.socket.Serve(socket)) })
	}
	if s.instance != nil {
		group.Go(func() error { return s.instance.Run(ctx) })
	}
	if s.instance != nil && s.runner != nil && s.pod != nil && s.config.Pod != nil {
		group.Go(func() error { return s.reportProgram(ctx) })
	}
	if loopback := s.listeners["xds"]; loopback != nil {
		group.Go(func() error { return stopped(s.loopback.Serve(netutil.LimitListener(loopback, maxConnections))) })
	}
	return group.Wait()
}

func stopped(err error) error {
	if errors.Is(err, grpc.ErrServerStopped) {
		return nil
	}
	return err
}

// renew renews the certificate, unless an administrator replaces its files.
func (s *Sidecar) renew(ctx context.Context) error {
	if s.config.Pod == nil {
		return s.renewal.Run(ctx)
	}
	select {
	case <-ctx.Done():
		return nil
	case <-time.After(time.Until(join.DueAt(s.identity.Certificate(), rand.Float64()))):
	}
	if err := s.config.folder().Keep(ctx, false, reportTo(s.log)); ctx.Err() == nil {
		return err
	}
	return nil
}

func (s *Sidecar) close() {
	s.listeners.Close()
	if s.relays != nil {
		s.relays.close()
	}
	if s.dir != nil {
		s.dir.Close()
	}
}
