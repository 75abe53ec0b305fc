package controller

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/switchover"
)

const (
	// pollInterval is how often the leader asks the servers about sessions while a switchover waits for relays.
	pollInterval = 50 * time.Millisecond
	// idlePollInterval is how often the leader asks them at other times.
	idlePollInterval = 5 * time.Second
	// proposeTimeout is the time limit of one proposal. A proposal that timed out may still be committed; the
	// controller then sees its effect in the state.
	proposeTimeout = 2 * time.Second
	// retryDelay is how long the controller waits after a proposal that failed or was refused.
	retryDelay = 100 * time.Millisecond
)

// Machine gives access to this server's copy of the replicated state.
type Machine interface {
	// Ownership returns the present state and its revision, and a channel that is closed at the next change.
	Ownership() (switchover.State, uint64, <-chan struct{})
	View() intent.View
}

// Config holds the dependencies of a Controller.
type Config struct {
	Machine Machine
	// Propose proposes a command through this server, and fails if the server isn't the leader.
	Propose func(context.Context, *intentpb.Command) (intent.Result, error)
	// Progress asks all servers for the progress of sessions, and returns the answers that arrive in time.
	Progress func(context.Context) []*intentpb.SessionProgress
	// Hearings asks all servers which clusters they hear, and returns the answers that arrive in time.
	Hearings func(context.Context) Hearings
	// Unserved describes the target cells of a switchover at which calls would fail now. A description must stay the same while its cause
	// lasts. If it is nil, switchovers don't check their targets.
	Unserved func(switchover string) []string
	// AwaitingStore describes the target cells whose health checks may only fail because their store is closed, or has just opened.
	// Unserved must omit them. It may be nil.
	AwaitingStore func(switchover string) []string
	// HealthCheckWait is how long a switchover whose stores are open waits for those cells.
	HealthCheckWait time.Duration
	// Reconnect returns how long callers may still fail at the target cells of a switchover, because instances had been down. It may be nil.
	Reconnect func(switchover string) time.Duration
	// Unready returns what the applications in the target cells of a switchover still lack, or an empty string. If it is nil, no freeze waits.
	Unready func(switchover string) string
	// RedStores describes the red checks of a switchover's stores. It must be set if Unready is.
	RedStores func(switchover string) []string
	// Conflicts returns, by cluster, the ports of its services that other clusters declare differently. If it is nil,
	// port conflicts are not reported.
	Conflicts func() map[string][]string
	// Overlaps returns, by cluster, the pod ranges that others in its network use too. If it is nil, they are not reported.
	Overlaps func() map[string][]string
	// Refused returns, by cluster, what it publishes although spec.allow lacks it. If it is nil, that is not reported.
	Refused func() map[string][]string
	// Unreachable returns, by name, the policies that lead callers to no healthy endpoint. If it is nil, no policy is
	// reported as unreachable.
	Unreachable func() map[string]Unreachable
	// Serving returns what relays can't give their data planes. If it is nil, that is not reported.
	Serving func() survey.Serving
	// Gateways returns what relays report about TLS between networks. It may be nil.
	Gateways func() survey.Gateways
	// Stores returns what this server knows about the members of all Stores. If it is nil, prechecks and measurements are not reported.
	Stores func(v1alpha1.Lookup) []stores.Evidence
	// Outages returns whose calls fail. If it is nil, the condition Writable is not reported.
	Outages func(v1alpha1.Lookup) *answers.Outages
	// DataPlanes says which parts of policies data planes can't follow.
	DataPlanes v1alpha1.DataPlanes
	// Feeds holds the clusters' feeds, which include the agents' reports.
	Feeds *feed.Set
	Log   *slog.Logger

	// now replaces the system's clock in tests.
	now func() time.Time
}

// Validate reports every missing field.
func (c Config) Validate() error {
	var errs []error
	for field, missing := range map[string]bool{
		"machine": c.Machine == nil, "propose": c.Propose == nil, "progress": c.Progress == nil,
		"hearings": c.Hearings == nil, "feeds": c.Feeds == nil,
		"log": c.Log == nil, "redStores": c.Unready != nil && c.RedStores == nil,
	} {
		if missing {
			errs = append(errs, errors.New("controller: "+field+": must be set"))
		}
	}
	return errors.Join(errs...)
}

// Controller carries out switchovers, and withdraws expired clusters, while its server leads.
type Controller struct {
	cfg Config
	// held is why withdrawals are held back in this leadership term. It is nil if they aren't, or if this server
	// doesn't lead.
	held atomic.Pointer[intentpb.Held]
	// hearings holds the last answers of the servers in this leadership term, or nil.
	hearings atomic.Pointer[Hearings]
}

// Connected reports whether any server hears a cluster's agent. Only the leader knows, and "no" needs a majority of the voters.
func (c *Controller) Connected(cluster string) (connected, known bool) {
	if h := c.hearings.Load(); h != nil {
		return h.connected(cluster)
	}
	return false, false
}

// Held returns why this server, as the leader, holds withdrawals back. It returns nil if they aren't held back, or if
// the server doesn't lead. The Estate's status shows the same on every server, but an estate may have no Estate
// object.
func (c *Controller) Held() *intentpb.Held { return c.held.Load() }

// New checks the configuration and returns a Controller.
func New(cfg Config) (*Controller, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.now == nil {
		cfg.now = func() time.Time { return time.Now().Add(permit.Slewed()) }
	}
	if cfg.Unreachable == nil {
		cfg.Unreachable = func() map[string]Unreachable { return nil }
	}
	if cfg.Stores == nil {
		cfg.Stores = func(v1alpha1.Lookup) []stores.Evidence { return nil }
	}
	if cfg.Outages == nil {
		cfg.Outages = func(v1alpha1.Lookup) *answers.Outages { return nil }
	}
	return &Controller{cfg: cfg}, nil
}

// Lead runs the controller for one leadership term. The caller cancels ctx when that term ends; Lead then returns,
// and forgets what it remembered.
func (c *Controller) Lead(ctx context.Context, term uint64) {
	var group sync.WaitGroup
	defer c.held.Store(nil)
	defer c.hearings.Store(nil)
	defer group.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l := &leadership{cfg: c.cfg, term: term, memory: newMemory(), woken: make(chan struct{}, 1), awaits: make(chan struct{}, 1),
		log: c.cfg.Log.With("term", term), held: &c.held, hearings: &c.hearings}
	group.Go(func() { l.readReports(ctx) })
	group.Go(func() { l.pollSessions(ctx) })
	group.Go(func() { l.watchClusters(ctx) })
	l.work(ctx)
}
