package shed

import "pentad.dev/pentad/process/planted"

// faults break the rules of docs/contributing/rules/shedding.md, so that tests can show that they notice.
type faults struct {
	// shares breaks rule 1: no request waits, and each importance may use a share of the limit.
	shares planted.Fault
	// arrivalOrder breaks rule 1: waiting requests go in the order of their arrival.
	arrivalOrder planted.Fault
	// noLook breaks rule 2: a cut stays although latency did not follow it.
	noLook planted.Fault
	// oneMethod breaks rule 3: all methods share one usual latency.
	oneMethod planted.Fault
}
