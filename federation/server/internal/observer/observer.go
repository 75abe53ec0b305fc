// Package observer derives what one server knows about the estate from its replica, its feeds and the load reports: which
// clusters are silent, whose calls fail, and whether stores and target cells are ready. It writes nothing to the log, and
// needs no leader. The status, the HTTP handlers and the controllers read it.
package observer

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/readiness"
	"pentad.dev/pentad/federation/internal/targets"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/server/internal/ports"
	"pentad.dev/pentad/federation/stores"
)

// SilentAfter is how long a cluster's agent must be silent for the cluster to count as silent.
const SilentAfter = 5 * time.Second

// Config has the sources that an Observer reads.
type Config struct {
	// Name is the name of the server.
	Name    string
	Machine *intent.FSM
	Feeds   *feed.Set
	Loads   *load.Reader
	Ports   *ports.Conflicts
	// Leaderless returns how long the server has known no leader.
	Leaderless func() time.Duration
	// Voters returns the voters of Raft's configuration.
	Voters func() []readiness.Voter
	// Hearings collects the reports of all servers that answer.
	Hearings func(context.Context) map[string]*intentpb.HearingResponse
	Log      *slog.Logger
}

// Observer is safe for concurrent use. The server runs its Watch methods and Targets.Run.
type Observer struct {
	Config
	// Targets watches the cells that units may move to.
	Targets *targets.Watcher

	uptime      *uptime
	surveys     surveys
	findings    stores.Watcher
	allowances  allowances
	misplaced   misplaced
	outageWatch outageWatch
	// lastHearings is the argument of the last NoteHearings.
	lastHearings atomic.Pointer[map[string]*intentpb.HearingResponse]
}

// New returns an Observer whose uptime begins now.
func New(config Config) *Observer {
	s := &Observer{Config: config, uptime: newUptime(time.Now())}
	s.Targets = s.newTargets()
	return s
}

// WatchUptime notices suspensions of the process, until ctx ends.
func (s *Observer) WatchUptime(ctx context.Context) error { return s.uptime.run(ctx) }

// Env returns what the controllers of the kinds that act read. The arguments are the parts that only a leader knows.
func (s *Observer) Env(connected func(cluster string) (bool, bool), contacts func() *contract.Contacts) contract.Env {
	env := contract.Env{
		View:      func() contract.View { return s.Machine.View() },
		Feeds:     s.Feeds,
		Loads:     s.Loads,
		AllLoads:  s.Loads.All,
		Heard:     s.hearsNow,
		Silent:    s.Silent,
		Connected: connected,
		Contacts:  contacts,
		Problems:  s.Loads.Problems,
		Guards:    s.Loads.Guards,
		Obstacle:  s.obstacle,
		Precheck:  s.precheck,
		Stores:    s.storesOfShift,
		Evidence:  s.Evidence,
		Unserved:  s.lacksInstances,
	}

	env.NotServing = func(plan []v1alpha1.PlannedMove) string { return s.Targets.Look().NotServing(plan) }
	env.Readiness = (&planChecker{observer: s, env: env}).check
	return env
}
