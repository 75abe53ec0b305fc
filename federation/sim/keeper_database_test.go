package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/fence"
)

// beatEvery is the time between two writes to a store, and between two rounds of its replication.
const beatEvery = 250 * time.Millisecond

// record is an entry in the log of a database. No two have the same id.
type record struct{ token, id uint64 }

// history is the log of a database. Members share its memory, so it may only be appended to after slices.Clip.
type history []record

// contains reports whether h begins with other.
func (h history) contains(other history) bool {
	n := len(other)
	return n == 0 || n <= len(h) && h[n-1] == other[n-1]
}

func (h history) position() fence.Position {
	if len(h) == 0 {
		return fence.Position{}
	}
	return fence.Position{Epoch: h[len(h)-1].token, Index: uint64(len(h))}
}

// database is the model of one member's data, with synchronous replication as the driver postgres sets it up.
type database struct {
	data history
	open bool

	// A standby copies from source. Its primary counts it only if under is the primary's token.
	source string
	under  uint64

	// A primary's commits wait for needs members of voters, and for none of them until token is confirmed.
	token     uint64
	confirmed bool
	needs     int
	voters    []string
	// waiting has the lengths of the log at which commits wait.
	waiting []int
}

// store is a Store with its machines, and with what the oracle knows about it.
type store struct {
	*keepers
	name string
	// first is the Store as it was created.
	first    *v1alpha1.Store
	machines map[string]*machine
	rnd      *rand.Rand
	records  uint64
	// waitsAtFirst says that the operator's own settings, which apply under the token 0, wait for a standby.
	waitsAtFirst bool

	account
}

func (k *keepers) newStore(name string) *store {
	s := &store{keepers: k, name: name, machines: map[string]*machine{}, rnd: rand.New(rand.NewPCG(k.seed, sum([]byte(name))))}
	s.waitsAtFirst = s.rnd.IntN(2) == 0

	for _, center := range k.layout.centers {
		s.machines[center] = s.newMachine(center)
	}
	return s
}

// write writes to every open member until ctx ends. So an application may be on either side of any cut.
func (k *keepers) write(ctx context.Context) {
	await(ctx, beatEvery, func() bool {
		k.locked(func() {
			for _, s := range k.all {
				s.beat()
			}
		})
		return false
	})
}

// beat writes last, so a primary that fails usually has a write that no standby has.
func (s *store) beat() {
	for _, center := range s.layout.centers {
		m := s.machines[center]
		m.sicken()
		if m.streams() && s.rnd.IntN(4) > 0 {
			m.data = slices.Clip(s.machines[m.source].data)
		}
	}

	for _, center := range s.layout.centers {
		m := s.machines[center]
		m.suspect()
		if !m.open {
			continue
		}

		m.add()
		m.waiting = append(m.waiting, len(m.data))
		for len(m.waiting) > 0 && m.confirmed && m.copied(m.waiting[0]) {
			s.acknowledge(m.data[:m.waiting[0]])
			m.waiting = m.waiting[1:]
		}
	}
	s.checkProgress()
}

func (m *machine) add() {
	m.records++
	m.data = append(m.data, record{m.token, m.records})
}

// reaches reports whether the network lets two machines talk.
func (m *machine) reaches(other *machine) bool {
	m.net.mu.Lock()
	defer m.net.mu.Unlock()
	return !m.net.blocked(m.host, other.host) && !m.net.blocked(other.host, m.host)
}

func (m *machine) sees(other *machine) bool { return other.answers() && m.reaches(other) }

func (m *machine) streams() bool {
	source := m.machines[m.source]
	return source != nil && m.answers() && m.sees(source) && source.data.contains(m.data)
}

// votes reports whether the member acknowledges the commits of a primary.
func (m *machine) votes(primary *machine) bool {
	named := slices.Contains(primary.voters, m.center) && m.under == primary.token
	return named && m.source == primary.center && m.streams()
}

// copied reports whether enough standbys have the primary's log up to a length.
func (m *machine) copied(length int) bool {
	have := 0
	for _, center := range m.voters {
		if standby := m.machines[center]; standby.votes(m) && len(standby.data) >= length {
			have++
		}
	}
	return have >= m.needs
}
