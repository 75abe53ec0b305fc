package outage

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/stores"
)

// finder indexes the facts of one look.
type finder struct {
	Facts
	// centerOf has the center of each cluster.
	centerOf map[string]string
	// quiet has, for each center with clusters, the time since any of its agents or relays was heard.
	quiet map[string]time.Duration
	// calls has the troubled calls by service and unit, and then by the center of the callers.
	calls map[target]map[string]load.Counts
	// plans has the results of Advice, by place.
	plans map[string]planned
}

type planned struct {
	advice string
	left   []string
}

func newFinder(facts Facts) *finder {
	f := &finder{Facts: facts, centerOf: map[string]string{}, quiet: map[string]time.Duration{}, calls: byTarget(facts.Load.Troubled)}
	f.plans = map[string]planned{}
	for c := range f.Declared.Clusters() {
		center, silence := c.Spec.Center, f.silence(c.Name)
		for _, others := range []map[string]time.Duration{f.quiet, f.Load.Relays} {
			if other, ok := others[center]; ok {
				silence = min(silence, other)
			}
		}
		f.centerOf[c.Name], f.quiet[center] = center, silence
	}
	return f
}

// silence returns how long the server has listened without hearing the agent of a cluster.
func (f *finder) silence(cluster string) time.Duration {
	if age, heard := f.Silence[cluster]; heard {
		return min(age, f.Up)
	}
	return f.Up
}

func (f *finder) heard(cluster string) bool { return f.silence(cluster) < silentAfter }

func (f *finder) leaderless() bool { return f.Leaderless > electedWithin }

// noLeader is the outage of everything that a server without a leader can't judge.
func (f *finder) noLeader(needsPermits bool) *answers.Outage {
	o := &answers.Outage{
		Reason: answers.OutageNoLeader, Unknown: true, Since: f.Now.Add(-f.Leaderless), Message: "this server knows no leader, so its state may be old",
		Remedy: `ask a server in another region; if none has a leader, see "No writes" in docs/troubleshooting.md`,
	}
	if needsPermits {
		o.Message = "this server knows no leader; where no majority of the servers is in reach, permits end and writes are refused"
	}
	return o
}

// silent returns the outage of something whose clusters are all silent. A silent agent alone proves nothing, because workloads run without it.
func (f *finder) silent(clusters []string) *answers.Outage {
	least := f.Up
	var centers []string
	for _, cluster := range clusters {
		least, centers = min(least, f.silence(cluster)), append(centers, f.centerOf[cluster])
	}
	if o := f.lost(centers); o != nil {
		return o
	}
	return &answers.Outage{
		Reason: answers.OutageSilent, Unknown: true, Since: f.Now.Add(-least),
		Message: "no agent is heard in cluster " + listed(clusters), Remedy: "check the agent and its network",
	}
}

// lost returns an outage if nothing is heard from any of the centers. Its remedy moves their units away.
func (f *finder) lost(centers []string) *answers.Outage {
	if len(centers) == 0 || f.leaderless() {
		return nil
	}
	least := f.Up
	var places []string
	for _, center := range centers {
		if least = min(least, f.quiet[center]); least < lostAfter {
			return nil
		}
		places = append(places, f.lostAround(center).String())
	}
	o := &answers.Outage{
		Reason: answers.OutageSilent, Since: f.Now.Add(-least), Message: "no agent and no relay is heard in " + listed(places),
		Remedy: f.evacuation(f.lostAround(centers[0])),
	}

	// A primary that still takes writes there shows that the center runs, and its workloads may too.
	writes := func(e stores.Evidence) bool {
		return slices.Contains(centers, e.Store.Status.Primary) && stores.SeenWriting(e)
	}
	if slices.ContainsFunc(f.Stores, writes) {
		o.Unknown = true
		o.Remedy = "a primary there still takes writes, so first check the agents, the relays and their network; " + o.Remedy
	}
	return o
}

// place is a region or a center.
type place struct {
	scope, name string
	centers     []string
}

func (p place) String() string { return p.scope + " " + p.name }

// lostAround returns the region of a lost center if its other centers are silent too, and otherwise the center.
func (f *finder) lostAround(center string) place {
	alone := place{"center", center, []string{center}}
	own, ok := f.Declared.Center(center)
	if !ok {
		return alone
	}
	region := place{scope: "region", name: own.Spec.Region}
	for c := range f.Declared.Centers() {
		if quiet, hasClusters := f.quiet[c.Name]; hasClusters && c.Spec.Region == region.name {
			if quiet < silentAfter {
				return alone
			}
			region.centers = append(region.centers, c.Name)
		}
	}
	return region
}

// planFor returns what the RecoveryPlans offer for a lost place.
func (f *finder) planFor(p place) planned {
	plan, ok := f.plans[p.String()]
	if !ok && f.Advice != nil {
		plan.advice, plan.left = f.Advice(p.centers)
		f.plans[p.String()] = plan
	}
	return plan
}

// evacuation returns the command that leaves a place: by its RecoveryPlan, or else by a Disaster switchover.
func (f *finder) evacuation(p place) string {
	if plan := f.planFor(p); plan.advice != "" {
		return plan.advice
	}
	command := fmt.Sprintf("pentad switchover create --from-%s %s --mode Disaster", p.scope, p.name)
	for s := range f.Declared.Stores() {
		if slices.Contains(p.centers, s.Status.Primary) && (s.Spec.Replication != v1alpha1.ReplicationSynchronous || s.Status.Degraded != "") {
			command += " --accept-data-loss"
			break
		}
	}
	return "to move them, run `" + command + "`"
}

// shown limits the names in a message.
const shown = 5

// listed sorts names, and names each once.
func listed(names []string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > shown {
		names = append(names[:shown], "...")
	}
	return strings.Join(names, ", ")
}
