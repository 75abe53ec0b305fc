package observer

import (
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/federation/controller"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/internal/control/overview"
)

const (
	// surveyHolds is how long the result of a survey is reused by pages, metrics and the controller.
	surveyHolds = 5 * time.Second
	// surveyShare limits the load of surveys in a large estate: a result is reused for at least this many times the
	// time it took.
	surveyShare = 50
	// surveyPatience is how long the status page waits for a survey, because readers take a slow server for a dead one. It then shows a result
	// that has expired by at most surveyGrace.
	surveyPatience, surveyGrace = 500 * time.Millisecond, 30 * time.Second
)

// surveys keeps the result of the last survey of the estate.
type surveys struct {
	mu    sync.Mutex
	until time.Time
	last  surveyed
	// running is nil between surveys.
	running chan struct{}
}

// surveyed is the result of a survey.
type surveyed struct {
	unreachable []survey.Unreachable
	misplaced   []survey.Misplaced
	drains      []overview.DrainStatus
	// revision and feeds are from just before the survey. While they stay the same, so does the result.
	revision uint64
	feeds    map[feed.ID]feedState
}

// feedState is what a survey depends on in one feed.
type feedState struct {
	position feed.Position
	silent   bool
}

// feedStates returns the states of the feeds that a survey reads.
func feedStates(feeds *feed.Set, silent func(cluster string) bool) map[feed.ID]feedState {
	states := map[feed.ID]feedState{}
	for _, id := range feeds.IDs() {
		cluster, source, _ := model.SplitFeedID(id)
		if log, ok := feeds.Get(id); ok && source != model.ReportsSource {
			states[id] = feedState{log.Position(), silent(cluster)}
		}
	}
	return states
}

// get returns the last result if it is recent and has these drains. Otherwise it lets run make a new one, in the background. After giveUp,
// which may be nil, it returns what is known so far.
func (s *surveys) get(drains []overview.DrainStatus, run func(last surveyed) surveyed, giveUp <-chan time.Time) surveyed {
	for late := false; ; {
		s.mu.Lock()
		last, expired := s.last, time.Since(s.until)
		// An operator who drains a center looks at its status at once.
		same := slices.EqualFunc(last.drains, drains, func(a, b overview.DrainStatus) bool {
			return a.Center == b.Center && a.Drain == b.Drain
		})
		s.mu.Unlock()
		switch {
		case same && (expired < 0 || late && expired < surveyGrace):
			return last
		case late:
			last.drains = slices.Clone(drains)
			for i := range last.drains {
				last.drains[i].Left.Services = []string{"unknown: the server is still reading the services; ask again in a few seconds"}
			}
			return last
		}
		select {
		case <-s.start(run):
		case <-giveUp:
			late = true
		}
	}
}

// start calls run, unless a survey is running. The channel is closed at that survey's end.
func (s *surveys) start(run func(last surveyed) surveyed) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil {
		s.running = make(chan struct{})
		last := s.last
		go func() {
			began := time.Now()
			found := run(last)
			s.mu.Lock()
			defer s.mu.Unlock()
			close(s.running)
			s.running, s.last, s.until = nil, found, time.Now().Add(max(surveyHolds, surveyShare*time.Since(began)))
		}()
	}
	return s.running
}

// surveyed returns a recent survey of the estate as this server hears it. Without policies, Unitizations and drained
// centers, there is nothing to survey.
func (s *Observer) surveyed(giveUp <-chan time.Time) surveyed {
	view := s.Machine.View()
	declared := view.Lookup()
	var drained []string
	var drains []overview.DrainStatus
	for c := range declared.Centers() {
		if drain, ok := c.Drained(); ok {
			drained, drains = append(drained, c.Name), append(drains, overview.DrainStatus{Center: c.Name, Drain: drain})
		}
	}
	if isEmpty(declared.Policies()) && isEmpty(declared.Unitizations()) && len(drained) == 0 {
		return surveyed{}
	}
	return s.surveys.get(drains, func(last surveyed) surveyed {
		silent := s.Silent()
		feeds := feedStates(s.Feeds, silent)
		if last.revision == view.Revision() && maps.Equal(last.feeds, feeds) {
			return last
		}
		seen := survey.New(s.Feeds, declared, silent, drained)
		found := surveyed{seen.Unreachable(), seen.Misplaced(), slices.Clone(drains), view.Revision(), feeds}
		for i, center := range drained {
			found.drains[i].Left = seen.Left([]string{center})
		}
		return found
	}, giveUp)
}

func isEmpty[T any](all iter.Seq[T]) bool {
	for range all {
		return false
	}
	return true
}

// Silent tells which clusters are silent: this server has run for long enough and heard nothing from them.
func (s *Observer) Silent() func(cluster string) bool {
	hearing := s.Hearing()
	silent := map[string]bool{}
	for _, c := range hearing.GetClusters() {
		age := time.Duration(c.GetAgeMs()) * time.Millisecond
		if !c.GetHeard() {
			age = time.Duration(hearing.GetUpMs()) * time.Millisecond
		}
		silent[c.GetCluster()] = age > SilentAfter
	}
	return func(cluster string) bool { return silent[cluster] }
}

// UnreachablePolicies returns the policies that the leader's controller reports as conditions.
func (s *Observer) UnreachablePolicies() map[string]controller.Unreachable {
	all := map[string]controller.Unreachable{}
	for _, u := range s.surveyed(nil).unreachable {
		all[u.Policy] = controller.Unreachable{Reason: u.Reason, Message: u.Message}
	}
	return all
}

// NetworkGateways returns what relays report about the gateways between networks.
func (s *Observer) NetworkGateways() survey.Gateways {
	return survey.NewGateways(s.Loads.GatewayReports())
}

// Serving returns what relays can't give their data planes.
func (s *Observer) Serving() survey.Serving {
	return survey.NewServing(s.Loads.Problems(), s.Machine.View().Lookup())
}

// SurveyNow returns the policies without healthy endpoints. It doesn't wait until the last survey has expired.
func (s *Observer) SurveyNow() []survey.Unreachable {
	s.surveys.mu.Lock()
	s.surveys.until = time.Time{}
	s.surveys.mu.Unlock()

	return s.surveyed(nil).unreachable
}
