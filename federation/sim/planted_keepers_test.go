//go:build planted

package sim

import (
	"math/rand/v2"
	"time"

	"pentad.dev/pentad/federation/internal/controllers/failover"
	evidence "pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/keeper"
	"pentad.dev/pentad/unitization/switchover"
)

func init() {
	add := func(rule, name string, in shape, breaks func(string) func(), bug string, e episode) {
		plants = append(plants, plant{
			rule: rule, name: name, soon: true, shape: in, during: during(breaks, bug), faults: episodes(e), length: 10 * time.Minute,
		})
	}
	always := func(faults ...fault) episode { return func(*rand.Rand) []fault { return faults } }
	ofPrimary := func(k kind) fault { return fault{Kind: k, On: thePrimary, For: time.Minute} }

	add("stores 47", "a pair goes on alone, and is not degraded", pair, switchover.Plant, "brokenGuaranteeKept", bothOfAPair)
	add("stores 58", "promises are no permit", trio, keeper.Plant, "ignoresPromises", always(ofPrimary(serversDown)))
	add("stores 58", "one member's promise is a permit", trio, keeper.Plant, "onePromise", onlyOneStandbyHearsThePrimary)
	add("stores 58", "a fenced member promises", trio, keeper.Plant, "promisesAlways", disasterBehindACut)
	add("stores 59", "a fence is reported while a promise lasts", trio, keeper.Plant, "fencesEarly", disasterBehindACut)
	add("stores 60", "a new member's fence ends the promises", pair, switchover.Plant, "brokenNewcomerTrusted", newcomerTakesOver)
	add("stores 61", "a degraded store fails over", pair, failover.Plant, "movesDegraded", bothOfAPair)
	add("stores failover", "a disarmed store fails over", trio, failover.Plant, "staysArmed",
		always(ofPrimary(disarm), fault{Kind: machineDies, On: thePrimary, At: 5 * time.Second, For: 30 * time.Second}))
	add("stores 62", "a silent keeper is a failed primary", trio, evidence.Plant, "needsNoWitness", always(ofPrimary(agentAway)))
	add("stores 63", "a failed primary reports its fence", trio, keeper.Plant, "staysInFence", always(ofPrimary(crashLoop)))
	add("stores failover", "the region doesn't count", trio, failover.Plant, "ignoresRegions", always(ofPrimary(machineDies)))
	add("stores failover", "a fourth failover runs within an hour", trio, failover.Plant, "ignoresLimit", always(ofPrimary(machineDies)))
	add("stores failover", "a failover doesn't wait until the store is whole", trio, failover.Plant, "ignoresAbsent", always(
		fault{Kind: machineDies, On: "hz-a", For: 30 * time.Second},
		fault{Kind: linkCut, On: "hz-a", To: "hz-b", At: 25 * time.Second, For: time.Minute},
		fault{Kind: machineDies, On: "hz-b", At: 50 * time.Second, For: 35 * time.Second}))
	add("stores failover", "a unit's stores fail over one by one", twoStores, failover.Plant, "ignoresSiblings",
		always(ofPrimary(machineDies)))

	plants = append(plants, plant{
		rule: "stores Keep", name: "a guard with isolation Keep stops", soon: true, shape: keptUnit, length: 10 * time.Minute,
		guard:  func(c *guard.Config) { unlessKept(c.Plant, "brokenKeepStops") },
		faults: episodes(always(ofPrimary(serversDown))),
	})
}
