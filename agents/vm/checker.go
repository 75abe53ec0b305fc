package vm

import (
	"context"
	"log/slog"
	"net/netip"
)

// Checker runs health checks for other sources, with the same limits and thresholds as for the instances in a file.
type Checker struct{ slots *slots }

// NewChecker returns a Checker. All its checks share one limit on how many run at once.
func NewChecker(log *slog.Logger) *Checker {
	return &Checker{slots: newSlots(affordable(defaultChecks), log)}
}

// Target is an instance to check.
type Target struct {
	Service string
	Address netip.AddrPort
	// Check must have its interval, timeout and thresholds.
	Check Check
	// Known says that the instance was checked before. Healthy is the result from then, which holds until a threshold is reached.
	Known, Healthy bool
}

// Run checks an instance until ctx ends. It calls report with the first verdict, and with each change.
func (c *Checker) Run(ctx context.Context, t Target, report func(healthy bool)) {
	m := monitor{check: t.Check, service: t.Service, target: t.Address.String(), known: t.Known, healthy: t.Healthy, slots: c.slots}
	m.run(ctx, func(v verdict) { report(v.healthy) })
}
