// Package controllers lists the kinds that act. Each has a package below this one. See docs/contributing/kinds.md.
package controllers

import (
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers/application"
	"pentad.dev/pentad/federation/internal/controllers/entry"
	"pentad.dev/pentad/federation/internal/controllers/failover"
	"pentad.dev/pentad/federation/internal/controllers/loadtest"
	"pentad.dev/pentad/federation/internal/controllers/recovery"
	"pentad.dev/pentad/federation/internal/controllers/recoveryplan"
	"pentad.dev/pentad/federation/internal/controllers/registry"
	"pentad.dev/pentad/federation/internal/controllers/removal"
	"pentad.dev/pentad/federation/internal/controllers/trafficshift"
)

// All returns the kinds that act.
func All() []*contract.Any {
	return []*contract.Any{
		trafficshift.Kind.Any(),
		recovery.Kind.Any(),
		recoveryplan.Kind.Any(),
		removal.Kind.Any(),
		registry.Kind.Any(),
		entry.Kind.Any(),
		application.Kind.Any(),
		loadtest.Kind.Any(),
		failover.Kind.Any(),
	}
}
