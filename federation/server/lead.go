package server

import (
	"context"
	"sync"
	"time"

	"pentad.dev/pentad/federation/controller"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/targets"
)

// queryTimeout limits a call to all servers. Servers that don't answer in time are left out.
func (c *Config) queryTimeout() time.Duration { return max(300*time.Millisecond, 2*c.roundTrip()) }

func (s *Core) openController() (err error) {
	s.controller, err = controller.New(controller.Config{
		Machine:         s.machine,
		Propose:         s.proposeHere,
		Progress:        s.allProgress,
		Hearings:        s.allHearings,
		Feeds:           s.feeds,
		Log:             s.log,
		Unserved:        s.observer.Unserved,
		Unready:         s.observer.Unready,
		RedStores:       s.observer.RedStores,
		AwaitingStore:   s.observer.AwaitingStore,
		Reconnect:       s.observer.Reconnect,
		HealthCheckWait: targets.RecoveryTime,
		Conflicts:       s.ports.ByCluster,
		Unreachable:     s.observer.UnreachablePolicies,
		Refused:         s.observer.RefusedMessages,
		DataPlanes:      s.config.DataPlanes,
		Stores:          s.observer.Evidence,
		Serving:         s.observer.Serving,
		Gateways:        s.observer.NetworkGateways,
		Overlaps:        s.ports.Overlaps,
		Outages:         s.observer.Outages,
	})
	return err
}

// proposeHere proposes a command through this node only, and fails if it no longer leads: what this leader waited for
// does not concern its successor.
func (s *base) proposeHere(ctx context.Context, command *intentpb.Command) (intent.Result, error) {
	data, err := intent.Encode(command)
	if err != nil {
		return intent.Result{}, err
	}
	result, err := s.backend.propose(ctx, data)
	if err != nil {
		return intent.Result{}, err
	}
	return intent.DecodeResult(result)
}

// check returns an error if an encoded command may not enter the log.
func (s *leader) check(data []byte) error {
	if s.env.Adjust.Planted.Ungated.Active() {
		return nil
	}
	return s.explainLevel(s.machine.Check(data))
}

// askAll calls all other servers in parallel and returns their answers by name. Servers that fail or are too slow are missing.
func askAll[T any](ctx context.Context, s *base, ask func(context.Context, *peer) (T, error)) map[string]T {
	ctx, cancel := context.WithTimeout(ctx, s.config.queryTimeout())
	defer cancel()
	answers := map[string]T{}
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, p := range s.peers.all() {
		group.Go(func() {
			if answer, err := ask(ctx, p); err == nil {
				mu.Lock()
				defer mu.Unlock()
				answers[p.Name] = answer
			}
		})
	}
	group.Wait()
	return answers
}

// allProgress collects what every server knows about sessions.
func (s *Core) allProgress(ctx context.Context) []*intentpb.SessionProgress {
	all := progress(s.permits)
	for _, answer := range askAll(ctx, s.base, func(ctx context.Context, p *peer) (*intentpb.ProgressResponse, error) {
		return p.intent.Progress(ctx, &intentpb.ProgressRequest{})
	}) {
		all = append(all, answer.GetSessions()...)
	}
	return all
}

// lead runs the controller whenever this node leads.
func (s *Core) lead(ctx context.Context) error {
	for {
		leadership, changed := s.node.Leadership()
		if leadership.Local && ctx.Err() == nil {
			s.leadTerm(ctx, leadership.Term)
			continue
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// leadTerm runs the controller until the leadership of the given term ends.
func (s *Core) leadTerm(ctx context.Context, term uint64) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	r := newLeaderTerm(time.Now())
	s.leaderTerm.Store(r)
	s.warnOfPermits()
	defer s.leaderTerm.Store(nil)
	go func() {
		defer close(done)
		var group sync.WaitGroup
		group.Go(func() { s.manageMembers(ctx, r) })
		group.Go(func() { s.recordEvents(ctx) })
		group.Go(func() { s.controllers.Lead(ctx) })
		s.controller.Lead(ctx, term)
		group.Wait()
	}()
	for {
		leadership, changed := s.node.Leadership()
		if !leadership.Local || leadership.Term != term || ctx.Err() != nil {
			break
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
	cancel()
	<-done
}
