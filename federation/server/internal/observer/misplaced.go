package observer

import (
	"fmt"
	"sync"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/reason"
)

// reportedFor is how long the status shows a refusal.
const reportedFor = 30 * time.Second

// misplaced records the declared clusters whose agent or relays request permits for another center. Their feeds work, so nothing else
// shows the mistake. A refused process keeps trying all servers in turn. The zero value is ready to use.
type misplaced struct {
	mu   sync.Mutex
	last map[string]wrongCenter
}

type wrongCenter struct {
	name string
	at   time.Time
}

func (m *misplaced) note(cluster, center string, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.last == nil {
		m.last = map[string]wrongCenter{}
	}
	m.last[cluster] = wrongCenter{center, now}
}

// failures describes a recent refusal, if there was one.
func (m *misplaced) failures(c *v1alpha1.Cluster, now time.Time) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	last := m.last[c.Name]
	if now.Sub(last.at) > reportedFor || last.name == c.Spec.Center {
		return nil
	}
	return []string{fmt.Sprintf(reason.NoPermitsText+" a relay or the agent gets none, "+
		"because it has center %.63q, but the Cluster is in %q: "+
		"correct center in its configuration or Helm values", last.name, c.Spec.Center)}
}

// NoteMisplaced records that a process of a cluster has requested permits for the wrong center.
func (s *Observer) NoteMisplaced(cluster, center string) {
	s.misplaced.note(cluster, center, time.Now())
}
