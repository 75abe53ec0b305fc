package server

import (
	"google.golang.org/grpc"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/internal/controllers"
	"pentad.dev/pentad/federation/internal/reconcile"
	"pentad.dev/pentad/federation/server/internal/handlers"
)

// openControllers opens the controllers of the kinds that act.
func (s *Core) openControllers() {
	env := s.observer.Env(s.controller.Connected, s.contacts.Load)
	s.controllers = reconcile.New(reconcile.Config{Machine: s.machine, Propose: s.proposeHere, Log: s.log, Env: env}, controllers.All())
}

// phases counts the objects of the kinds that act, by kind and phase.
func (s *Core) phases() map[[2]string]int {
	counts, view := map[[2]string]int{}, s.machine.View()
	for _, c := range s.controllers {
		view.Range(c.Kind.Name, "", func(o *intent.Object) bool {
			p, _ := v1alpha1.ProgressOf(o.Declared())
			counts[[2]string{o.Kind, p.Phase}]++
			return true
		})
	}
	return counts
}

// heartbeats requires the open controllers.
func (s *Core) heartbeats() *handlers.Heartbeats {
	return &handlers.Heartbeats{
		Replica:     s.replica,
		Controllers: s.controllers,
		About:       s.observer.About,
		IsLeader:    s.node.IsLeader,
		Leader: func() *grpc.ClientConn {
			name, _, _ := s.node.Leader()
			if leader := s.peers.get(name); leader != nil {
				return leader.conn
			}
			return nil
		},
	}
}
