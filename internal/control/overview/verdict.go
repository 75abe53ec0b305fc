package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/answers"
)

// Servers are the status pages of the servers that answered.
type Servers []*Status

// Best returns the status of the leader, or else of the server with the newest state. It returns nil if no server answered.
func (all Servers) Best() *Status {
	if len(all) == 0 {
		return nil
	}
	return slices.MaxFunc(all, func(a, b *Status) int { return slices.Compare(standing(a), standing(b)) })
}

// standing orders servers: first those that know a leader, by its term, and the leader before its followers; then by revision.
func standing(s *Status) []uint64 {
	switch {
	case s.Raft.State == "leader":
		return []uint64{s.Raft.Term, 2, s.Revision}
	case s.Raft.Leader != "":
		return []uint64{s.Raft.Term, 1, s.Revision}
	}
	return []uint64{0, 0, s.Revision}
}

// availableWithin is the longest time since the leader heard a voter for which that voter counts as available.
const availableWithin = 2 * time.Second

// Verdict says whether the servers of one Raft cluster accept writes.
type Verdict struct {
	Cluster string `json:"cluster"`
	// Servers are those that answered.
	Servers []string `json:"servers"`
	// Writes is yes, no, or unknown if the servers know a leader that did not answer itself, or if commits are stalled.
	Writes  string `json:"writes"`
	Message string `json:"message"`
	// Stalled means that a majority answers the leader, but commits wait for voters whose logs are behind.
	Stalled bool `json:"stalled,omitempty"`

	lacksVoters bool
}

// Missing reports whether there is a leader that lacks some voters.
func (v Verdict) Missing() bool { return v.lacksVoters }

// Verdicts returns a verdict for each Raft cluster whose servers answered, the largest first.
func (all Servers) Verdicts() []Verdict {
	byCluster := map[string][]*Status{}
	for _, s := range all {
		if s.Cluster != "" {
			byCluster[s.Cluster] = append(byCluster[s.Cluster], s)
		}
	}
	var clusters []string
	for id := range byCluster {
		clusters = append(clusters, id)
	}
	slices.SortFunc(clusters, func(a, b string) int {
		return cmp.Or(cmp.Compare(len(byCluster[b]), len(byCluster[a])), cmp.Compare(a, b))
	})
	verdicts := []Verdict{}
	for _, id := range clusters {
		v := judge(byCluster[id])
		v.Cluster = id
		v.Servers = names(byCluster[id])
		verdicts = append(verdicts, v)
	}
	return verdicts
}

// judge returns the verdict for one cluster, from its servers that answered.
func judge(answered []*Status) Verdict {
	var leader, newest *Status
	for _, s := range answered {
		if s.Raft.State == "leader" && (leader == nil || s.Raft.Term > leader.Raft.Term) {
			leader = s
		}
		if newest == nil || s.Raft.Commit > newest.Raft.Commit {
			newest = s
		}
	}
	if leader != nil {
		return underLeader(leader, full(answered))
	}
	if at := slices.IndexFunc(answered, func(s *Status) bool { return s.Raft.Leader != "" }); at >= 0 {
		said := fmt.Sprintf("server %s is the leader, according to server %s: also ask the leader, which knows the missing voters",
			answered[at].Raft.Leader, answered[at].Name)
		return Verdict{Writes: "unknown", Message: said}
	}
	voters := voters(newest)
	said := fmt.Sprintf("NO WRITES: no leader is known at %s. %d of the %d voters (%s) must be up and reach each other",
		strings.Join(names(answered), ", "), majority(len(voters)), len(voters), strings.Join(voters, ", "))
	if missing := without(voters, names(answered)); len(missing) > 0 {
		said += "; these did not answer, or were not asked: " + strings.Join(missing, ", ")
	}
	if heard := lastLeader(answered); heard > 0 {
		said += fmt.Sprintf("; the last contact with a leader was %s ago", heard.Round(time.Second))
	}
	return Verdict{Writes: "no", Message: said}
}

// underLeader returns the verdict while there is a leader. A voter is available if the leader hears it, and it confirms
// entries in time. Voters in full don't count, because they can't store entries on their full disks.
func underLeader(leader *Status, full []string) Verdict {
	voters := voters(leader)
	var missing []string
	there, late := 0, 0
	for _, name := range voters {
		at := slices.IndexFunc(leader.Members, func(m answers.Member) bool { return m.Name == name })
		switch {
		case slices.Contains(full, name):
			missing = append(missing, name+" (its disk is full)")
		case name == leader.Name:
			there++
		case at < 0:
			missing = append(missing, name)
		case !Available(leader.Members[at]):
			missing = append(missing, fmt.Sprintf("%s (not heard for %s)", name, Heard(leader.Members[at].Heard)))
		case Late(leader.Members[at]):
			late++
			missing = append(missing, fmt.Sprintf("%s (answers, but its log is %s behind)", name, Heard(leader.Members[at].Delay)))
		default:
			there++
		}
	}

	needed := majority(len(voters))
	said := fmt.Sprintf("server %s is the leader; %d of %d voters are available, %d are needed: ", leader.Name, there, len(voters), needed)
	v := Verdict{Writes: "yes"}
	switch spare := there - needed; {
	case spare+late < 0:
		v.Writes = "no"
		v.Message = "NO WRITES: " + said + "too few"
	case spare < 0:
		v.Writes = "unknown"
		v.Stalled = true
		v.Message = "WRITES WAIT: " + said + "too few"
	case spare == 0 && len(missing) > 0:
		v.Message = said + "writes go on, NOT ONE more may be lost"
	case spare == 0:
		v.Message = said + "writes go on, none may be lost"
	default:
		v.Message = said + fmt.Sprintf("writes go on, %d more may be lost", spare)
	}

	if len(missing) > 0 {
		v.lacksVoters = true
		v.Message += "; missing: " + strings.Join(missing, ", ")
	}
	return v
}

func full(answered []*Status) (all []string) {
	for _, s := range answered {
		if s.Raft.DiskFull {
			all = append(all, s.Name)
		}
	}
	return all
}

func names(all []*Status) (names []string) {
	for _, s := range all {
		names = append(names, s.Name)
	}
	return names
}

func voters(s *Status) (names []string) {
	for _, v := range s.Raft.Voters {
		names = append(names, v.ID)
	}
	slices.Sort(names)
	return names
}

func without(all, less []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(less, name) })
}

// lastLeader returns the time since any of the servers heard a leader. 0: none ever did.
func lastLeader(all []*Status) (least time.Duration) {
	for _, s := range all {
		if c := s.Raft.LastContact; c > 0 && (least == 0 || c < least) {
			least = c
		}
	}
	return least
}

func majority(n int) int { return n/2 + 1 }

// Available reports whether the leader hears a server.
func Available(m answers.Member) bool { return m.Heard >= 0 && m.Heard <= availableWithin }

// Late reports whether a server has lacked an entry for so long that commits can't count on it.
func Late(m answers.Member) bool { return m.Delay > availableWithin }

// Behind formats how many entries a server lacks, and for how long if it is late. It has no space, so it stays one column.
func Behind(m answers.Member) string {
	if Late(m) {
		return fmt.Sprintf("%d/%s", m.Behind, m.Delay.Round(time.Second))
	}
	return fmt.Sprint(m.Behind)
}

// Heard formats how long ago the leader heard a server. A negative time means that it never did since its election, so the server
// may have been silent for longer.
func Heard(ago time.Duration) string {
	if ago < 0 {
		return ">" + (-ago).Round(100*time.Millisecond).String()
	}
	return ago.Round(100 * time.Millisecond).String()
}
