package agent

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/federation/feed"
)

// Status is the state of an agent, for its admin page.
type Status struct {
	Cluster string `json:"cluster"`
	// Undeclared says that the servers have no Cluster object with this name, so the cluster's endpoints are not used.
	Undeclared bool `json:"undeclared,omitempty"`
	// Refused lists what servers and relays leave out, because spec.allow of the Cluster doesn't allow it.
	Refused []string `json:"refused,omitempty"`
	// Feeds are the feeds that the agent writes.
	Feeds   map[feed.ID]feed.Report `json:"feeds"`
	Sources []SourceStatus          `json:"sources"`
	// Peers are the servers, one of which is active, and then the relays.
	Peers []feed.PeerStatus `json:"peers"`
	// Warnings are messages of servers and relays to the operator, for example that a second agent tries to write for the cluster.
	Warnings []string `json:"warnings,omitempty"`
	// Unsaved is the reason why the agent can't write to its data folder. Discovery goes on.
	Unsaved string `json:"unsaved,omitempty"`
}

// SourceStatus is the state of a source, with the size of its content.
type SourceStatus struct {
	Name string `json:"name"`
	// Answered says that the source has delivered its whole content since the agent started.
	Answered bool `json:"answered"`
	// Stopped says that the source has returned, and has not answered again since.
	Stopped bool `json:"stopped,omitempty"`
	// State is WAITING, READ, REFUSED or LOST, as in the source's report.
	State     string `json:"state"`
	Error     string `json:"error,omitempty"`
	Services  int    `json:"services"`
	Endpoints int    `json:"endpoints"`
	// Detail is the result of the adapter's method Status, if it has one.
	Detail any `json:"detail,omitempty"`
}

// Status may be called from any goroutine.
func (a *Agent) Status() Status {
	s := Status{Cluster: a.cfg.Cluster, Undeclared: a.declared.missing.Load(), Refused: a.refused(), Feeds: a.set.Report(), Peers: a.publisher.Status(), Warnings: a.recentWarnings(),
		Unsaved: a.incarnations.problem()}
	for _, r := range a.allSources() {
		source := r.status()
		id := r.writer.log.ID()
		if why, refused := refusal(s.Peers, id); refused && source.Error == "" && !taken(s.Peers[:len(a.cfg.Servers)], id) {
			source.Error = why
		}
		s.Sources = append(s.Sources, source)
	}
	slices.SortFunc(s.Sources, func(a, b SourceStatus) int { return cmp.Compare(a.Name, b.Name) })
	return s
}

// Feeds returns the feeds that the agent writes. Callers must not change them.
func (a *Agent) Feeds() *feed.Set { return a.set }

// delivered returns a function that reports whether a server has the present content of a feed.
func (a *Agent) delivered(w *writer) func() bool {
	at := w.log.Position()
	return func() bool {
		return slices.ContainsFunc(a.publisher.Status()[:len(a.cfg.Servers)], func(p feed.PeerStatus) bool {
			return slices.ContainsFunc(p.Feeds, func(f feed.PeerFeed) bool {
				return f.ID == w.log.ID() && f.Open && f.Refused == "" && !f.Position.Before(at)
			})
		})
	}
}

// Ready returns an error until every configured source has answered. Registries don't count, so that a broken one can't make the agent unready.
func (a *Agent) Ready() error {
	for _, r := range a.sources {
		if err := r.ready(); err != nil {
			return err
		}
	}
	return nil
}

func (r *running) status() SourceStatus {
	r.report.mu.Lock()
	defer r.report.mu.Unlock()
	s := SourceStatus{
		Name: r.name, Answered: r.report.answered, Stopped: r.report.stopped != nil, Services: r.report.services, Endpoints: r.report.endpoints,
		State: strings.TrimPrefix(r.report.state().String(), "SOURCE_STATE_"),
	}
	if err := r.report.trouble(); err != nil {
		s.Error = err.Error()
	}
	if detailed, ok := r.source.(interface{ Status() any }); ok {
		s.Detail = detailed.Status()
	}
	return s
}

func (r *running) ready() error {
	r.report.mu.Lock()
	defer r.report.mu.Unlock()
	if r.report.answered {
		return nil
	}
	return fmt.Errorf("source %s: %w", r.name, r.report.trouble())
}
