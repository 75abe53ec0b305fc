package consul

import "pentad.dev/pentad/process/planted"

// faults break rules on purpose, for tests. They work only in builds with the tag planted.
type faults struct {
	// trustFiltered takes an answer for complete although ACLs have filtered it (rule 10).
	trustFiltered planted.Fault
	// streaming lets Consul answer health queries from its streaming backend, which doesn't say that it has filtered (rule 10).
	streaming planted.Fault
	// ignoreLowerIndex goes on after Consul's index has gone back (rule 15).
	ignoreLowerIndex planted.Fault
}
