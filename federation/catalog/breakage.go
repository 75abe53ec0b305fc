package catalog

import "pentad.dev/pentad/process/planted"

// breakage is a set of rules that a test breaks on purpose, to show that the tests detect it. Production code never
// sets one. The zero value keeps every rule.
type breakage uint64

const (
	// breakAbsence removes everything that a delta doesn't name, as if it were a reset.
	breakAbsence breakage = 1 << iota
	// breakReset makes a reset remove everything that it doesn't name from all feeds of the cluster.
	breakReset
	// breakPlace uses clusters without a Cluster object.
	breakPlace
	// breakSilent withdraws silent clusters, as if a lost link meant dead workloads.
	breakSilent
	// breakOldest resolves a conflict in favour of the first cluster by name.
	breakOldest
	// breakOneSided reports a conflict only to the clusters that lost it.
	breakOneSided
	// breakReject drops the previous value of a key if its new value can't be read.
	breakReject
	// breakTouch ignores that a Cluster object affects services.
	breakTouch
	// breakShared changes a merged service in place.
	breakShared
	// breakPolicy doesn't update the old service if a policy changes to another one.
	breakPolicy
	// breakOwnership ignores that an Ownership record affects services.
	breakOwnership
	// breakPlain makes a service plain while one of the two records of its Unitization is missing.
	breakPlain
	// breakUnit includes the endpoints of all units in a cell.
	breakUnit
	// breakCenter includes the clusters of all centers in a cell.
	breakCenter
	// breakSelector includes all clusters of a center in a cell.
	breakSelector
	// breakExpired never withdraws a cluster.
	breakExpired
	// breakHeard withdraws an expired cluster although the holder hears it.
	breakHeard
	// breakOwn also withdraws the holder's own cluster.
	breakOwn
	// breakLiveness ignores that a Liveness record affects services.
	breakLiveness
	// breakNamespace takes services that spec.allow does not have.
	breakNamespace
	// breakRange takes endpoints that spec.allow does not have.
	breakRange
	// breakAge believes any age of an export.
	breakAge
	// breakNetwork takes the endpoints of all networks.
	breakNetwork
	// breakLost treats the endpoints of a lost registry like live ones.
	breakLost
	// breakUnmark keeps an endpoint inside a registry, or lost, although another source names it.
	breakUnmark
)

func (b breakage) has(rule breakage) bool { return planted.Enabled && b&rule != 0 }
