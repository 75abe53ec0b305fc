package server

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/reports"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/process"
)

// Status is the server's status page.
type Status = overview.Status

func (s *Core) status() Status {
	waits := ""
	if err := s.enrolment.pending(); err != nil {
		waits = err.Error()
	}
	var paused *v1alpha1.Pause
	if pause, ok := s.paused(); ok {
		paused = &pause
	}
	centers := map[string]string{}
	for _, p := range s.known() {
		centers[p.Name] = p.Center
	}
	seen := s.surveyed(time.After(surveyPatience))
	return Status{
		Undeclared: s.undeclared(), Unreachable: seen.unreachable, Drains: seen.drains, Shifts: s.shiftStatuses(),
		BelowLevel: s.belowLevel(), Paused: paused, Differ: s.replicasDiffer(), Serving: s.serving(),
		Waits: waits, Cluster: s.node.Folder().Cluster, Level: s.machine.Level(), Knows: s.machine.Knows(), Members: s.seen(),
		Name: s.config.Name, Place: s.config.Place, Version: process.Version(), Raft: s.node.Status(),
		Applications: applicationProblems(v1alpha1.List[*v1alpha1.Application](s.machine.View().Lookup())),
		Held:         s.held(), Outages: s.outages(s.machine.View().Lookup()),
		Reconciling: s.machine.View().Ownership().Reconciling(), Revision: s.machine.Revision(),
		Feeds: s.feeds.ReportShared(reports.Withheld().Kinds), Peers: s.follower.Status(), PeerCenters: centers,
		Clusters: s.clusterStatus(), Certificates: s.certificateProblems(), Stores: s.storeStatuses(),
		Plans: s.planStatuses(), Recoveries: s.recoveryStatuses(), FailingEntries: s.failingEntries(), LoadTest: s.activeLoadTest(),
		Changes: changecontrol.Summarize(s.machine.View().Lookup(), time.Now()),
		Timing:  s.timing(),
	}
}

// seen returns all servers as this one sees them, if it leads.
func (s *Core) seen() []Member {
	r := s.leaderTerm.Load()
	if r == nil {
		return nil
	}
	var all []Member
	for _, m := range s.memberStates(r.began) {
		all = append(all, memberOf(m))
	}
	slices.SortFunc(all, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// Held explains why clusters that were silent for longer than keepFor are not withdrawn.
type Held = overview.Held

// held uses the controller's own result if this server leads, and the status of the Estate object if not.
func (s *Core) held() *Held {
	if h := s.controller.Held(); h != nil {
		return &Held{Reason: h.GetReason(), Message: h.GetMessage()}
	}
	estate, ok := s.machine.View().Estate()
	if !ok || s.leaderTerm.Load() != nil {
		return nil
	}
	c := meta.FindStatusCondition(estate.Status.Conditions, v1alpha1.ConditionWithdrawalsHeld)
	if c != nil && c.Status == metav1.ConditionTrue {
		return &Held{Reason: c.Reason, Message: c.Message}
	}
	return nil
}
