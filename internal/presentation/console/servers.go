package console

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/process/backoff"
)

// servers is the state of the loop that asks all servers for their status, and chooses one for all other reads. source.mu guards it.
type servers struct {
	contact
	used time.Time
	// first is nil while the loop is idle. It is closed after the first round.
	first chan struct{}
	// term ends when another server is chosen.
	term    context.Context
	endTerm context.CancelFunc
}

// contact is what the console knows about the servers.
type contact struct {
	// statuses is in the order of the client's endpoints, with nil for a server that doesn't answer. It is replaced, never changed.
	statuses []*overview.Status
	chosen   int
	// at is when the chosen server last answered.
	at time.Time
	// newest is the highest revision that the console has shown. A leader resets it, because the estate may have been restored.
	newest uint64
	// lost says that no server answers, and err gives one reason. The other fields are then from the last round with an answer.
	lost bool
	err  error
}

// status returns the status of the chosen server, or nil if no server has ever answered.
func (c contact) status() *overview.Status { return c.statuses[c.chosen] }

func (c contact) answered() overview.Servers {
	return slices.DeleteFunc(slices.Clone(c.statuses), func(s *overview.Status) bool { return s == nil })
}

// verdict returns what `pentad status` says about the chosen server's cluster.
func (c contact) verdict() overview.Verdict {
	for _, verdict := range c.answered().Verdicts() {
		if s := c.status(); s != nil && verdict.Cluster == s.Cluster {
			return verdict
		}
	}
	return overview.Verdict{Writes: "no"}
}

func (c contact) leaderless() bool { return c.verdict().Writes == "no" }

// behind reports whether the console has fallen back to a server that lacks changes, and has no leader to get them from.
func (c contact) behind() bool {
	s := c.status()
	return s != nil && s.Raft.Leader == "" && s.Revision < c.newest
}

// deniesAccess reports whether a server has answered, but refuses the user.
func deniesAccess(err error) bool { return apierrors.IsUnauthorized(err) || apierrors.IsForbidden(err) }

// Servers returns the statuses of the servers that answer, or the last ones if none does. The caller must not change them.
func (v *view) Servers() overview.Servers { return v.contact.answered() }

// quorum returns the state for the banner. why is empty if all is well.
func (v *view) quorum() (t tone, word, why string) {
	switch verdict := v.contact.verdict(); {
	case deniesAccess(v.contact.err):
		return bad, v.T("The servers refuse this console's credentials. Actions are disabled."), v.contact.err.Error()
	case v.contact.lost:
		return bad, v.T("No server answers. Actions are disabled."), v.contact.err.Error()
	case v.contact.leaderless():
		return bad, v.T("No quorum. Actions are disabled."), verdict.Message
	case len(v.Servers().Verdicts()) > 1:
		return bad, v.T("These servers are not of one estate. See pentad status."), ""
	case verdict.Writes != "yes":
		return unknown, v.T("Quorum unknown"), verdict.Message
	case verdict.Missing():
		return warn, v.T("Quorum, but servers are missing"), "control plane: " + verdict.Message
	}
	return good, v.T("Quorum"), ""
}

// contact returns the present contact. If the loop was idle, it starts it, and waits for one round.
func (s *source) contact() contact {
	s.mu.Lock()
	s.servers.used = time.Now()
	if s.servers.first == nil && s.ctx.Err() == nil {
		first := make(chan struct{})
		s.servers.first = first
		s.running.Go(func() { s.keepAsking(sync.OnceFunc(func() { close(first) })) })
	}
	first := s.servers.first
	s.mu.Unlock()

	s.await(first, time.Now().Add(s.pace.page))
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.servers.contact
}

func (s *source) keepAsking(answered func()) {
	for idle := false; !idle; {
		began := time.Now()
		s.askAll()
		answered()
		backoff.Sleep(s.ctx, s.pace.poll-time.Since(began))
		s.mu.Lock()
		if idle = time.Since(s.servers.used) > idleAfter || s.ctx.Err() != nil; idle {
			s.servers.first = nil
		}
		s.mu.Unlock()
	}
}

// askAll asks all servers at once. The chosen server's answer counts as soon as it arrives, so another one that hangs ages no page.
func (s *source) askAll() {
	began := time.Now()
	statuses, errs := make([]*overview.Status, s.api.Servers()), make([]error, s.api.Servers())
	var asking sync.WaitGroup
	for i := range statuses {
		asking.Go(func() {
			if statuses[i], errs[i] = s.ask(i); errs[i] == nil {
				s.heard(i, statuses[i], began)
			}
		})
	}
	asking.Wait()

	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.servers.chosen
	next := contact{statuses: statuses, chosen: before, at: began}
	best := next.answered().Best()
	if best == nil {
		s.servers.lost, s.servers.err = true, errs[before]
		if i := slices.IndexFunc(errs, deniesAccess); i >= 0 {
			s.servers.err = errs[i]
		}
		return
	}
	// Followers overtake each other all the time, which is no reason to change.
	if present := next.status(); present == nil || present.Raft.Leader == "" || best.Raft.State == "leader" {
		next.chosen = slices.Index(statuses, best)
	}
	if next.newest = next.status().Revision; next.status().Raft.State != "leader" {
		next.newest = max(next.newest, s.servers.newest)
	}
	// After a time without answers, a watch may be open on a connection that is dead.
	if next.chosen != before || s.servers.lost {
		s.servers.endTerm()
		s.servers.term, s.servers.endTerm = context.WithCancel(s.ctx)
	}
	s.servers.contact = next
}

func (s *source) ask(server int) (*overview.Status, error) {
	answer, status := s.api.Only(server).Statuses(s.ctx, s.pace.status)[0], &overview.Status{}
	if answer.Err != nil {
		return nil, answer.Err
	}
	if err := json.Unmarshal(answer.Page, status); err != nil {
		return nil, err
	}
	return status, nil
}

// heard records the answer of the chosen server. It is also the evidence that a quiet watch is current.
func (s *source) heard(server int, status *overview.Status, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if server != s.servers.chosen || s.servers.lost {
		return
	}
	s.servers.statuses = slices.Clone(s.servers.statuses)
	s.servers.statuses[server], s.servers.at = status, at
	for _, e := range s.entries {
		if e.watched {
			e.at = at
		}
	}
}
