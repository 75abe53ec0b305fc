package server

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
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
	drains      []DrainStatus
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

// DrainStatus is a drained center, with what is left there.
type DrainStatus = overview.DrainStatus

// get returns the last result if it is recent and has these drains. Otherwise it lets run make a new one, in the background. After giveUp,
// which may be nil, it returns what is known so far.
func (s *surveys) get(drains []DrainStatus, run func(last surveyed) surveyed, giveUp <-chan time.Time) surveyed {
	for late := false; ; {
		s.mu.Lock()
		last, expired := s.last, time.Since(s.until)
		// An operator who drains a center looks at its status at once.
		same := slices.EqualFunc(last.drains, drains, func(a, b DrainStatus) bool { return a.Center == b.Center && a.Drain == b.Drain })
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

// surveyed returns a recent survey of the estate as this server hears it. Without policies and drained centers, there is nothing to survey.
func (s *Core) surveyed(giveUp <-chan time.Time) surveyed {
	view := s.machine.View()
	declared := view.Lookup()
	var drained []string
	var drains []DrainStatus
	for c := range declared.Centers() {
		if drain, ok := c.Drained(); ok {
			drained, drains = append(drained, c.Name), append(drains, DrainStatus{Center: c.Name, Drain: drain})
		}
	}
	policies := false
	for range declared.Policies() {
		policies = true
		break
	}
	if !policies && len(drained) == 0 {
		return surveyed{}
	}
	return s.surveys.get(drains, func(last surveyed) surveyed {
		silent := s.silent()
		feeds := feedStates(s.feeds, silent)
		if last.revision == view.Revision() && maps.Equal(last.feeds, feeds) {
			return last
		}
		seen := survey.New(s.feeds, declared, silent, drained)
		found := surveyed{seen.Unreachable(), slices.Clone(drains), view.Revision(), feeds}
		for i, center := range drained {
			found.drains[i].Left = seen.Left([]string{center})
		}
		return found
	}, giveUp)
}

// look surveys the given centers.
func (s *Core) look(declared v1alpha1.Lookup, centers []string) *survey.Survey {
	return survey.New(s.feeds, declared, s.silent(), centers)
}

// silent tells which clusters are silent: this server has run for long enough and heard nothing from them.
func (s *Core) silent() func(cluster string) bool {
	hearing := s.hearing()
	silent := map[string]bool{}
	for _, c := range hearing.GetClusters() {
		age := time.Duration(c.GetAgeMs()) * time.Millisecond
		if !c.GetHeard() {
			age = time.Duration(hearing.GetUpMs()) * time.Millisecond
		}
		silent[c.GetCluster()] = age > silentAfter
	}
	return func(cluster string) bool { return silent[cluster] }
}

// unreachablePolicies returns the policies that the leader's controller reports as conditions.
func (s *Core) unreachablePolicies() map[string]controller.Unreachable {
	all := map[string]controller.Unreachable{}
	for _, u := range s.surveyed(nil).unreachable {
		all[u.Policy] = controller.Unreachable{Reason: u.Reason, Message: u.Message}
	}
	return all
}

func (s *Core) networkGateways() survey.Gateways { return survey.NewGateways(s.loads.GatewayReports()) }

// serving returns what relays can't give their data planes.
func (s *Core) serving() survey.Serving {
	return survey.NewServing(s.loads.Problems(), s.machine.View().Lookup())
}

// drainPage reports what would happen to the traffic of centers if they were drained. The query names them: ?center=a&center=b.
func (s *operators) drainPage(w http.ResponseWriter, r *http.Request) {
	centers := r.URL.Query()["center"]
	declared := s.machine.View().Lookup()
	unknown := slices.ContainsFunc(centers, func(name string) bool { _, ok := declared.Center(name); return !ok })
	if len(centers) == 0 || unknown {
		http.Error(w, "center: "+strings.Join(centers, ", ")+": must name declared Centers", http.StatusNotFound)
		return
	}
	answer(w, s.look(declared, centers).Left(centers))
}
