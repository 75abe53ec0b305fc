package sim

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"
)

// keepersBegin is the time of the first fault in an estate with keepers. The stores are armed by then.
const keepersBegin = 45 * time.Second

// keeperFault is a kind of fault, with how often it occurs and the bounds of its duration.
type keeperFault struct {
	kind        kind
	weight      int
	least, most time.Duration
}

var keeperFaults = []keeperFault{
	{machineDies, 14, time.Second, 90 * time.Second},
	{centerDies, 6, time.Second, 90 * time.Second},
	{serverCrashes, 4, time.Second, time.Second},
	{crashLoop, 7, 3 * time.Second, 90 * time.Second},
	{serverHangs, 6, time.Second, 60 * time.Second},
	{keeperRestart, 8, 50 * time.Millisecond, 500 * time.Millisecond},
	{keeperAway, 3, 2 * time.Second, 30 * time.Second},
	{agentAway, 6, time.Second, 40 * time.Second},
	{centerCut, 8, time.Second, 90 * time.Second},
	{linkCut, 6, time.Second, 40 * time.Second},
	{linkFlaps, 3, 10 * time.Second, 40 * time.Second},
	{serversCut, 8, time.Second, 40 * time.Second},
	{serversDown, 5, 5 * time.Second, 3 * time.Minute},
	{leaderDies, 8, time.Second, 20 * time.Second},
	{plannedMove, 5, 10 * time.Second, 10 * time.Second},
	{disasterMove, 4, 20 * time.Second, 20 * time.Second},
	{forcedMove, 2, 20 * time.Second, 20 * time.Second},
	{editMembers, 5, 10 * time.Second, 10 * time.Second},
	{swapStandby, 2, 10 * time.Second, 10 * time.Second},
	{armAgain, 8, time.Second, time.Second},
	{disarm, 2, 10 * time.Second, 40 * time.Second},
}

// episode returns some faults that belong together. Their times count from its start.
type episode func(*rand.Rand) []fault

func newKeeperSchedule(seed uint64, length time.Duration) schedule {
	rnd := rand.New(rand.NewPCG(seed, 41))
	mix := []episode{
		oneFault, oneFault, oneFault, oneFault, oneFault, storm, storm, storm, storm, storm,
		disasterBehindACut, onlyOneStandbyHearsThePrimary, bothOfAPair, newcomerTakesOver,
	}

	s := schedule{Seed: seed, Length: length, Shape: []shape{trio, trio, pair, pair, twoStores}[rnd.IntN(5)]}
	s.Faults = episodes(mix...)(rnd, length)
	return s
}

// episodes returns a schedule of random episodes, with rests between them.
func episodes(mix ...episode) func(*rand.Rand, time.Duration) []fault {
	return func(rnd *rand.Rand, length time.Duration) (faults []fault) {
		for start := keepersBegin; start < length-settles; {
			end := start
			for _, f := range mix[rnd.IntN(len(mix))](rnd) {
				f.At += start
				f.For = min(f.For, length-settles-f.At)
				end = max(end, f.At+f.For)
				if f.For > 0 {
					faults = append(faults, f)
				}
			}
			start = end + from(rnd, 5*time.Second, 60*time.Second)
		}

		slices.SortStableFunc(faults, func(a, b fault) int { return cmp.Compare(a.At, b.At) })
		return faults
	}
}

func from(rnd *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(rnd.Int64N(int64(most-least)+1))
}

func oneFault(rnd *rand.Rand) []fault {
	total := 0
	for _, k := range keeperFaults {
		total += k.weight
	}
	i := 0
	for n := rnd.IntN(total); n >= keeperFaults[i].weight; i++ {
		n -= keeperFaults[i].weight
	}

	k := keeperFaults[i]
	f := fault{Kind: k.kind, For: from(rnd, k.least, k.most), On: thePrimary, Share: rnd.Float64()}
	switch {
	case k.kind == linkCut:
		f.To = aStandby
	case rnd.IntN(3) == 0, slices.Contains([]kind{plannedMove, disasterMove, editMembers, swapStandby}, k.kind):
		f.On = aStandby
	}
	return []fault{f}
}

// storm has faults that overlap, so that some hit a switchover.
func storm(rnd *rand.Rand) (faults []fault) {
	for range 3 + rnd.IntN(5) {
		f := oneFault(rnd)[0]
		f.At, f.For = from(rnd, 0, 40*time.Second), min(f.For, from(rnd, 5*time.Second, 40*time.Second))
		faults = append(faults, f)
	}
	return faults
}

// disasterBehindACut runs a Disaster while promises keep the primary open. A standby may get its fence late.
func disasterBehindACut(rnd *rand.Rand) []fault {
	late := from(rnd, time.Second, 22*time.Second)

	return []fault{
		{Kind: serversCut, On: thePrimary, For: 45 * time.Second},
		{Kind: serversCut, On: aStandby, For: late},
		{Kind: serversCut, On: aStandby, Share: 0.9, For: late},
		{Kind: disasterMove, On: aStandby, Share: rnd.Float64(), At: 3 * time.Second, For: 20 * time.Second},
	}
}

// onlyOneStandbyHearsThePrimary runs a Disaster that fences one member while another one still promises.
func onlyOneStandbyHearsThePrimary(rnd *rand.Rand) []fault {
	return []fault{
		{Kind: serversCut, On: thePrimary, For: 40 * time.Second},
		{Kind: serversCut, On: aStandby, For: from(rnd, 10*time.Second, 40*time.Second)},
		{Kind: forcedMove, On: aStandby, Share: 0.9, At: 3 * time.Second, For: 20 * time.Second},
	}
}

// bothOfAPair lets the primary go on alone, and then brings the standby back only after the primary has died.
func bothOfAPair(rnd *rand.Rand) []fault {
	return []fault{
		{Kind: machineDies, On: aStandby, For: from(rnd, 28*time.Second, 40*time.Second)},
		{Kind: armAgain, On: thePrimary, At: 25 * time.Second, For: time.Second},
		{Kind: machineDies, On: thePrimary, At: 30 * time.Second, For: 40 * time.Second},
	}
}

// newcomerTakesOver promotes a member that the primary has never heard of, while the old standby still promises.
func newcomerTakesOver(*rand.Rand) []fault {
	return []fault{
		{Kind: serversCut, On: thePrimary, For: 40 * time.Second},
		{Kind: serversCut, On: aStandby, For: 40 * time.Second},
		{Kind: swapStandby, On: aStandby, At: time.Second, For: time.Second},
		{Kind: forcedMove, On: aStandby, At: 5 * time.Second, For: 20 * time.Second},
	}
}
