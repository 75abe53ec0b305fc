package agent

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"pentad.dev/pentad/agents/intent"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/hook"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/foundation/storehook"
)

// tells makes the intent of a server contain a level of the estate. 0: no level, as in an estate of earlier builds.
func (h *holder) tells(incarnation uint64, level uint32) {
	h.t.Helper()
	var whole []feed.Change
	if level > 0 {
		value, err := model.Encode(&modelpb.Level{Level: level})
		check(h.t, err)
		whole = append(whole, feed.Change{Kind: model.KindLevel, Key: model.LevelKey, Value: value})
	}
	_, err := h.set.Log(feed.IntentID).Begin(incarnation, whole)
	check(h.t, err)
}

// heeds starts the member with an intent that it reads from the server.
func (m *member) heeds(server feed.Peer) {
	m.t.Helper()
	followed, err := intent.New(intent.Config{Servers: []feed.Peer{server}, Log: quiet, Heartbeat: 50 * time.Millisecond})
	check(m.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { check(m.t, followed.Run(ctx)) })
	m.t.Cleanup(func() { cancel(); running.Wait() })
	m.config.Intent = followed
	m.start()
}

// newer has a service whose only port uses UDP, and a headless service. Builds below level 4 support neither.
func newer(t *testing.T) []feed.Change {
	t.Helper()
	var all []feed.Change
	for _, s := range []*modelpb.Service{
		{Name: "dns", Ports: []*modelpb.Port{{Name: "dns", Number: 53, Transport: modelpb.Transport_TRANSPORT_UDP}}},
		{Name: "orders", Ports: []*modelpb.Port{{Name: "p", Number: 80}}, Details: &modelpb.ServiceDetails{Headless: true}},
	} {
		value, err := model.Encode(s)
		check(t, err)
		all = append(all, feed.Change{Kind: model.KindService, Key: s.GetName(), Value: value})
	}
	return all
}

func (h *holder) headless() bool {
	l, ok := h.set.Get(vms)
	if !ok {
		return false
	}
	r, ok := l.Get(model.KindService, "orders")
	if !ok {
		return false
	}
	s, err := model.DecodeService("orders", r.Value)
	check(h.t, err)
	return s.GetDetails().GetHeadless()
}

func TestNothingAboveTheEstatesLevelIsWritten(t *testing.T) {
	s, server, relay := newScript(), newHolder(t, "server"), newHolder(t, "relay")
	server.tells(1, 0)
	m := newMember(t, s, relay)
	m.heeds(server.peer)
	check(t, s.do(func(out source.Sink) error { return out.Replace(newer(t)) }), relay.shows("orders"))
	if relay.headless() || relay.report().GetState() != 0 {
		t.Error("fields of level 4 are written below it")
	}
	check(t, s.apply(newer(t)...), s.apply(changes("assets")...), relay.shows("assets", "orders"))

	server.tells(2, level.Known)
	check(t, relay.shows("assets", "dns", "orders"))
	check(t, relay.until("all fields", func() bool {
		return relay.headless() && relay.report().GetState() == modelpb.SourceState_SOURCE_STATE_READ
	}))
	if got := m.agent.Status().Sources[0].Services; got != 3 {
		t.Errorf("the source has %d services, want 3", got)
	}

	// An unreachable server changes nothing, also after a restart.
	m.stop()
	server.stopped()
	m.heeds(server.peer)
	check(t, s.do(func(out source.Sink) error { return out.Replace(newer(t)) }), relay.shows("dns", "orders"))

	// The intent was restored from an earlier backup.
	server.tells(3, 0)
	server.start()
	check(t, relay.shows("orders"), relay.until("fewer fields", func() bool { return !relay.headless() }))
}

func TestAServerThatIsBehindDoesNotLowerTheLevel(t *testing.T) {
	l := openLevel(t.TempDir(), quiet)
	batch := func(incarnation uint64, told uint32) feed.Batch {
		b := feed.Batch{Reset: true, To: feed.Position{Incarnation: incarnation, Seq: 1}}
		if told > 0 {
			value, err := model.Encode(&modelpb.Level{Level: told})
			check(t, err)
			b.Records = []*feed.Record{{Kind: model.KindLevel, Key: model.LevelKey, Value: value}}
		}
		return b
	}
	var got []uint32
	for _, b := range []feed.Batch{batch(5, 4), batch(5, 0), batch(4, 9), batch(5, 5), batch(6, 0), {To: feed.Position{Incarnation: 7}}} {
		l.apply(b)
		got = append(got, l.Level)
	}
	if want := []uint32{4, 4, 4, 5, 3, 3}; !slices.Equal(got, want) {
		t.Errorf("levels %v, want %v", got, want)
	}
}

func TestAReportAboutHooksWaitsForLevel5AndReachesNoRelay(t *testing.T) {
	waitsForLevel(t, hook.KindReport, hook.ReportKey, 5)
}

func TestAReportAboutAWebhookWaitsForLevel6AndReachesNoRelay(t *testing.T) {
	waitsForLevel(t, storehook.KindReport, "orders", 6)
}

func waitsForLevel(t *testing.T, kind, key string, level uint32) {
	s, server, relay := newScript(), newHolder(t, "server"), newHolder(t, "relay")
	server.tells(1, level-1)
	m := newMember(t, s, relay)
	m.heeds(server.peer)
	<-m.agent.Begun()
	has := func(set *feed.Set) bool {
		_, ok := set.Log(m.agent.reports.log.ID()).Get(kind, key)
		return ok
	}
	check(t, m.agent.ReportJSON(kind, key, []byte("{}")))
	if has(m.agent.Feeds()) {
		t.Error("the report is written below its level")
	}
	server.tells(2, level)
	check(t, relay.until("the report", func() bool { return has(m.agent.Feeds()) }))
	check(t, s.do(func(out source.Sink) error { return out.Replace(newer(t)) }))
	check(t, relay.until("a later report", func() bool { return relay.report().GetServices() == 2 }))
	if has(relay.set) {
		t.Error("the relay has the report")
	}
}
