package controller

import (
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/internal/foundation/elide"
)

const (
	// recent is the greatest age at which a sign of life shows that a cluster is heard now. An older one proves
	// nothing: a server that was cut off may only remember it.
	recent = 5 * time.Second
	// hearingsInterval is how often the leader asks the servers which clusters they hear.
	hearingsInterval = 2 * time.Second
	// confirmTime is how long a majority must report the same before clusters expire. When a network heals, some
	// servers answer before the feeds have brought them what the other servers heard.
	confirmTime = 5 * time.Second
	// shownNames is the largest number of names in a message.
	shownNames = 10
)

// Hearing is one server's answer: which clusters it hears.
type Hearing struct {
	Server string
	// Voter is true if the server counts towards a majority.
	Voter bool
	// Up is how long the server has listened without a break. It can only vouch for silence during that time.
	Up time.Duration
	// Clusters holds the clusters of which the server has a feed.
	Clusters map[string]ClusterHearing
}

// ClusterHearing says when a server last heard a cluster.
type ClusterHearing struct {
	// Heard is true if the server has heard the cluster since the server started. Age is then the age of the latest
	// sign of life.
	Heard bool
	Age   time.Duration
}

// Hearings holds the answers of all servers that answered.
type Hearings struct {
	// Voters is the number of voters, including those that didn't answer.
	Voters  int
	Answers []Hearing
}

// trackedCluster holds what the expiry needs to know about a Cluster.
type trackedCluster struct {
	name, uid string
	// keep is how long the cluster may be silent before it expires. If keeps is true, it never expires.
	keep    time.Duration
	keeps   bool
	expired bool
}

// expiryTracker remembers, for one leadership term, which clusters could expire. It doesn't remember how long a cluster
// was silent: the servers do.
type expiryTracker struct {
	asked time.Time
	// since records, by uid, since when every round has found that the cluster could expire.
	since map[string]time.Time
	// broken breaks rules on purpose. Only tests set it.
	broken expiryBreakage
}

// decision says which clusters expire, which are revived, and why withdrawals are held back.
type decision struct {
	expire, revive []trackedCluster
	held           *intentpb.Held
}

// decide uses the servers' answers at now to find out which clusters' endpoints are withdrawn, and which are used
// again. A cluster is withdrawn only if a majority of the voters reports that they haven't heard it for its keepFor,
// and no server reports otherwise. A server that doesn't answer counts for neither side. The decision keeps the order
// of clusters.
func (t *expiryTracker) decide(now time.Time, h Hearings, clusters []trackedCluster, limits v1alpha1.Withdrawals) decision {
	if now.Sub(t.asked) > 3*hearingsInterval {
		t.since = map[string]time.Time{} // this leader missed rounds, so earlier observations may be outdated
	}
	t.asked = now
	var v decision
	var due []trackedCluster
	expired, present := 0, map[string]bool{}
	for _, c := range clusters {
		present[c.uid] = true
		gone := t.gone(h, c)
		if !gone {
			delete(t.since, c.uid)
		} else if _, ok := t.since[c.uid]; !ok {
			t.since[c.uid] = now
		}
		switch {
		case c.expired && (c.keeps || t.heard(h, c)):
			v.revive = append(v.revive, c)
		case c.expired:
			expired++
		case gone && now.Sub(t.since[c.uid]) >= confirmTime:
			due = append(due, c)
		}
	}
	for uid := range t.since {
		if !present[uid] {
			delete(t.since, uid)
		}
	}
	v.expire, v.held = t.allow(due, expired, len(clusters), limits)
	return v
}

// gone reports whether a majority hasn't heard a cluster for its keepFor, and no server has.
func (t *expiryTracker) gone(h Hearings, c trackedCluster) bool {
	keep := c.keep
	if c.keeps {
		return false
	}
	if t.broken.has(brokenKeepFor) {
		keep = recent
	}
	say, known := 0, false
	for _, s := range h.Answers {
		said, holds := s.Clusters[c.name]
		known = known || holds
		if said.Heard && said.Age < keep && !t.broken.has(brokenVeto) {
			return false
		}
		silence := s.Up
		if said.Heard {
			silence = min(said.Age, s.Up)
		}
		if t.broken.has(brokenUp) && !said.Heard {
			silence = keep
		}
		if s.Voter && silence >= keep {
			say++
		}
	}
	need := h.Voters/2 + 1
	switch {
	case t.broken.has(brokenMajority):
		need = 1
	case t.broken.has(brokenAbsent):
		say += h.Voters - len(h.Answers)
	}
	return known && h.Voters > 0 && say >= need
}

// heard reports whether any server has heard a cluster within the last few seconds.
func (t *expiryTracker) heard(h Hearings, c trackedCluster) bool {
	return slices.ContainsFunc(h.Answers, func(s Hearing) bool {
		said := s.Clusters[c.name]
		if t.broken.has(brokenOldAge) {
			return said.Age < c.keep
		}
		return said.Heard && said.Age <= recent
	})
}

// allow applies the Estate's switch and limit for withdrawals. If all clusters together exceed the limit, none
// expires.
func (t *expiryTracker) allow(
	due []trackedCluster, expired, clusters int, limits v1alpha1.Withdrawals,
) ([]trackedCluster, *intentpb.Held) {
	if len(due) == 0 {
		return nil, nil
	}
	most, because := limits.Bound(clusters)
	switch {
	case limits.Stopped && !t.broken.has(brokenSwitch):
		return nil, &intentpb.Held{Reason: v1alpha1.ReasonStopped, Message: fmt.Sprintf(
			"no contact with %s for longer than spec.onSilence.keepFor. The endpoints stay, because spec.withdrawals.stopped "+
				"of the Estate is true", listed(due))}
	case expired+len(due) > most && !t.broken.has(brokenBound):
		return nil, &intentpb.Held{Reason: v1alpha1.ReasonTooMany, Message: fmt.Sprintf(
			"no contact with %s for longer than spec.onSilence.keepFor. The endpoints stay, because the number of withdrawn "+
				"clusters would be %d, and the limit is %d (%s)", listed(due), expired+len(due), most, because)}
	}
	return due, nil
}

// listed names clusters in a message, up to shownNames of them.
func listed(clusters []trackedCluster) string {
	var names []string
	for _, c := range clusters {
		names = append(names, c.name)
	}
	slices.Sort(names)
	text := elide.List(names, shownNames)
	if len(names) == 1 {
		return "cluster " + text
	}
	return "clusters " + text
}

// declaredClusters returns the Clusters in a view of the intent, and the Estate's limits for withdrawals.
func declaredClusters(view intent.View) ([]trackedCluster, v1alpha1.Withdrawals) {
	var all []trackedCluster
	for c := range view.Lookup().Clusters() {
		keep, may := c.Spec.KeepFor()
		all = append(all, trackedCluster{
			name: c.Name, uid: string(c.UID), keep: keep, keeps: !may, expired: view.Expired(c.Name),
		})
	}
	if estate, ok := view.Estate(); ok {
		return all, estate.Spec.Withdrawals
	}
	return all, v1alpha1.Withdrawals{}
}
