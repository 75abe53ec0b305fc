package overview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// liveWithin is the longest time since the last message of a cluster for which its server counts as hearing it.
const liveWithin = 5 * time.Second

// Cluster sums up what all servers report about a cluster.
type Cluster struct {
	Name string
	// HeardBy counts the servers that hear the cluster now, and Servers counts all that know it.
	HeardBy, Servers int
	// Expired is true if any server says so.
	Expired bool
	// Newest is from the server that heard the cluster last. It is zero if none has heard it.
	Newest ClusterStatus
	// notJoined is from the first server.
	notJoined string
}

// Liveness returns answers.Live, answers.Silent or answers.Expired.
func (c Cluster) Liveness() string {
	switch {
	case c.Expired:
		return answers.Expired
	case c.HeardBy > 0:
		return answers.Live
	}
	return answers.Silent
}

// NotJoined says why the cluster has no agent yet. It is empty once any server has heard one.
func (c Cluster) NotJoined() string {
	if c.Newest.Heard {
		return ""
	}
	return c.notJoined
}

// Clusters returns the declared clusters, sorted by name.
func (all Servers) Clusters() []Cluster {
	byName := map[string]Cluster{}
	for _, s := range all {
		for _, c := range s.Clusters {
			sum, ok := byName[c.Name]
			if !ok {
				sum = Cluster{Name: c.Name, notJoined: c.NotJoined}
			}
			sum.Servers++
			sum.Expired = sum.Expired || c.Expired
			if c.Heard && c.Age <= liveWithin {
				sum.HeardBy++
			}
			if c.Heard && (!sum.Newest.Heard || c.Age < sum.Newest.Age) {
				sum.Newest = c
			}
			byName[c.Name] = sum
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b Cluster) int { return cmp.Compare(a.Name, b.Name) })
}

// clusterNotices says which clusters have not joined, what fails at agents, and what clusters publish but may not.
func (all Servers) clusterNotices(others Others) []Notice {
	var notJoined, failures, notAllowed []string
	for _, c := range all.Clusters() {
		if why := c.NotJoined(); why != "" {
			notJoined = append(notJoined, c.Name+": "+why)
		}
		for _, failure := range c.Newest.Failures {
			failures = append(failures, "cluster "+c.Name+": "+failure)
		}
		for _, message := range c.Newest.Refused.Messages() {
			notAllowed = append(notAllowed, "cluster "+c.Name+": "+message)
		}
	}
	if others.Agents {
		failures = nil
	}
	return slices.Concat(list("clusters that have not joined", notJoined), list("failures that agents report", failures),
		list("clusters publish what spec.allow of their Cluster lacks", notAllowed))
}

// undeclared says which clusters have an agent, but no Cluster object.
func (all Servers) undeclared(others Others) []Notice {
	centers := map[string]string{}
	for _, s := range all {
		for _, name := range s.Undeclared {
			centers[name] = "CENTER"
		}
	}
	maps.Copy(centers, others.Undeclared)
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(centers)) {
		lines = append(lines, "cluster "+name+": "+v1alpha1.DeclareClusterCommand(name, centers[name]))
	}
	return list("these clusters have an agent, but are not declared. To use their endpoints, declare them", lines)
}

// held says why withdrawals are held back, as the leader reports, or else the first server that knows it.
func (all Servers) held() []Notice {
	var knows *Status
	for _, s := range all {
		if s.Held != nil && (knows == nil || s.Raft.State == "leader") {
			knows = s
		}
	}
	if knows == nil {
		return nil
	}
	return list(fmt.Sprintf("withdrawals are held back (%s), according to server %s", knows.Held.Reason, knows.Name), []string{knows.Held.Message})
}
