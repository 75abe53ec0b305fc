//go:build e2e

package versions

import (
	"testing"

	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/federation/level"
)

// The upgrade that the manual describes, once, while a TrafficShift runs. It judges no call by its time, so it also passes on a busy machine.
func TestARollingUpgradeLosesNoWrite(t *testing.T) {
	e := start(t)
	e.thereAndBack()
	rightsAreKept := e.issueCertificates()
	e.beginShift()
	e.replaceServers(e.today, "hz-a", "sh-a")
	e.works()
	e.replaceServers(e.today, "sz-a")
	e.replaceRelays(e.today)
	e.replaceAgents(e.today)
	e.levelReaches(level.Known)
	e.endShift()
	rightsAreKept()
	e.works()
	e.calls.goOn()
	primaries := e.stopWorkloads()
	e.calls.read(func(record.Request) {})
	e.calls.eachWriteIsStoredOnce(primaries)
}

// One estate goes through all orders of an upgrade. It begins as the released build, under load.
func TestBothBuildsRunInOneEstate(t *testing.T) {
	e := start(t)
	e.order("one server is upgraded and taken back", func() {
		e.replaceServers(e.today, "sz-a")
		e.works()
		e.replaceServers(e.released, "sz-a")
	})
	var backup string
	e.order("servers are upgraded first, then relays, then agents", func() {
		e.replaceServers(e.today, "hz-a", "sh-a")
		e.restartServers()
		e.works()
		e.replaceServers(e.today, "sz-a")
		e.works()
		e.pause()
		e.replaceRelays(e.today)
		e.replaceAgents(e.today)
		e.heldByPause()
		backup = e.backup("hz-a")
	})
	e.order("everything is taken back before the level rises", func() {
		e.replaceServers(e.released, e.centers()...)
		e.replaceRelays(e.released)
		e.replaceAgents(e.released)
		e.resume()
	})
	e.order("agents and relays are upgraded first, then servers", func() {
		e.replaceAgents(e.today)
		e.register("hz-a")
		if e.releasedLevel < 4 {
			e.exported("hz-a", false, "tcp")
		} else {
			e.exported("hz-a", true, "tcp", "udp")
		}
		e.replaceRelays(e.today)
		e.works()
		e.replaceServers(e.today, e.centers()...)
		e.levelReaches(level.Known)
		e.exported("hz-a", true, "tcp", "udp")
		e.works()
	})
	e.order("the released build comes back after the level rose", func() {
		e.oldServerStops("sz-a")
		e.oldRelayIsRefused("hz-a")
	})
	primaries := e.stopWorkloads()
	e.calls.allGood("the workloads stopped")
	e.calls.eachWriteIsStoredOnce(primaries)
	e.snapshots(backup)
}
