package conformance

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/writer"
)

// sinkCheck is one check of an adapter as a sink.
type sinkCheck struct {
	name string
	run  func(*Scene)
}

func sinkChecks() []sinkCheck {
	return []sinkCheck{
		{"export", (*Scene).checkExport},
		{"changes", (*Scene).checkExportedChanges},
		{"withdrawal", (*Scene).checkWithdrawal},
		{"large removal", (*Scene).checkLargeRemoval},
		{"restart of the writer", (*Scene).checkWriterRestart},
		{"drift", (*Scene).checkDrift},
		{"silent cluster", (*Scene).checkSilentCluster},
		{"native entries", (*Scene).checkNativeEntries},
		{"another sink", (*Scene).checkAnotherSink},
		{"loop through two federations", (*Scene).checkLoop},
		{"purge", (*Scene).checkPurge},
		{"cut connection", (*Scene).checkCutSink},
		{"restart of the server", (*Scene).checkEmptyRegistry},
	}
}

// writes reports whether an adapter can export into a server.
func writes(t *testing.T, adapter registry.Adapter, server Server) bool {
	client, err := adapter.Open(NewScene(t, adapter, server).Connection())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	_, ok := client.(registry.Writer)
	return ok && !LacksOf(server).Origins
}

// RunSink runs the checks of an adapter as a sink. It does nothing if the client is no registry.Writer, or the layout lacks origins.
func RunSink(t *testing.T, adapter registry.Adapter, server Server) {
	if !writes(t, adapter, server) {
		return
	}
	for i, check := range sinkChecks() {
		t.Run(check.name, func(t *testing.T) {
			s := NewScene(t, adapter, server)
			s.prefix = fmt.Sprintf("sink%d", i)
			check.run(s)
		})
	}
}

// sinkBug is a violation of a rule, in the writer or in the adapter, and the check that must find it.
type sinkBug struct {
	name, foundBy string
	// shows is a part of the violation's text.
	shows  string
	broken writer.Breakage
	// spoil wraps the adapter's client. It may be nil.
	spoil func(writingClient) registry.Client
}

func sinkBugs() []sinkBug {
	return []sinkBug{
		{name: "an origin loses the steps of other estates", foundBy: "loop through two federations", shows: "have come back", broken: writer.BreakOrigin},
		{name: "an endpoint goes back into its registry", foundBy: "export", shows: "127.1.0.5:20004] of", broken: writer.BreakEcho},
		{name: "the entries of another sink are deleted", foundBy: "another sink", shows: "of the other one", broken: writer.BreakOthers},
		{name: "a native entry gets a twin", foundBy: "native entries", shows: "[127.1.0.2:20001 127.1.0.3:20002 127.1.0.4:20003] of", broken: writer.BreakNative},
		{name: "a silent cluster is deleted", foundBy: "silent cluster", shows: "Own returns [127.1.0.4:20003]", broken: writer.BreakSilent},
		{name: "an old catalog deletes entries", foundBy: "restart of the writer", shows: "before the catalog was fresh", broken: writer.BreakStale},
		{name: "a large removal doesn't wait", foundBy: "large removal", shows: "HELD", broken: writer.BreakConfirmation},
		{name: "a purge deletes nothing", foundBy: "purge", shows: "PURGED", broken: writer.BreakPurge},
		{name: "entries end with their writer", foundBy: "restart of the writer", shows: "[] of", spoil: func(c writingClient) registry.Client { return ephemeralClient{c} }},
		{name: "Own finds nothing", foundBy: "restart of the writer", shows: "Own returns []", spoil: func(c writingClient) registry.Client { return forgetfulClient{c} }},
		{name: "equal entries are written again", foundBy: "restart of the writer", shows: "for one difference", broken: writer.BreakDifferences},
		{name: "drift stays", foundBy: "drift", shows: "got the entries", broken: writer.BreakDrift},
		{name: "all services are written", foundBy: "export", shows: "127.1.0.6:20005", broken: writer.BreakSelection},
		{name: "a service with units is written", foundBy: "export", shows: "127.1.0.7:20006", broken: writer.BreakUnits},
	}
}

// RunPlantedSink plants bugs in the writer and around the adapter, and fails unless the suite finds each one. It needs the build tag planted.
func RunPlantedSink(t *testing.T, adapter registry.Adapter, server Server) {
	if !writes(t, adapter, server) {
		return
	}
	checks := sinkChecks()
	for i, bug := range sinkBugs() {
		check := checks[slices.IndexFunc(checks, func(c sinkCheck) bool { return c.name == bug.foundBy })]
		spoiled := adapter
		if bug.spoil != nil {
			spoiled = sourceBug{spoil: func(c registry.Client) registry.Client { return bug.spoil(writingClient{c, c.(registry.Writer)}) }}.plantIn(adapter)
		}
		t.Run(bug.name, func(t *testing.T) {
			var found string
			for attempt := range 2 { // the machine may be too slow for the short waits of the first attempt
				s := NewScene(t, spoiled, server)
				if s.prefix, s.broken = fmt.Sprintf("sinkbug%dx%d", i, attempt), bug.broken; attempt == 0 {
					s.Patience = 2 * time.Second
				}
				if found = s.violationOf(sourceCheck{run: check.run}); found == "" || strings.Contains(found, bug.shows) {
					break
				}
			}
			if !strings.Contains(found, bug.shows) {
				t.Fatalf("the check %q gave %q, want a violation with %q", check.name, found, bug.shows)
			}
			t.Logf("%s: %s", check.name, found)
		})
	}
}
