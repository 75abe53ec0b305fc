//go:build e2e

package quorum

import "testing"

// Fixture is a real cluster for the tests with keepers. They are in another package, because the keeper imports this one.
type Fixture struct{ c *cluster }

// StartFixture starts the members a, b and c, with a role for writers.
func StartFixture(t *testing.T) Fixture { return Fixture{startCluster(t, "abc", appWriters)} }

func (f Fixture) Config(member int) Config { return f.c.members[member].driver.cfg }

func (f Fixture) Isolate(member int) { f.c.isolate(f.c.members[member]) }

func (f Fixture) Heal() { f.c.isolate(nil) }

// Writes reports whether the application can write through a member.
func (f Fixture) Writes(member int) bool {
	return writes(f.c.t, f.c.connect(f.c.members[member], "app"))
}

var Must, Eventually = must, eventually
