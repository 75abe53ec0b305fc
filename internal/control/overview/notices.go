package overview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/internal/foundation/elide"
	"pentad.dev/pentad/internal/foundation/reason"
)

const (
	// shown limits lists of outages, units, services and policies.
	shown = 10
	// shownRed limits the red checks of one store.
	shownRed   = 3
	moreStores = "and more: see pentad store list"
)

// Notice is something other than an outage that an operator should know.
type Notice struct {
	Title string
	Lines []string
	// Remedy says what to do, unless the title or the lines do.
	Remedy string
	// Planned is true if an operator has asked for this state.
	Planned bool
}

// Others is what agents and relays add, if the caller has read their status pages.
type Others struct {
	// Agents is true if the caller shows the failures of agents itself.
	Agents bool
	// Undeclared has the centers of undeclared clusters, by cluster.
	Undeclared map[string]string
	// Certificates says which certificates can't be renewed.
	Certificates []string
}

// Notices returns all notices.
func (all Servers) Notices(others Others) []Notice {
	best := cmp.Or(all.Best(), &Status{})
	return slices.Concat(all.refused(), all.differ(), all.reconciling(), all.held(), all.clusterNotices(others), all.undeclared(others),
		unreachable(best), misplaced(best), planned(drains(best)), planned(maintenances(best)), redChecks(best), all.certificates(others),
		planned(all.pause()), all.ShortPermits(), all.belowLevel())
}

// list returns a notice if there are lines.
func list(title string, lines []string) []Notice {
	if len(lines) == 0 {
		return nil
	}
	return []Notice{{Title: title, Lines: lines}}
}

func planned(notices []Notice) []Notice {
	for i := range notices {
		notices[i].Planned = true
	}
	return notices
}

// few replaces the end of a long list with a count.
func few(lines []string) []string {
	if len(lines) <= shown {
		return lines
	}
	return append(lines[:shown:shown], elide.More(len(lines)-shown))
}

// refused lists servers that reach each other, but refuse each other's connections. Only an operator can repair that, and a
// server whose disk was replaced would start elections for ever.
func (all Servers) refused() []Notice {
	pairs, lasts := map[string]map[string]bool{}, map[string]time.Duration{} // by reason
	for _, s := range all {
		for _, r := range s.Raft.Refused {
			reason := reasonOf(r)
			if pairs[reason] == nil {
				pairs[reason] = map[string]bool{}
			}
			pairs[reason][min(s.Name, r.Peer)+" and "+max(s.Name, r.Peer)] = true
			lasts[reason] = max(lasts[reason], r.For)
		}
	}
	var lines []string
	for _, reason := range slices.Sorted(maps.Keys(pairs)) {
		between := strings.Join(slices.Sorted(maps.Keys(pairs[reason])), ", ")
		lines = append(lines, fmt.Sprintf("%s (%s, for %s)", reason, between, lasts[reason].Round(time.Second)))
	}
	return list("servers that refuse each other, until an operator corrects the cause", lines)
}

// reasonOf returns the same text for both ends of a refused connection.
func reasonOf(r consensus.Refusal) string {
	return strings.TrimPrefix(strings.TrimPrefix(r.Reason, consensus.ErrPeer.Error()+": "), reason.PeerSaysText+" ")
}

// differ says which servers hold different data, as the leader reports.
func (all Servers) differ() (notices []Notice) {
	for _, s := range all {
		if s.Differ != "" {
			notices = append(notices, Notice{Title: s.Differ + `: see "Servers hold different data" in docs/troubleshooting.md`})
		}
	}
	return notices
}

// reconciling says what a restored estate waits for, as the first server reports that knows it.
func (all Servers) reconciling() []Notice {
	for _, s := range all {
		if len(s.Reconciling) > 0 {
			return list("restored, according to server "+s.Name, s.Reconciling)
		}
	}
	return nil
}

