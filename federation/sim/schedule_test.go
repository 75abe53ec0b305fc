package sim

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"
)

// schedule contains all faults and orders of a run. It is derived from the seed, and saved if the run finds something.
type schedule struct {
	Seed   uint64        `json:"seed"`
	Length time.Duration `json:"length"`
	Plant  string        `json:"plant,omitempty"`
	// Units means that the estate also has units, stores and switchovers.
	Units bool `json:"units,omitempty"`
	// Shape, if set, means that the estate has keepers instead.
	Shape  shape   `json:"shape,omitempty"`
	Faults []fault `json:"faults"`
	// Orders are the orders of the operator.
	Orders []order `json:"orders,omitempty"`
}

// fault is one fault, with its start and duration.
type fault struct {
	At   time.Duration `json:"at"`
	For  time.Duration `json:"for"`
	Kind kind          `json:"kind"`
	// On is a center, or "leader". To is another center, and More are further ones.
	On   string   `json:"on,omitempty"`
	To   string   `json:"to,omitempty"`
	More []string `json:"more,omitempty"`
	// Share is the share of delayed segments, or the strength of the fault compared with its maximum.
	Share float64 `json:"share,omitempty"`
}

// kind is a kind of fault.
type kind string

// The kinds of faults.
const (
	kill       kind = "kill"          // a process ends; its connections are closed
	powerCut   kind = "power cut"     // a process ends; its connections stay silent
	blackout   kind = "blackout"      // all servers lose power at once
	pause      kind = "pause"         // a process neither sends nor receives, and its disk hangs
	isolate    kind = "isolate"       // a center is cut off in both directions
	oneWay     kind = "one-way cut"   // messages from one center don't reach another one
	mute       kind = "mute"          // a center receives messages, but its own don't arrive
	region     kind = "region cut"    // a region is cut off
	split      kind = "split"         // the centers are divided into two groups
	lossy      kind = "loss"          // a link loses segments
	slowPath   kind = "slow path"     // messages from a region to another one, or within it, are delayed
	slowDisk   kind = "slow disk"     //
	hungDisk   kind = "hung disk"     //
	fullDisk   kind = "full disk"     //
	failedSync kind = "failed fsync"  //
	transfer   kind = "transfer"      // the leadership is transferred
	clockJump  kind = "clock jump"    // the proposers' clocks are wrong by ten minutes
	demotion   kind = "demotion"      // a voter loses its vote, and gets it back
	elections  kind = "late election" // the leader is cut off from some servers just long enough for an election
)

// weights are how often each kind occurs, relative to the others.
var weights = []struct {
	kind   kind
	weight int
	most   time.Duration
}{
	{kill, 14, 20 * time.Second}, {powerCut, 8, 30 * time.Second}, {blackout, 2, 10 * time.Second},
	{pause, 8, 20 * time.Second}, {isolate, 12, 40 * time.Second}, {oneWay, 12, 40 * time.Second}, {mute, 6, 20 * time.Second},
	{region, 5, 40 * time.Second}, {split, 6, 30 * time.Second}, {lossy, 8, 60 * time.Second}, {slowPath, 8, 60 * time.Second},
	{slowDisk, 6, 30 * time.Second}, {hungDisk, 4, 20 * time.Second}, {fullDisk, 4, 40 * time.Second},
	{failedSync, 3, time.Second}, {transfer, 8, time.Second}, {clockJump, 4, 60 * time.Second}, {elections, 10, 5 * time.Second}, {demotion, 4, time.Second},
}

// programFaults are the kinds that also affect agents and relays.
var programFaults = []kind{kill, powerCut, isolate, pause}

const (
	// settles is the time without faults at the end of a run.
	settles = 60 * time.Second
	// begins is the time before the first fault.
	begins = 10 * time.Second
	// sharesMost is the largest share of a fault.
	sharesMost = 0.32
	// faultEvery is the mean time between two faults.
	faultEvery = 12 * time.Second
)

// newSchedule gives a third of the estates keepers, and another third units.
func newSchedule(seed uint64, length time.Duration) schedule {
	if seed%3 == 0 {
		return newKeeperSchedule(seed, length)
	}
	return newScheduleFor(plant{}, seed, length)
}

// newScheduleFor returns a schedule with more faults than usual, especially of the kinds that reveal a planted bug.
func newScheduleFor(p plant, seed uint64, length time.Duration) schedule {
	rnd := rand.New(rand.NewPCG(seed, 3))
	s := schedule{Seed: seed, Length: length, Plant: p.name, Shape: p.shape, Units: seed%3 == 2 || p.units}
	total, every := 0, faultEvery
	if p.name != "" {
		every = cmp.Or(p.every, every/2)
		s.Units = p.units
	}
	if p.name == "" {
		s.Faults = longer(seed, length)
		p.orders = []orderKind{replace, stand, backUp, rebuild}
	}
	s.Orders = newOrders(seed, length, p.orders)
	if p.faults != nil {
		s.Faults = p.faults(rnd, length)
		return s
	}
	weight := func(i int) int {
		if slices.Contains(p.often, weights[i].kind) {
			return 100
		}
		return weights[i].weight
	}
	for i := range weights {
		total += weight(i)
	}
	for at := begins; at < length-settles; at += time.Duration(rnd.Int64N(int64(2 * every))) {
		i, n := 0, rnd.IntN(total)
		for ; n >= weight(i); i++ {
			n -= weight(i)
		}
		f := fault{At: at, Kind: weights[i].kind, For: 200*time.Millisecond + time.Duration(rnd.Int64N(int64(weights[i].most)))}
		f.For = min(f.For, length-settles-at)
		order := rnd.Perm(len(centers))
		f.On, f.To = centers[order[0]], centers[order[1]]
		if rnd.IntN(2) == 0 {
			f.On = "leader"
		}
		f.Share = 0.02 + (sharesMost-0.02)*rnd.Float64()
		// Agents and relays fail, too.
		if slices.Contains(programFaults, f.Kind) && !p.bare && rnd.IntN(3) > 0 {
			what := []string{"agent.", "relay.", "store.", "work."}
			if !s.Units {
				what = what[:2]
			}
			f.On = what[rnd.IntN(len(what))] + clusters[rnd.IntN(len(clusters))]
		}
		for _, j := range order[2 : 2+rnd.IntN(2)] {
			f.More = append(f.More, centers[j])
		}
		s.Faults = append(s.Faults, f)
	}
	slices.SortStableFunc(s.Faults, func(a, b fault) int { return cmp.Compare(a.At, b.At) })
	return s
}
