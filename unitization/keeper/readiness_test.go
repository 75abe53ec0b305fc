package keeper

import (
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/link"
)

func TestReadinessRestsOnWhatApplicationsCanDo(t *testing.T) {
	serves, refuses := fence.Admission{Known: true}, fence.Admission{Known: true, RefusesReads: "offline"}
	for name, c := range map[string]struct {
		found                 fence.Admission
		age                   time.Duration
		steps                 uint64
		open, ready, writable bool
	}{
		"a standby":              {found: serves, steps: 1, ready: true},
		"a member that returns":  {found: refuses},
		"no finding":             {},
		"an old finding":         {found: serves, age: time.Hour},
		"a primary":              {found: serves, open: true, ready: true, writable: true},
		"a primary, just opened": {found: refuses, steps: 1, open: true, ready: true, writable: true},
		"a primary, offline":     {found: refuses, open: true},
		"a primary, read-only":   {found: fence.Admission{Known: true, RefusesWrites: "a default"}, open: true, ready: true},
	} {
		m := &member{
			server: &server{}, answered: true, role: link.Role{Open: c.open}, era: c.steps,
			evidence: fence.Evidence{Admission: c.found}, inspected: time.Now().Add(-c.age),
		}
		if ready, writable := m.readable(), m.writable(); (ready == nil) != c.ready || (writable == nil) != c.writable {
			t.Errorf("%s: got %v and %v, want ready %v and writable %v", name, ready, writable, c.ready, c.writable)
		}
	}
}
