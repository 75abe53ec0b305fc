package agent

import (
	"crypto/rand"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"pentad.dev/pentad/federation/discovery/rivals"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process"
)

// openRun reads the id of the installation from the data folder, or creates one. It also creates an id for this process.
func openRun(dir string, transitions uint64, log *slog.Logger) rivals.Run {
	path := filepath.Join(dir, "installation")
	data, err := os.ReadFile(path)
	run := rivals.Run{Installation: strings.TrimSpace(string(data)), Process: rand.Text(), Transitions: transitions}
	if err == nil && run.Installation != "" && len(run.Installation) <= model.MaxAgentID {
		return run
	}
	run.Installation = rand.Text()
	if err := process.ReplaceFile(path, []byte(run.Installation+"\n"), 0o600); err != nil {
		log.Error("can't save the id of this installation: after a restart, servers treat this agent as another one, and refuse it for "+
			"some seconds", "error", err)
	}
	return run
}

// states returns the peers with a statement about this run, which the agent sends with each call.
func states(run rivals.Run, peers []feed.Peer) []feed.Peer {
	told := make([]feed.Peer, len(peers))
	for i, p := range peers {
		p.Says = rivals.Statement{Run: run, More: p.Says}
		told[i] = p
	}
	return told
}

// runRecord returns the record in the cluster's reports that names the run that writes its feeds.
func runRecord(run rivals.Run, registriesKnown bool) (feed.Change, error) {
	value, err := model.Encode(&modelpb.Agent{
		Installation: run.Installation, Run: run.Process, Transitions: run.Transitions, RegistriesUnknown: !registriesKnown,
	})
	return feed.Change{Kind: model.KindAgent, Key: model.AgentKey, Value: value}, err
}
