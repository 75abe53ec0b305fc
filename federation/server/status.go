package server

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/server/internal/handlers"
	"pentad.dev/pentad/process"
)

func (s *Core) status() Status {
	status := s.observer.Status()

	status.Name = s.config.Name
	status.Place = s.config.Place
	status.Version = process.Version()
	status.Timing = s.timing()
	status.Certificates = s.issuing.Problems()
	if err := s.enrolment.pending(); err != nil {
		status.Waits = err.Error()
	}

	status.Cluster = s.node.Folder().Cluster
	status.Raft = s.node.Status()
	status.Members = s.seen()
	status.Differ = s.replicasDiffer()
	status.Peers = s.follower.Status()
	status.PeerCenters = map[string]string{}
	for _, p := range s.known() {
		status.PeerCenters[p.Name] = p.Center
	}

	status.Level = s.machine.Level()
	status.Knows = s.machine.Knows()
	status.BelowLevel = s.belowLevel()
	status.Held = s.held()
	if pause, ok := s.paused(); ok {
		status.Paused = &pause
	}

	return status
}

// seen returns all servers as this one sees them, if it leads.
func (s *Core) seen() []Member {
	r := s.leaderTerm.Load()
	if r == nil {
		return nil
	}
	var all []Member
	for _, m := range s.memberStates(r.began) {
		all = append(all, handlers.MemberOf(m))
	}
	slices.SortFunc(all, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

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
