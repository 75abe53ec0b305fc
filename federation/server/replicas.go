package server

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
)

func checksumsProto(all []intent.Checksum) (out []*intentpb.Checksum) {
	for _, c := range all {
		out = append(out, &intentpb.Checksum{Revision: c.Revision, Sum: c.Sum})
	}
	return out
}

// differing compares the servers' checksums, and describes the newest revision at which they differ. It returns an
// empty string if there is none. Servers without a checksum of a revision are ignored there.
func differing(answers map[string]*intentpb.HearingResponse) string {
	bySum := map[uint64]map[uint64][]string{} // revision, checksum, servers
	for _, server := range slices.Sorted(maps.Keys(answers)) {
		for _, c := range answers[server].GetChecksums() {
			if bySum[c.GetRevision()] == nil {
				bySum[c.GetRevision()] = map[uint64][]string{}
			}
			bySum[c.GetRevision()][c.GetSum()] = append(bySum[c.GetRevision()][c.GetSum()], server)
		}
	}
	for _, revision := range slices.Backward(slices.Sorted(maps.Keys(bySum))) {
		if len(bySum[revision]) < 2 {
			continue
		}
		var groups []string
		for _, servers := range bySum[revision] {
			groups = append(groups, strings.Join(servers, ", "))
		}
		slices.Sort(groups)
		return fmt.Sprintf("servers hold different data at revision %d: %s", revision, strings.Join(groups, " | "))
	}
	return ""
}

// compareReplicas records, as the leader, whether the servers hold the same data.
func (s *leader) compareReplicas(answers map[string]*intentpb.HearingResponse) {
	found := differing(answers)
	if was := s.differ.Swap(&found); found != "" && (was == nil || *was == "") {
		s.log.Error(found + `: follow "Servers hold different data" in docs/troubleshooting.md`)
	}
}

// replicasDiffer returns the last result of compareReplicas while this server leads.
func (s *leader) replicasDiffer() string {
	if found := s.differ.Load(); found != nil && s.leaderTerm.Load() != nil {
		return *found
	}
	return ""
}
