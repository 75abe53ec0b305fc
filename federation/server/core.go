package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"pentad.dev/pentad/federation/application/link"
	"pentad.dev/pentad/federation/application/link/linkpb"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/controller"
	"pentad.dev/pentad/federation/discovery/rivals"
	"pentad.dev/pentad/federation/events/eventspb"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/feed/feedpb"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/revocation"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/reconcile"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/reports"
	"pentad.dev/pentad/federation/server/internal/observer"
	"pentad.dev/pentad/federation/server/internal/ports"
	"pentad.dev/pentad/federation/server/internal/replica"
	"pentad.dev/pentad/federation/server/internal/withdrawal"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/unitization/permit/stream"
)

// Environment holds what surrounds a Core: sockets, disks, identities and clocks. A simulation replaces them with its own.
type Environment struct {
	// Raft and GRPC accept calls from other servers, agents and relays. The Core closes them.
	Raft, GRPC net.Listener
	// Dial connects to another server's address.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// FS is the file system under the Raft log. Nil means the operating system's.
	FS consensus.FS
	// Identity is the server's identity for all callers but Raft, which uses RaftIdentity.
	Identity, RaftIdentity *identity.Source
	// Metrics registers the Core's metrics.
	Metrics process.Metrics
	// Join accepts agents and relays that have no certificate yet. If nil, none can join through this server.
	Join net.Listener
	// Audit receives one line of JSON for each request for a certificate or a signed task. If nil, none is written.
	Audit io.Writer
	// Fatal ends the process after its disk failed.
	Fatal func(error)
	// Adjust is zero except in simulations.
	Adjust Adjust
}

// Core is a federation server without its process: the replicated intent, feeds, permits, and the work of a leader. The
// API server and the admin page are built on it.
type Core struct {
	*base
	*membership
	*backups

	feeds      *feed.Set
	service    *feed.Service
	follower   *feed.Follower
	withdrawal *withdrawal.Withdrawal
	rivals     *rivals.Referee
	ports      *ports.Conflicts
	loads      *loads
	link       *link.Service
	grpc       *grpc.Server

	observer   *observer.Observer
	permits    *stream.Root
	controller *controller.Controller
	// controllers are those of the kinds that act.
	controllers reconcile.Controllers
	// contacts has the last answers that this server collected as the leader.
	contacts atomic.Pointer[contract.Contacts]
}

// base holds what every part of a server uses.
type base struct {
	config  Config
	env     Environment
	log     *slog.Logger
	machine *intent.FSM
	node    *consensus.Node
	peers   *peers
	backend *backend
	// replica is the part of base that the internal packages get.
	replica    *replica.Replica
	leaderless *leaderless
	enrolment  *enrolment
	events     *eventLog
}

// NewCore opens the data folders. Run closes them, as does Close. The caller holds the lock of the process's data folder.
func NewCore(config Config, env Environment, log *slog.Logger) (_ *Core, err error) {
	b := &base{config: config, env: env, log: log, leaderless: newLeaderless(), events: newEventLog(time.Now())}
	s := &Core{
		base:       b,
		membership: &membership{base: b, admission: &admission{base: b}, leader: &leader{base: b}},
		backups:    &backups{base: b},
	}
	s.hearings = s.askHearings
	s.peers = &peers{connect: s.connect}
	defer func() {
		if err != nil {
			s.Close()
		}
	}()
	if s.machine, err = intent.New(adjusted(intent.Config{Feed: s.feedOptions()}, env.Adjust.Intent)); err != nil {
		return nil, err
	}
	s.node, err = consensus.New(adjusted(s.consensusConfig(env.Metrics), env.Adjust.Consensus))
	if errors.Is(err, consensus.ErrFolder) {
		return nil, &process.UsageError{Err: err}
	} else if err != nil {
		return nil, err
	}
	s.enrolment = newEnrolment(s.node.Folder())
	s.backend = s.newBackend()
	s.replica = &replica.Replica{Name: config.Name, Machine: s.machine, Backend: s.backend, Now: s.now, Log: log}
	if err = s.peers.set(s.known()); err != nil {
		return nil, err
	}
	if err = s.openFeeds(env.Metrics); err != nil {
		return nil, err
	}
	if s.loads, err = newLoads(s.membership); err != nil {
		return nil, err
	}
	s.observer = observer.New(observer.Config{
		Name:       config.Name,
		Machine:    s.machine,
		Feeds:      s.feeds,
		Loads:      s.loads.Reader,
		Ports:      s.ports,
		Leaderless: s.leaderless.duration,
		Voters:     s.voterStates,
		Hearings:   s.askHearings,
		Log:        log,
	})
	s.issuing = s.newIssuing()
	s.serveGRPC()
	if err = errors.Join(s.servePermits(env.Metrics), s.openController()); err != nil {
		return nil, err
	}
	s.openControllers()
	s.serveLeases()
	intentpb.RegisterLoadTestsServer(s.grpc, s.heartbeats())
	return s, nil
}

// machine adapts intent.FSM to consensus, since neither package may import the other.
type machine struct{ *intent.FSM }

func (m machine) Snapshot() (consensus.Snapshot, error) { return m.FSM.Snapshot() }

func (s *Core) feedOptions() feed.Options {
	return adjusted(feed.Options{Log: s.log}, s.env.Adjust.Feeds)
}

