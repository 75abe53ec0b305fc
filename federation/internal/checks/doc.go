// Package checks turns load reports and query results into verdicts for shifts, rollouts, recoveries and load tests.
//
//	load reports ─▶ Calls ─▶ shift.Trial ─────────────────────▶ verdict
//	Record ─▶ agents ─▶ Report ─▶ Results ─▶ Queries.Judge ─▶ verdict
//
// The statistics are in unitization/shift, which is pure and can't read feeds. A TrafficShift passes its calls and
// results to a shift.Watch, because its windows follow the steps of the ramp.
//
// Each kind chooses its own windows and places, and its state machine decides what a verdict causes. These differ on
// purpose. For example, errors in all centers stop a load test, but they don't roll a shift back.
package checks
