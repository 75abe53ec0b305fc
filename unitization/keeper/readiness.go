package keeper

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// ready returns an error while the database doesn't answer. It doesn't depend on orders, because the agent must reach a keeper that has none.
func (m *member) ready() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.down != nil:
		return m.down
	case !m.answered || m.silence > 0 || m.stopping:
		return errors.New("the database doesn't answer")
	}
	return nil
}

// readable returns an error unless the database answers, and serves the reads of applications.
func (m *member) readable() error {
	if err := m.ready(); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch admission := m.admission(); {
	case admission.RefusesReads != "":
		return errors.New("the database refuses the reads of applications: " + admission.RefusesReads)
	case !admission.Known && m.server != nil && !m.role.Open: // a server that the keeper starts refuses reads at first
		return errors.New("the keeper doesn't know whether the database serves reads: see the checks in /status")
	}
	return nil
}

// writable returns an error unless the member is open, and the driver has found nothing that stops the writes of applications.
func (m *member) writable() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.role.Open {
		return errors.New("closed")
	}
	if why := m.refusesWrites(); why != "" {
		return errors.New("open, but applications can't write: " + why)
	}
	return nil
}

// refusesWrites returns what stops the writes of applications even at an open member, or an empty string. The caller holds the lock.
func (m *member) refusesWrites() string {
	admission := m.admission()
	return cmp.Or(admission.RefusesWrites, admission.RefusesReads)
}

// admission returns the driver's last finding, unless it is out of date. The step that opens a member admits applications, so a finding from
// before it must not delay a switchover. The caller holds the lock.
func (m *member) admission() fence.Admission {
	if time.Since(m.inspected) > stepLimit || m.role.Open && m.inspectedEra != m.era {
		return fence.Admission{}
	}
	return m.evidence.Admission
}

// healthPage answers every method, because HAProxy checks with OPTIONS by default.
func healthPage(check func() error, good string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if err := check(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = fmt.Fprintln(w, good)
	}
}
