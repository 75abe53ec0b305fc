package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/internal/foundation/system"
)

const (
	// failoverCheck is the check of a store that says whether a failover could run now.
	failoverCheck = "failover"
	// serversAway is how long all servers are down.
	serversAway = 2 * time.Minute
	// outlastsFailover is longer than a lost primary needs to start a failover.
	outlastsFailover = 15 * time.Second
)

// failoverStory returns the steps that test automatic failover. Each fault hits a store with three members and a pair at once.
func (b *bank) failoverStory() []step {
	return untilFailure([]step{
		{"steady", "both stores are armed, and transfers begin", b.begin},
		{"standby", "the standbys' machine dies; the pair goes on alone until it is back", b.loseStandbys},
		{"machine", "the primaries' machine dies, and both stores fail over; then it is back", b.losePrimaries},
		{"hang", "SIGSTOP of the primaries' databases, which their keepers restart; SIGSTOP again, and both stores fail over", b.hangPrimaries},
		{"region", "the primaries' region dies with the Raft leader, and closes no connection; both stores fail over", b.loseRegion},
		{"restart", "the old primaries start while their clients still try; then the network is back, and they rejoin", b.armAndRestartRegion},
		{"servers", "SIGKILL of all servers for two minutes; the primaries keep writing", b.loseServers},
		{"promises", "the primaries are cut off from the servers but not from their standbys, and keep writing; a Disaster", b.cutOffServers},
		{"compare", "transfers end, and the data of all members is read", b.compare},
	})
}