func unreachable(s *Status) []Notice {
	var lines []string
	for _, u := range s.Unreachable {
		lines = append(lines, fmt.Sprintf("policy %s, service %s: %s", u.Policy, u.Service, u.Message))
	}
	return list("service policies that leave callers without a healthy endpoint", few(lines))
}

func misplaced(s *Status) []Notice {
	var lines []string
	for _, m := range s.Misplaced {
		lines = append(lines, fmt.Sprintf("service %s: %s", m.Service, m.Message))
	}
	return list("endpoints that are in several cells, or in none", few(lines))
}

// drains says which centers are drained, and what is left there.
func drains(s *Status) (notices []Notice) {
	for _, d := range s.Drains {
		n := Notice{Lines: few(slices.Concat(d.Left.Units, d.Left.Services))}
		left := "left there"
		if len(n.Lines) == 0 {
			left = "nothing is left there"
		}
		n.Title = fmt.Sprintf("center %s is drained by %s since %s; %s", d.Center, d.By, d.Since.Format(time.RFC3339), left)
		if len(d.Left.Units) > 0 {
			n.Remedy = "to create the Switchover that moves units and stores, run: pentad center drain " + d.Center
		}
		notices = append(notices, n)
	}
	return notices
}

// maintenances lists the members of stores that are in maintenance, or should be.
func maintenances(s *Status) []Notice {
	var lines []string
	for _, store := range s.Stores {
		for _, member := range slices.Sorted(maps.Keys(store.Maintenance)) {
			lines = append(lines, fmt.Sprintf("store %s, member %s %s", store.Name, member, stores.DescribeMaintenance(store.Maintenance[member])))
		}
	}
	if len(lines) > shown {
		lines = append(lines[:shown], moreStores)
	}
	return list("maintenance of stores (see pentad store maintenance)", lines)
}

// redChecks lists the red checks of stores, with their remedies.
func redChecks(s *Status) []Notice {
	var lines []string
	red := 0
	for _, store := range s.Stores {
		if len(store.Red) == 0 {
			continue
		}
		if red++; red > shown {
			lines = append(lines, moreStores)
			break
		}
		for _, line := range store.Red[:min(len(store.Red), shownRed)] {
			lines = append(lines, "store "+store.Name+", "+line)
		}
		if more := len(store.Red) - shownRed; more > 0 {
			lines = append(lines, fmt.Sprintf("store %s has %d more", store.Name, more))
		}
	}
	return list("red checks of stores (see pentad store show NAME)", lines)
}

// certificates says which certificates are refused or can't be renewed, each once.
func (all Servers) certificates(others Others) []Notice {
	lines := slices.Clone(others.Certificates)
	for _, s := range all {
		lines = append(lines, s.Certificates...)
	}
	slices.Sort(lines)
	return list("certificates of agents and relays", slices.Compact(lines))
}

// pause describes the newest pause of the controllers that a server knows.
func (all Servers) pause() []Notice {
	var newest *v1alpha1.Pause
	for _, s := range all {
		if s.Paused != nil && (newest == nil || newest.Since.Before(s.Paused.Since)) {
			newest = s.Paused
		}
	}
	if newest == nil {
		return nil
	}
	return []Notice{{Title: fmt.Sprintf("the controllers are paused by %s since %s, until %s: no endpoints are withdrawn, "+
		"no dead server loses its vote, and the level does not rise", newest.By, newest.Since.Format(time.RFC3339), newest.Until().Format(time.RFC3339))}}
}

// belowLevel says why the estate is below the level that the leader supports.
func (all Servers) belowLevel() []Notice {
	for _, s := range all {
		if s.Raft.State == "leader" && len(s.BelowLevel) > 0 {
			return list(fmt.Sprintf("the estate is at level %d, but server %s supports %d; to use the new features, do this", s.Level, s.Name, s.Knows),
				few(s.BelowLevel))
		}
	}
	return nil
}
