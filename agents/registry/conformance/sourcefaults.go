package conformance

import (
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/agents/registry"
)

// confirmAfter is the time after which the reader asks again about a large removal (rule 12).
const confirmAfter = 2 * time.Second

// checkHalfGone checks that a large removal arrives, but only after the registry has confirmed it (rule 12).
func (s *Scene) checkHalfGone() {
	staying, going := s.Instances(1, 2, 3, 4, 5, 6), s.Instances(7, 8, 9, 10, 11, 12)
	payments := s.register("payments", going...)
	orders := s.started(staying...)
	s.Want(payments, going...)
	s.Server.Deregister(s.t, payments, going...)
	s.Want(payments)
	if s.spy.readsOf(payments) == 0 {
		s.violated("the service %s was removed without asking the registry again", payments)
	}
	s.Want(orders, staying...)
}

// checkFalseRemoval lets the watch report an empty service by mistake, as a restarting node of Nacos does. Read must contradict it (rule 12).
func (s *Scene) checkFalseRemoval() {
	orders := s.started(s.Instances(1, 2)...)
	s.Eventually(func() error {
		s.WantNoRemoval()
		s.spy.lastObserver().Service(orders, nil) // again and again, because an adapter that polls corrects it
		return errorIf(s.spy.readsOf(orders) < 2, "the reader has not asked twice about %s", orders)
	})
	s.WantNoRemoval()
	s.WantNoProblem()
}

// checkAgentRestart checks that a new agent goes on from the feed's last content (rules 9 and 11).
func (s *Scene) checkAgentRestart() {
	orders := s.started(s.Instances(1, 2, 3)...)
	created := s.Feed.Service(s.Service(orders)).GetCreatedUnixMs()
	s.Stop()
	s.Server.Deregister(s.t, orders, s.Instance(1))
	s.Server.Register(s.t, orders, s.Instance(4))
	restarted := time.Now()
	s.Start()
	s.Want(orders, s.Instances(2, 3, 4)...)
	s.WantGrace(restarted)
	if got := s.Feed.Service(s.Service(orders)).GetCreatedUnixMs(); got != created {
		s.violated("the export began at %d, but at %d after the restart", created, got)
	}
}

// checkCut checks that a registry that can't be reached is lost, not empty, and that the changes in the meantime arrive (rule 15).
func (s *Scene) checkCut(cut func(), expirer Expirer) {
	orders := s.started(s.Instances(1, 2, 3)...)
	cut()
	s.WantLost()
	s.Server.Deregister(s.t, orders, s.Instance(1))
	s.Server.Register(s.t, orders, s.Instance(4))
	if expirer != nil {
		expirer.Expire(s.t)
	}
	s.WantNoRemoval()
	s.Network.Heal()
	s.Want(orders, s.Instances(2, 3, 4)...)
	s.WantNoProblem()
	s.Server.Register(s.t, orders, s.Instance(5))
	s.Want(orders, s.Instances(2, 3, 4, 5)...)
	if removals := s.Feed.Removals(); len(removals) != 1 {
		s.violated("got the removals %v, want only the instance that was deregistered", removals)
	}
}

// checkRevoked checks that a client without the right to read removes nothing, not even after a restart of the agent (rule 10).
func (s *Scene) checkRevoked() {
	orders := s.started(s.Instances(1, 2)...)
	restore := sync.OnceFunc(s.Server.Revoke(s.t))
	defer restore()
	s.WantRefused()
	s.wantNoSecret()
	time.Sleep(s.Pace.Of(2 * confirmAfter))
	s.Start()
	s.WantRefused()
	if s.Reader.Status().Read { // the registry gives a filtered answer, so a removal would come after the grace
		time.Sleep(s.grace() + s.Pace.Of(2*confirmAfter))
	}
	s.WantNoRemoval()
	restore()
	s.Server.Register(s.t, orders, s.Instance(3))
	s.Want(orders, s.Instances(1, 2, 3)...)
	s.WantNoProblem()
	s.WantNoRemoval()
}

// checkNewCredentials checks that the old client goes on until a new one has read the registry (rule 17).
func (s *Scene) checkNewCredentials() {
	orders := s.started(s.Instance(1))
	right := s.Server.Credentials()
	wrong := registry.Credentials{Username: right.Username}
	if right.Password != "" {
		wrong.Password = "a-wrong-password"
	}
	if right.Token != "" {
		wrong.Token = "00000000-1111-2222-3333-444444444444"
	}
	s.credentials.Store(&wrong)
	s.Reader.Reopen()
	s.WantRefused()
	s.wantNoSecret()
	s.Server.Register(s.t, orders, s.Instance(2))
	s.Want(orders, s.Instances(1, 2)...)

	s.credentials.Store(&right)
	reopened := time.Now()
	s.Reader.Reopen()
	s.Eventually(func() error {
		return errorIf(s.spy.connectedSince(reopened).IsZero() || s.spy.clients() != 1, "%d clients are open, want only the new one", s.spy.clients())
	})
	s.Server.Register(s.t, orders, s.Instance(3))
	s.Want(orders, s.Instances(1, 2, 3)...)
	s.WantNoProblem()
	s.WantNoRemoval()
}

func (s *Scene) wantNoSecret() {
	s.t.Helper()
	credentials, problem := s.credentials.Load(), s.Reader.Status().Problem
	for _, secret := range []string{credentials.Password, credentials.Token} {
		if secret != "" && problem != nil && strings.Contains(problem.Error(), secret) {
			s.violated("the problem contains a password or a token")
		}
	}
}

// checkServerRestart checks that the reader goes on after a restart of a server that keeps its content.
func (s *Scene) checkServerRestart() {
	orders := s.started(s.Instances(1, 2)...)
	killed := time.Now()
	s.Server.Restart(s.t, false)
	s.Server.Register(s.t, orders, s.Instance(3))
	s.Want(orders, s.Instances(1, 2, 3)...)
	s.WantNoProblem()
	s.WantGrace(killed)
}

// checkEmptyRestart checks that instances have time to register again with a server that has lost them, and that the others go (rule 11).
func (s *Scene) checkEmptyRestart() {
	orders := s.started(s.Instances(1, 2)...)
	killed := time.Now()
	s.Server.Restart(s.t, true)
	// Give the adapter time for its empty answer. There may be none, because a missing root can be an error (rule 10).
	_ = poll(2*time.Second, func() error { return errorIf(s.spy.connectedSince(killed).IsZero(), "no connection") })
	s.Server.Register(s.t, orders, s.Instances(1, 3)...)
	s.Want(orders, s.Instances(1, 3)...)
	s.WantGrace(killed)
	s.WantNoProblem()
}