// arm gives each store its standing approval.
func (b *bank) arm(ctx context.Context) error {
	for _, s := range b.stores {
		if err := b.await(ctx, s.Name+" to be armed", func() error {
			store, err := b.client.Stores().Get(ctx, s.Name, metav1.GetOptions{})
			if err != nil {
				return err
			}
			if store.Status.Failover == nil {
				return errors.New("it has no status.failover")
			}

			decision := &v1alpha1.StoreDecision{PlanHash: store.Status.Failover.PlanHash}
			_, err = b.client.Act(ctx, v1alpha1.KindStore, s.Name, v1alpha1.StoreApprove, decision)
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

// fault is something that happens to both stores.
type fault struct {
	name string
	// cause returns when the fault is in place. If it must last for some time, cause waits for that.
	cause func() error
	// failovers has the primary that each store must choose by itself. No other store may get a failover.
	failovers map[string]string
	// spared names the stores whose writes must not stop.
	spared []string
}

// suffer causes a fault, and waits until both stores take writes. It records the fault and its failovers.
func (b *bank) suffer(ctx context.Context, f fault) error {
	from, earlier := record.Now(), len(b.moves)
	defer func() {
		for _, s := range b.stores {
			b.faults = append(b.faults, oracle.StoreFault{
				Name: f.name, Store: s.Name, Period: oracle.Period{From: from, To: record.Now()}, Harmless: slices.Contains(f.spared, s.Name),
			})
		}
	}()

	if err := f.cause(); err != nil {
		return err
	}
	if len(f.failovers) > 0 {
		if err := b.awaitFailovers(ctx, earlier, f.failovers); err != nil {
			return err
		}
	}

	_, err := b.awaitWrites(ctx)
	return err
}

// awaitFailovers waits until some stores have a move to their new primaries, after the first moves of the story.
func (b *bank) awaitFailovers(ctx context.Context, earlier int, primaries map[string]string) error {
	return b.await(ctx, "the failovers", func() error {
		errs := []error{b.noteFailovers(ctx, primaries)}
		for store, to := range primaries {
			if !slices.ContainsFunc(b.moves[earlier:], func(m oracle.StoreMove) bool { return m.Store == store && m.To == to }) {
				errs = append(errs, fmt.Errorf("%s has not failed over to %s: %s", store, to, b.failoverFinding(ctx, store).Finding))
			}
		}
		return errors.Join(errs...)
	})
}

// noteFailovers records the switchovers that are new to the drill, and expects only failovers to the given primaries. It returns an error
// while one of them is not done.
func (b *bank) noteFailovers(ctx context.Context, primaries map[string]string) error {
	all, err := b.client.Switchovers().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}

	var errs []error
	for i := range all.Items {
		s := &all.Items[i]
		if slices.ContainsFunc(b.moves, func(m oracle.StoreMove) bool { return m.Switchover == s.Name }) {
			continue
		}

		cause := s.Annotations[v1alpha1.CauseAnnotation]
		if s.Status.Phase != v1alpha1.PhaseDone {
			errs = append(errs, fmt.Errorf("%s (%s) is %s: %s", s.Name, cause, s.Status.Phase, s.Status.Message))
			continue
		}

		stray := slices.ContainsFunc(s.Status.StorePlan, func(p v1alpha1.PlannedStore) bool { return primaries[p.Store] != p.ToPrimary })
		b.recorder.expect("the fault calls for "+s.Name, !stray, cause)
		b.recorder.note(fmt.Sprintf("%s: %s; %s", s.Name, cause, phasesInWords(s)))
		b.recorder.mark(report.MarkPolicy, "", s.Name+": Done")
		b.noteMoves(s)
	}
	return errors.Join(errs...)
}

// failoverFinding returns the check failover of a store. If it can't be read, its light is empty.
func (b *bank) failoverFinding(ctx context.Context, store string) answers.StoreCheck {
	state, err := b.client.StoreState(ctx, store)
	if err != nil {
		return answers.StoreCheck{Finding: err.Error()}
	}

	for _, c := range state.Checks {
		if c.Name == failoverCheck {
			return c
		}
	}
	return answers.StoreCheck{Finding: "the store has no check " + failoverCheck}
}

// repair starts what a fault has ended, and waits until the stores are whole. It expects no further failover.
func (b *bank) repair(ctx context.Context) error {
	err := b.restartAll(ctx)
	return errors.Join(err, b.await(ctx, "the end of all switchovers", func() error { return b.noteFailovers(ctx, nil) }))
}

// standby returns the center that takes over from the primaries.
func (b *bank) standby() string {
	if places := b.fullPlaces(); b.primary == places[0].Center {
		return places[1].Center
	}
	return b.fullPlaces()[0].Center
}

// bothFailOver returns fault.failovers for the loss of the primaries.
func (b *bank) bothFailOver() map[string]string {
	primaries := map[string]string{}
	for _, s := range b.stores {
		primaries[s.Name] = b.standby()
	}
	return primaries
}

// threeAndPair returns the names of the store with three members and of the pair.
func (b *bank) threeAndPair() (three, pair string) { return b.stores[0].Name, b.stores[1].Name }

// killMachine kills the fuses, keepers and databases of a center. Its server, relay and agent are on other machines.
func (b *bank) killMachine(center string) error {
	var keepers []string
	for _, s := range b.stores {
		keepers = append(keepers, s.Member(center).Keeper)
	}

	b.site.Supervisor().Kill(keepers...)
	return nil
}

// awaitAlone waits until the pair says that it has no standby, and that it could not fail over.
func (b *bank) awaitAlone(ctx context.Context) error {
	_, pair := b.threeAndPair()

	return b.await(ctx, "the status of the pair", func() error {
		s, err := b.client.Stores().Get(ctx, pair, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if s.Status.Primary != b.primary || s.Status.Degraded == "" || !s.Status.WithoutStandby {
			return fmt.Errorf("it should be degraded, with %s as its only member, but is %+v", b.primary, s.Status)
		}
		if c := b.failoverFinding(ctx, pair); c.Light != answers.Red {
			return fmt.Errorf("the check %s should be red, but says: %s", failoverCheck, c.Finding)
		}
		return nil
	})
}

// loseMachine lets the pair run alone after a fault, and then brings its other member back.
func (b *bank) loseMachine(ctx context.Context, f fault) error {
	if err := b.suffer(ctx, f); err != nil {
		return err
	}
	if err := b.awaitAlone(ctx); err != nil {
		return err
	}
	return b.repair(ctx)
}

func (b *bank) loseStandbys(ctx context.Context) error {
	three, pair := b.threeAndPair()

	return b.loseMachine(ctx, fault{
		name:      "the standby's machine dies",
		cause:     func() error { return b.killMachine(b.standby()) },
		failovers: map[string]string{pair: b.primary},
		spared:    []string{three},
	})
}

func (b *bank) losePrimaries(ctx context.Context) error {
	return b.loseMachine(ctx, fault{
		name:      "the primary's machine dies",
		cause:     func() error { return b.killMachine(b.primary) },
		failovers: b.bothFailOver(),
	})
}

// hangPrimaries stops the databases twice. A keeper restarts a server that hangs, and reports a failure only if it hangs again soon.
func (b *bank) hangPrimaries(ctx context.Context) error {
	stop := func() error {
		for _, s := range b.stores {
			if b.site.SignalDatabase(s.Member(b.primary), system.SIGSTOP) == 0 {
				return fmt.Errorf("the database of %s in %s doesn't run", s.Name, b.primary)
			}
		}

		b.recorder.mark(report.MarkKill, b.primary, "the databases in "+b.primary+" are stopped")
		return nil
	}

	if err := b.suffer(ctx, fault{name: "the primary's server hangs", cause: stop}); err != nil {
		return err
	}
	if err := b.repair(ctx); err != nil {
		return err
	}

	if err := b.suffer(ctx, fault{name: "it hangs again", cause: stop, failovers: b.bothFailOver()}); err != nil {
		return err
	}
	return b.repair(ctx)
}

// loseRegion cuts the network first, because dead machines close no connections.
func (b *bank) loseRegion(ctx context.Context) error {
	if err := b.lead(ctx, b.primary); err != nil {
		return err
	}

	return b.suffer(ctx, fault{
		name: "the primary's region dies with the leader",
		cause: func() error {
			err := b.isolate()
			b.site.Supervisor().Kill(b.runningIn(b.regionOf(b.primary))...)
			return err
		},
		failovers: b.bothFailOver(),
	})
}

// armAndRestartRegion arms the stores again, because they have used up their three failovers of this hour.
func (b *bank) armAndRestartRegion(ctx context.Context) error {
	if err := b.arm(ctx); err != nil {
		return err
	}
	if err := b.restartRegion(ctx); err != nil {
		return err
	}
	return b.repair(ctx)
}

func (b *bank) loseServers(ctx context.Context) error {
	three, pair := b.threeAndPair()
	servers := b.site.Supervisor().Names(dev.RoleServer)

	// The fault includes the return of the servers, whose findings are then two minutes old.
	return b.suffer(ctx, fault{
		name: "all servers are down for two minutes",
		cause: func() error {
			if err := b.outlive(ctx, "all servers", serversAway, servers...); err != nil {
				return err
			}
			return b.repair(ctx)
		},
		spared: []string{three, pair},
	})
}

// cutOffServers runs a Disaster while promises keep the old primaries open, and no order reaches them.
func (b *bank) cutOffServers(ctx context.Context) error {
	three, pair := b.threeAndPair()

	if err := b.suffer(ctx, fault{
		name: "the primary is cut off from the servers",
		cause: func() error {
			return b.expectNoOutage(ctx, "a cut from the servers", func() error {
				b.recorder.mark(report.MarkPolicy, "", "the server, relay and agent in "+b.primary+" are cut off")
				err := b.site.Isolate(dev.ServerName(b.primary), dev.RelayName(b.primary, 1), dev.AgentName(b.primary))
				return errors.Join(err, pause(ctx, outlastsFailover))
			})
		},
		spared: []string{three, pair},
	}); err != nil {
		return err
	}

	spec := v1alpha1.SwitchoverSpec{
		Mode:           v1alpha1.SwitchoverDisaster,
		Stores:         []v1alpha1.StoreTarget{{Store: three, ToPrimary: b.standby()}, {Store: pair, ToPrimary: b.standby()}},
		WithoutStandby: []string{pair},
	}
	if err := b.suffer(ctx, fault{name: "a Disaster replaces it", cause: func() error { return b.move(ctx, "promised", spec) }}); err != nil {
		return err
	}

	if err := b.heal(); err != nil {
		return err
	}
	return b.repair(ctx)
}
