//go:build e2e

package mysql

import "pentad.dev/pentad/process/planted"

// Plant breaks a rule in a driver. The tests with real servers are in another package, because they import the package local.
func Plant(d *Driver, fault string) {
	*map[string]*planted.Fault{
		"ignoreRelayLog": &d.faults.ignoreRelayLog, "keepSemiSync": &d.faults.keepSemiSync, "killLeaderSoon": &d.faults.killLeaderSoon,
		"startOpen": &d.faults.startOpen, "alwaysTruncate": &d.faults.alwaysTruncate, "skipReclaim": &d.faults.skipReclaim,
	}[fault] = true
}
