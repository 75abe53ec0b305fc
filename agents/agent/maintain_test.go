package agent

import (
	"sync/atomic"
	"testing"
	"time"

	"pentad.dev/pentad/agents/intent"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
)

// holds says how many records a holder has of a source's feed; -1: it does not have the feed.
func (h *holder) holds(source string) int {
	l, ok := h.set.Get(model.FeedID(cluster, source))
	if !ok || l.Position().IsZero() {
		return -1
	}
	return l.Len()
}

func TestASourceThatIsNotConfiguredAnyMoreIsWithdrawnEverywhere(t *testing.T) {
	s, near, far := newScript(), newHolder(t, "near"), newHolder(t, "far")
	m := newMember(t, s, near, far)
	m.start()
	check(t, s.replace("orders"), near.shows("orders"), far.shows("orders"))
	m.stop()
	far.stopped()
	m.config.Sources = map[string]source.Source{"renamed": s}
	m.start()
	check(t, near.until("wait for the source that takes its place", func() bool { return near.report().GetSource() == "" }))
	if got := near.shown(); len(got) != 1 {
		t.Errorf("readers show %v before the new source has answered", got)
	}
	check(t, s.replace("orders"))
	check(t, near.until("end of the old endpoints", func() bool { return near.holds("renamed") == 1 && near.holds("vms") == 0 }))
	m.stop()
	m.start()
	far.start() // the agent was restarted while this holder was down
	check(t, s.replace("orders"))
	check(t, far.until("end of the old endpoints", func() bool { return far.holds("renamed") == 1 && far.holds("vms") == 0 }))
	// The Cluster is deleted and declared again.
	check(t, near.set.Remove(vms))
	check(t, near.until("the empty feed again", func() bool { return near.holds("vms") == 0 }))
}

// Servers hold a feed that the agent's data folder does not know: of a folder that was lost, or of a made-up name.
func TestAFeedOfNoSourceThatServersHoldIsEmptied(t *testing.T) {
	s, server := newScript(), newHolder(t, "server")
	ghost := model.FeedID(cluster, "ghost")
	_, err := server.set.Log(ghost).Begin(feed.NextIncarnation(time.Now().UnixMilli(), 0, 0, 1), changes("orders"))
	check(t, err)
	server.set.Log(ghost).Resign()
	m := newMember(t, s, server)
	m.config.Intent, err = intent.New(intent.Config{Cluster: cluster, Servers: []feed.Peer{server.peer}, Log: quiet})
	check(t, err)
	go m.config.Intent.Run(t.Context())
	m.start()
	check(t, s.replace("assets"), server.until("end of what nobody configured", func() bool { return server.holds("ghost") == 0 }))
	if server.holds("vms") != 1 {
		t.Errorf("the configured source has %d records", server.holds("vms"))
	}
}

// The clock was days ahead when the feed began. Servers refuse that, and take the feed soon after the clock is right.
func TestAnAgentWhoseClockWasAheadIsHeardSoonAfterItIsRight(t *testing.T) {
	for name, restarts := range map[string]bool{"while it runs": false, "before a restart": true} {
		t.Run(name, func(t *testing.T) {
			s, relay := newScript(), newHolder(t, "relay")
			m := newMember(t, s, relay)
			var ahead atomic.Bool
			ahead.Store(true)
			m.config.Clock = func() time.Time {
				if ahead.Load() {
					return time.Now().Add(72 * time.Hour)
				}
				return time.Now()
			}
			m.start()
			check(t, s.replace("orders"))
			check(t, relay.until("refusal", func() bool { _, refused := refusal(m.agent.publisher.Status(), vms); return refused }))
			if restarts {
				m.stop()
			}
			ahead.Store(false)
			if restarts {
				m.start()
				check(t, s.replace("orders"))
			}
			check(t, relay.shows("orders"), s.apply(changes("assets")...), relay.shows("assets", "orders"))
		})
	}
}

// Each time the Cluster is deleted its feeds are removed, and when it is declared again the agent begins them above what was
// removed.
func TestAClusterThatIsDeclaredAnewAgainAndAgainIsNoCompetingAgent(t *testing.T) {
	s, relay := newScript(), newHolder(t, "relay")
	m := newMember(t, s, relay)
	m.start()
	check(t, s.replace("orders"))
	for range 2 * maxRounds {
		check(t, relay.shows("orders"))
		before := relay.position()
		check(t, relay.set.Remove(vms))
		check(t, relay.until("the feed above what was removed", func() bool { return before.Before(relay.position()) }))
	}
	check(t, relay.shows("orders"))
}
