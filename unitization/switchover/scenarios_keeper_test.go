package switchover

// keeperScenarios lists the scenarios with keepers. A member that takes no step looks like one that is cut off, so only the scenarios that
// check liveness need cuts.
func keeperScenarios() []scenario {
	trio := scenario{active: "a", primary: "a", keepers: true, members: 3, synchronous: true, ticks: 1, writes: 1}
	pair := scenario{active: "a", primary: "a", keepers: true, members: 2, ticks: 1, writes: 1}
	elects := scenario{active: "a", primary: "a", keepers: true, elects: true, members: 3, synchronous: true, ticks: 1}
	to := func(mode Mode, center string) Request {
		return Request{Mode: mode, AcceptDataLoss: true,
			Moves: []MoveRequest{{Unitization: "users", Unit: "u", ToCenters: []string{center}, ToPrimary: center}}}
	}
	moved, taken := to(Planned, "b"), to(Disaster, "b")
	confirming := func(fact Fact) Request {
		r := taken
		r.Facts = map[string]Fact{"s": fact}
		return r
	}
	after := func(phase Phase) map[int]Phase { return map[int]Phase{1: phase} }
	// alone is a Disaster that goes on without a standby, and accepts no loss.
	alone := func(center string) Request {
		return Request{Mode: Disaster, Stores: []StoreRequest{{"s", center}}, WithoutStandby: []string{"s"}}
	}
	accepting := func(r Request) Request {
		r.AcceptDataLoss = true
		return r
	}
	syncPair := pair
	syncPair.synchronous, syncPair.holdsPermit, syncPair.resyncs = true, true, true
	return []scenario{
		with(syncPair, "a pair, the old side cut off for good", func(c *scenario) {
			c.resyncs, c.cuts, c.forGood, c.liveness = false, 1, true, true
			c.aborts, c.abortsWhenCut, c.waits = 1, true, after(PhaseAborted)
		}, alone("b"), alone("b")),
		with(syncPair, "a pair, and a second disaster that accepts no loss", func(c *scenario) { c.waits = after(PhaseDone) }, alone("b"), alone("a")),
		with(syncPair, "a pair, and a second disaster that supersedes", func(c *scenario) { c.waits = after(PhaseCommitted) },
			alone("b"), superseding("x", accepting(alone("a")))),
		with(syncPair, "a pair without its standby", func(c *scenario) { c.slows, c.hangs, c.crashes = 1, 1, 1 }, alone("a")),
		with(trio, "three members, and one goes on", func(c *scenario) { c.holdsPermit, c.resyncs = true, true }, accepting(alone("b"))),
		with(trio, "keepers, without faults", func(c *scenario) { c.liveness = true }, moved),
		with(trio, "keepers, the old side cut off for good", func(c *scenario) {
			c.holdsPermit, c.cuts, c.forGood, c.liveness = true, 1, true, true
			c.aborts, c.abortsWhenCut, c.waits = 1, true, after(PhaseAborted)
		}, taken, taken),
		with(pair, "keepers, aborted, and made again", func(c *scenario) {
			c.aborts, c.slows, c.hangs, c.crashes, c.waits = 1, 1, 1, 1, after(PhaseAborted)
		}, moved, moved),
		with(trio, "keepers, a disaster with a long step", func(c *scenario) { c.holdsPermit, c.slows = true, 1 }, taken),
		with(trio, "keepers, two disasters", func(c *scenario) { c.holdsPermit, c.writes, c.waits = true, 2, after(PhaseOpened) },
			taken, superseding("x", to(Disaster, "a"))),
		with(pair, "keepers, the old primary was powered off", func(c *scenario) {
			c.lossy, c.crashes, c.hangs, c.slows, c.writes = true, 1, 1, 1, 2
		}, confirming(PoweredOff)),
		with(trio, "keepers, the glass is broken", func(*scenario) {}, confirming(BreakGlass)),
		with(pair, "keepers, restored", func(c *scenario) { c.losses, c.after, c.hangs = 1, 1, 1 }, moved),
		with(elects, "a store elects, the old side cut off for good", func(c *scenario) { c.cuts, c.forGood, c.liveness = 1, true, true }, taken),
		with(elects, "a store elects, late calls", func(c *scenario) {
			c.aborts, c.hangs, c.slows, c.waits = 1, 1, 1, after(PhaseAborted)
		}, moved, taken),
		with(elects, "a store elects, restored", func(c *scenario) { c.losses, c.after, c.hangs = 1, 1, 1 }, moved),
	}
}

// keeperPlants breaks the rules of keepers and their drivers. The numbers are those of the rules of stores.
func keeperPlants() []plant {
	const (
		afterFence = "after the evidence of its fence"
		discarded  = "an acknowledged write is discarded"
	)
	e := scenarioNamed
	again, long, two := e("keepers, aborted, and made again"), e("keepers, a disaster with a long step"), e("keepers, two disasters")
	off, glass, late := e("keepers, the old primary was powered off"), e("keepers, the glass is broken"), e("a store elects, late calls")
	const unprotected = "no majority has an acknowledged write"
	second := e("a pair, and a second disaster that accepts no loss")
	return []plant{
		{"stores 47", "a store opens without a standby, and is not degraded", second, brokenGuaranteeKept, 0, unprotected},
		{"stores 47", "the order to wait for standbys ends the degradation", second, brokenGuaranteedAtOnce, 0, unprotected},
		{"stores 47", "a primary reports its token before a majority has it", second, 0, brokenOpenReportedAlone, unprotected},
		{"stores 24", "the lock is released when the token is stored", again, 0, brokenLockReleased, afterFence},
		{"stores 24", "a cancelled promotion outlives the fence", again, 0, brokenPromotionOutlives, afterFence},
		{"stores 21", "a closed member reports the fence before its step has ended", long, 0, brokenReportBeforeEnd, lost},
		{"stores 5", "a fenced member goes on copying", long, 0, brokenFenceKeepsCopying, lost},
		{"stores 21", "a member follows, and stays open", glass, 0, brokenFollowLeavesOpen, afterFence},
		{"stores 13", "a member discards writes before the new primary is open", off, 0, brokenDiscardEarly, discarded},
		{"stores 29", "a member deletes its data before it has the new copy", two, 0, brokenDiscardBeforeCopy, lost},
		{"stores 4", "a write is acknowledged before the new token is copied", two, 0, brokenAcknowledgedBeforeToken, lost},
		{"stores 2", "an old primary restarts open", off, 0, brokenRestartsOpen, afterFence},
		{"stores 2", "a server signs Open without a linearizable read", off, 0, brokenStaleSigner, afterFence},
		{"stores 2", "a signature is valid after the keeper's restart", off, 0, brokenSignatureOutlives, afterFence},
		{"stores 17", "a member without a quorum reports the fence", late, 0, brokenFenceWithoutQuorum, afterFence},
		{"stores 17", "a transaction doesn't compare the key", late, 0, brokenKeyNotCompared, afterFence},
		{"stores 17", "a late grant names a role that still exists", late, 0, brokenLateGrant, afterFence},
	}
}
