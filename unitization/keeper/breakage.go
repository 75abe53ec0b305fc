package keeper

import "pentad.dev/pentad/process/planted"

// breakage is a set of rules that a test breaks on purpose.
type breakage struct {
	// lowerToken accepts an order with a lower token.
	lowerToken planted.Fault
	// earlierStep accepts an earlier step of the same token.
	earlierStep planted.Fault
	// otherPrimary accepts the same token with another primary.
	otherPrimary planted.Fault
	// noClaim opens a member that no order has promoted.
	noClaim planted.Fault
	// claimSurvives opens a former primary that has followed another member since.
	claimSurvives planted.Fault
	// discardsUnderZero lets Follow remove writes before the first switchover.
	discardsUnderZero planted.Fault
	// discardsStray lets Follow remove the writes of a member that was promoted by hand.
	discardsStray planted.Fault
	// blind leaves a member open that was promoted by hand.
	blind planted.Fault
	// staysObeyed doesn't notice that the primary has closed.
	staysObeyed planted.Fault
	// reportsEarly reports a stored token as the end of its step.
	reportsEarly planted.Fault
	// unlocksEarly releases the token file after the token is stored (rule 24 of stores).
	unlocksEarly planted.Fault
	// actsFirst calls the driver before the token is on disk.
	actsFirst planted.Fault
	// anyPermit opens under a permit with another token or primary.
	anyPermit planted.Fault
	// armsLate sets the fuse only after the database has opened.
	armsLate planted.Fault
	// disarmsEarly stops the fuse when a Fence begins.
	disarmsEarly planted.Fault
	// ignoresPromises lets a primary halt although all members promise (STORE-58).
	ignoresPromises planted.Fault
	// onePromise takes the promise of one member for a permit (STORE-58).
	onePromise planted.Fault
	// promisesAlways promises whatever the newest order is (STORE-58).
	promisesAlways planted.Fault
	// fencesEarly reports a fence while a promise lasts (STORE-59).
	fencesEarly planted.Fault
	// staysInFence lets a failed primary report its fence (STORE-63).
	staysInFence planted.Fault
}
