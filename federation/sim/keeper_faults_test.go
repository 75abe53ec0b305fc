package sim

import (
	"context"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/unitization/keeper/fuse"
)

// The kinds of faults and orders in estates with keepers. Their targets are thePrimary, aStandby or a center.
const (
	machineDies   kind = "a member's machine dies"
	centerDies    kind = "a member's center dies"
	serverCrashes kind = "a database crashes once"
	crashLoop     kind = "a database crash-loops"
	serverHangs   kind = "a database hangs"
	keeperRestart kind = "a keeper restarts"
	keeperAway    kind = "a keeper stays down"
	agentAway     kind = "an agent stays down"
	centerCut     kind = "a member's center is cut off"
	linkCut       kind = "two members are cut apart"
	linkFlaps     kind = "a member's link flaps"
	serversCut    kind = "a member loses the servers"
	serversDown   kind = "all servers are down"
	leaderDies    kind = "the leader dies"

	plannedMove  kind = "a planned move"
	disasterMove kind = "a Disaster"
	forcedMove   kind = "a Disaster with a loss"
	editMembers  kind = "members are edited"
	swapStandby  kind = "a standby is replaced"
	armAgain     kind = "armed again"
	disarm       kind = "disarmed"
)

// The targets that are looked up when a fault happens. A standby is the first or the last one, by the fault's share.
const (
	thePrimary = "primary"
	aStandby   = "standby"
)

// calmBefore is how long there must have been no fault, so that the next one comes alone.
const calmBefore = 15 * time.Second

// suffer runs all faults of a schedule.
func (k *keepers) suffer(ctx context.Context, s schedule) {
	var all sync.WaitGroup
	defer all.Wait()

	for _, f := range s.Faults {
		if lasts(ctx, fault{For: f.At - k.now()}); ctx.Err() != nil {
			return
		}

		alone, number := k.ready(), 0
		k.locked(func() {
			alone = alone && k.active == 0 && time.Since(k.calmSince) >= calmBefore
			k.begun++
			k.active++
			number = k.begun
		})

		f.On, f.To = k.target(f.On, f.Share), k.target(f.To, f.Share)
		if want := outlookOf(f); alone && want != anything {
			all.Go(func() { k.expect(ctx, f, want, number) })
		}
		all.Go(func() { k.happen(ctx, f) })
	}
}

func outlookOf(f fault) outlook {
	switch f.Kind {
	case keeperRestart, agentAway, serversCut, serversDown, leaderDies:
		return writesContinue
	case machineDies, centerDies, centerCut, crashLoop:
		if f.For > resumesWithin {
			return writesResume
		}
	}
	return anything
}

// target returns the center that a target stands for now. It goes by the member of the first store that opened last.
func (k *keepers) target(name string, share float64) string {
	k.locked(func() {
		primary := k.all[0].machines[firstPrimary]
		for _, m := range k.all[0].machines {
			if m.token > primary.token {
				primary = m
			}
		}

		switch {
		case name == thePrimary || name == aStandby && len(primary.voters) == 0:
			name = primary.center
		case name == aStandby:
			name = primary.voters[int(share*float64(len(primary.voters)))]
		}
	})
	return name
}

// happen runs one fault.
func (k *keepers) happen(ctx context.Context, f fault) {
	k.oracle.count(faultPrefix + string(f.Kind))
	k.log.Info("simulation: fault", "kind", string(f.Kind), "on", f.On, "to", f.To, "for", f.For)

	end := time.Now().Add(f.For)
	undo := k.begin(ctx, f)
	lasts(ctx, fault{For: time.Until(end)})
	undo()

	k.log.Info("simulation: fault is over", "kind", string(f.Kind), "on", f.On)
	k.locked(func() {
		k.active--
		k.calmSince = time.Now()
	})
}

// begin begins a fault, and returns the function that ends it.
func (k *keepers) begin(ctx context.Context, f fault) (undo func()) {
	inside := k.hostsWith(f.On)
	outside := slices.DeleteFunc(k.hosts(), func(host string) bool { return slices.Contains(inside, host) })

	switch f.Kind {
	case machineDies, serverCrashes, crashLoop, serverHangs, keeperRestart, keeperAway:
		return k.strike(f)
	case centerDies:
		f.Kind = machineDies
		return together(k.strike(f), k.switchOff("agent."+f.On, true), k.switchOff(f.On, true))
	case agentAway:
		return k.switchOff("agent."+f.On, false)
	case centerCut:
		return k.cutApart(inside, outside)
	case linkCut:
		return k.cutApart(k.keepersIn(f.On), k.keepersIn(f.To))
	case linkFlaps:
		k.flap(ctx, f, outside)
	case serversCut:
		return k.cutApart([]string{"agent." + f.On}, keeperServers)
	case serversDown:
		var ons []func()
		for _, name := range keeperServers {
			ons = append(ons, k.switchOff(name, f.Share < 0.5))
		}
		return together(ons...)
	case leaderDies:
		if l := k.leader(); l != nil {
			return k.switchOff(l.name, f.Share < 0.5)
		}
	default:
		return k.order(ctx, f)
	}
	return func() {}
}

// strike begins a fault at the machines in a center. If it has two stores, some faults hit only one of them.
func (k *keepers) strike(f fault) (undo func()) {
	var undos []func()
	for i, s := range k.all {
		if i == 0 || f.Share < 0.7 {
			undos = append(undos, s.machines[f.On].strike(f.Kind))
		}
	}
	return together(undos...)
}

func (m *machine) strike(what kind) (undo func()) {
	during := func(faults *int) func() {
		m.locked(func() { *faults++ })
		return func() { m.locked(func() { *faults-- }) }
	}
	m.locked(func() { m.failed = m.failed || what != keeperRestart })

	switch what {
	case crashLoop:
		return during(&m.crashes)
	case serverHangs:
		return during(&m.hangs)
	case serverCrashes:
		m.locked(func() { m.endServer(fuse.Exit{Err: errCrashed}) })
		return func() {}
	}
	return m.killKeeper(what == machineDies)
}

// switchOff ends a server or an agent, if the host has one. It stays down until all its faults are over.
func (k *keepers) switchOff(host string, power bool) (on func()) {
	var process interface {
		kill(silently bool)
		start()
	}
	switch {
	case k.programs[host] != nil:
		process = k.programs[host]
	case k.servers[host] != nil:
		process = k.servers[host]
	default:
		return func() {}
	}

	k.locked(func() { k.off[host]++ })
	process.kill(power)

	return func() {
		last := false
		k.locked(func() {
			k.off[host]--
			last = k.off[host] == 0
		})
		if last {
			process.start()
		}
	}
}

func (k *keepers) keepersIn(center string) (hosts []string) {
	for _, s := range k.all {
		hosts = append(hosts, s.machines[center].host)
	}
	return hosts
}

func (k *keepers) cutApart(a, b []string) (heal func()) {
	return together(k.cutOneWay(a, b), k.cutOneWay(b, a))
}

// flap cuts a center's keepers off for two seconds in every five.
func (k *keepers) flap(ctx context.Context, f fault, outside []string) {
	for n := f.For / (5 * time.Second); n > 0 && ctx.Err() == nil; n-- {
		heal := k.cutApart(k.keepersIn(f.On), outside)
		lasts(ctx, fault{For: 2 * time.Second})
		heal()
		lasts(ctx, fault{For: 3 * time.Second})
	}
}