func (s *Core) openFeeds(metrics process.Metrics) (err error) {
	if s.feeds, err = feed.OpenSet(filepath.Join(s.config.DataDir, "feeds"), s.feedOptions()); err != nil {
		return err
	}
	s.withdrawal, s.rivals = withdrawal.New(s.replica, s.feeds), rivals.New(s.feeds, s.log)
	s.feeds.Add(s.machine.Feed())
	s.ports = ports.New(s.feeds, metrics)
	s.service, err = feed.NewService(feed.ServiceConfig{
		Set: s.feeds, Authorize: s.mayPublish, AuthorizeRead: s.mayRead, Withhold: withhold, Validator: validate, Log: s.log, Metrics: metrics,
	})
	if err != nil {
		return err
	}
	s.withdrawal.Service = s.service
	s.follower, err = feed.NewFollower(feed.FollowerConfig{
		Set: s.feeds, Peers: s.feedPeers(s.known()), Want: s.withdrawal.Want, Validator: validate, Log: s.log, Metrics: metrics,
		Dialer: s.env.Dial,
	})
	s.withdrawal.Follower = s.follower
	return err
}

func validate(_ feed.ID, r *feed.Record) error {
	if r.Value == nil {
		return nil
	}
	return reports.Check(r.Kind, r.Key, r.Value)
}

func (s *Core) serveGRPC() {
	callers := []identity.Role{identity.RoleServer, identity.RoleAgent, identity.RoleRelay}
	creds := peering.WithProgress(s.env.Identity.ServerCredentials(callers...))
	options := append(feed.ServerOptions(), identity.ServerOptions(creds)...)
	options = append(options,
		grpc.ChainUnaryInterceptor(s.interceptUnary), grpc.ChainStreamInterceptor(s.interceptStream))
	s.grpc = grpc.NewServer(options...)
	feedpb.RegisterFeedsServer(s.grpc, s.service)
	s.loads.register(s.grpc)
	s.link = s.newLink()
	linkpb.RegisterLinkServer(s.grpc, s.link)
	intentpb.RegisterIntentServer(s.grpc, forwarded{server: s})
	eventspb.RegisterEventsServer(s.grpc, s.events)
	intentpb.RegisterMembershipServer(s.grpc, membershipService{membership: s.membership})
	s.issuing.Register(s.grpc)
}

// mayPublish allows an agent to write the feeds of its own cluster. Nobody else may write a feed.
func (s *Core) mayPublish(ctx context.Context, id feed.ID) error {
	caller, err := identity.Caller(ctx)
	if err != nil {
		return err
	}
	cluster, _, _ := model.SplitFeedID(id)
	if caller.Role != identity.RoleAgent || cluster == "" || caller.Name != cluster {
		return fmt.Errorf("%s may not publish feed %s: only the agent of the feed's cluster may", caller, id)
	}
	if err := s.withdrawal.Refusal(id); err != nil {
		return err
	}
	return s.rivals.Refusal(ctx, id)
}

// mayRead allows every server, agent and relay to read every feed, except what withhold names. The listener accepts no other callers.
func (s *Core) mayRead(ctx context.Context, _ feed.ID) error {
	_, err := identity.Caller(ctx)
	return err
}

// ready returns an error unless this server is enrolled, and knows a leader. It never waits.
func (s *Core) ready() error {
	if err := s.enrolment.pending(); err != nil {
		return err
	}
	if leader, _, _ := s.node.Leader(); leader == "" {
		return errors.New("no leader is known: a majority of the voters must be up and reach each other")
	}
	return nil
}

// Run serves until ctx ends, and returns when everything has stopped. It fails if the disk fails or hangs, with ErrRemoved
// after the server was removed, and with a process.UsageError if no cluster can ever accept this server with its data folder.
func (s *Core) Run(ctx context.Context) error {
	defer s.Close()
	ctx, cancel := s.untilHandedOver(ctx)
	defer cancel()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return s.enrol(ctx) })
	group.Go(func() error { return s.announce(ctx) })
	group.Go(func() error { return s.watchRemoval(ctx) })
	group.Go(func() error { return s.followTable(ctx) })
	group.Go(func() error { return s.node.Run(ctx) })
	group.Go(func() error { return s.leaderless.run(ctx, s.node) })
	group.Go(func() error { return s.feeds.Run(ctx) })
	group.Go(func() error { return s.follower.Run(ctx) })
	group.Go(func() error { return s.withdrawal.Run(ctx) })
	group.Go(func() error { return s.rivals.Run(ctx, s.service) })
	group.Go(func() error { return s.ports.Run(ctx) })
	group.Go(func() error { return s.observer.WatchFindings(ctx) })
	group.Go(func() error { return s.permits.Run(ctx) })
	group.Go(func() error { return s.observer.WatchUptime(ctx) })
	group.Go(func() error { return s.loads.run(ctx) })
	group.Go(func() error { return s.lead(ctx) })
	group.Go(func() error { return s.controllers.Run(ctx) })
	group.Go(func() error { return s.issuing.Run(ctx) })
	group.Go(func() error { return revocation.Follow(ctx, s.feeds, s.env.Identity.Register(), s.log) })
	if s.env.Join != nil {
		group.Go(func() error { return s.issuing.ServeJoins(ctx, s.env.Join) })
	}
	group.Go(func() error {
		stop := context.AfterFunc(ctx, s.grpc.Stop)
		defer stop()
		if err := s.grpc.Serve(s.env.GRPC); !errors.Is(err, grpc.ErrServerStopped) {
			return err
		}
		return nil
	})
	return group.Wait()
}

// Close releases a Core that was never run, and the connections of one that was.
func (s *Core) Close() {
	s.peers.close()
	if s.backend != nil {
		s.backend.appending.stop()
		s.backend.forwarding.stop()
	}
	if s.node != nil {
		_ = s.node.Close()
	}
}
