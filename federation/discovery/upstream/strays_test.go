package upstream

import (
	"log/slog"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

func TestFeedsOfTheOwnClusterThatNoSourceHasAreRemoved(t *testing.T) {
	set, err := feed.OpenSet("", feed.Options{})
	if err != nil {
		t.Fatal(err)
	}
	// After Begin, the log's writer counts as connected. After Resign, the log is a copy.
	write := func(id feed.ID, connected bool, changes ...feed.Change) {
		t.Helper()
		if _, err := set.Log(id).Begin(set.Log(id).Highest().Incarnation+1, changes); err != nil {
			t.Fatal(err)
		}
		if !connected {
			set.Log(id).Resign()
		}
	}
	record := func(kind, key string, m proto.Message) feed.Change {
		value, err := model.Encode(m)
		if err != nil {
			t.Fatal(err)
		}
		return feed.Change{Kind: kind, Key: key, Value: value}
	}
	report := func(state modelpb.SourceState) feed.Change {
		return record(model.KindSourceReport, "vms", &modelpb.SourceReport{Source: "vms", State: state})
	}
	agent := record(model.KindAgent, model.AgentKey, &modelpb.Agent{Installation: "i", Run: "r"})
	for _, id := range []feed.ID{"own/vms", "own/ghost", "other/ghost"} {
		write(id, false)
	}
	write("own/new", true)
	s := strays{set: set, own: "own", log: slog.New(slog.DiscardHandler)}
	all := set.IDs()
	for name, reports := range map[string][]feed.Change{
		"an agent of an earlier build":   {report(modelpb.SourceState_SOURCE_STATE_READ)},
		"unknown Registries":             {record(model.KindAgent, model.AgentKey, &modelpb.Agent{Installation: "i", Run: "r", RegistriesUnknown: true})},
		"a source that has not answered": {agent, report(modelpb.SourceState_SOURCE_STATE_WAITING)},
	} {
		write(model.ReportsFeed("own"), true, reports...)
		if s.remove(); len(set.IDs()) != len(all)+1 {
			t.Errorf("%s: left are %v", name, set.IDs())
		}
	}
	write(model.ReportsFeed("own"), true, agent, report(modelpb.SourceState_SOURCE_STATE_READ))
	s.remove()
	if want := []feed.ID{"other/ghost", "own/new", "own/reports", "own/vms"}; !slices.Equal(set.IDs(), want) {
		t.Errorf("left are %v, want %v", set.IDs(), want)
	}
}
