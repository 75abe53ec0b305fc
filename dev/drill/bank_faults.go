package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/process/cut"
)

const (
	// doomed is the number of transfers that the asynchronous store acknowledges behind the cut, before its region dies.
	doomed = 8
	// refusals is the number of transfers that each old primary must refuse before it may rejoin.
	refusals = 3
)

// isolate cuts the network of the primaries' region.
func (b *bank) isolate() error {
	region := b.regionOf(b.primary)
	b.staysDown = true
	b.recorder.mark(report.MarkPolicy, "", "the network of "+region+" is cut")
	return b.site.Cut(cut.Between{From: cut.Selector{Region: region}})
}

// killRegion cuts the network first. Replication on one machine has no lag, so the asynchronous store would otherwise lose nothing.
func (b *bank) killRegion(ctx context.Context) error {
	if err := b.isolate(); err != nil {
		return err
	}
	from, region := record.Now(), b.regionOf(b.primary)
	asynchronous := b.stores[slices.IndexFunc(b.stores, func(s dev.BankStore) bool { return !s.Synchronous })]
	if _, err := waitUntil(ctx, permitEnds, lookEvery, func() bool {
		return len(b.transfers.acknowledged(asynchronous.Name, b.primary, from)) >= doomed
	}); err != nil {
		return err
	}
	victims := b.runningIn(region)
	b.site.Supervisor().Kill(victims...)
	b.recorder.note(fmt.Sprintf("%d processes of %s killed with their databases, %s after the cut", len(victims), region, short(record.Now().Sub(from))))
	return b.disaster(ctx, "region-killed")
}

func (b *bank) disaster(ctx context.Context, name string) error {
	if err := b.move(ctx, name, b.leaving(v1alpha1.SwitchoverDisaster)); err != nil {
		return err
	}
	if _, err := b.awaitWrites(ctx); err != nil {
		return err
	}
	return b.awaitArchived(ctx) // the old primaries will find their successors' timeline in the archive
}

// restartRegion starts the region behind the cut, so that its server and its agent still take the old primaries for the current ones.
func (b *bank) restartRegion(ctx context.Context) error {
	for _, name := range b.site.Supervisor().NotRunning() {
		if err := b.site.Supervisor().Start(name); err != nil {
			return err
		}
	}
	return b.healRegion(ctx)
}

func (b *bank) cutRegion(ctx context.Context) error {
	old, from := b.primary, record.Now()
	if err := errors.Join(b.isolate(), b.disaster(ctx, "region-cut")); err != nil {
		return err
	}
	b.expectStopped("the side that is cut off stops writing by itself", old, from)
	return nil
}

// expectStopped expects that the members in a center acknowledged nothing after the end of the permits that they had at a time.
func (b *bank) expectStopped(what, center string, from record.Time) {
	var last time.Duration
	n := 0
	for _, s := range b.stores {
		for _, t := range b.transfers.acknowledged(s.Name, center, from) {
			n, last = n+1, max(last, t.Commit.Sub(from))
		}
	}
	detail := fmt.Sprintf("%d more transfers were acknowledged in %s, the last after %s", n, center, short(last))
	b.recorder.expect(what, last <= permitEnds, detail)
	b.recorder.note(detail)
}

// healRegion lets clients try the old primaries, and reads their data before they can rejoin. Then it restores the network.
func (b *bank) healRegion(ctx context.Context) error {
	from, moves := record.Now(), b.lastMoves()
	for i := range moves {
		m := &moves[i]
		store := b.stores[slices.IndexFunc(b.stores, func(s dev.BankStore) bool { return s.Name == m.Store })]
		if err := b.await(ctx, "the old primary of "+m.Store, func() error {
			if len(b.transfers.since(m.Store, m.From, from)) < refusals {
				return errors.New("its clients can't reach it")
			}
			c, err := b.readCopy(ctx, m.Store, m.From, store.Member(m.From).AdminDSN)
			for _, booking := range c.Bookings {
				m.Left = append(m.Left, booking.ID)
			}
			return err
		}); err != nil {
			return err
		}
		_, refusal := b.readCopy(ctx, m.Store, m.From, store.Member(m.From).DSN)
		b.recorder.expect("the old primary of "+m.Store+" serves no reads", refusal != nil, fmt.Sprint(refusal))
	}
	if err := b.heal(); err != nil {
		return err
	}
	return b.awaitWhole(ctx)
}

// heal undoes isolate.
func (b *bank) heal() error {
	b.staysDown = false
	b.recorder.mark(report.MarkPolicy, "", "the network is whole again")
	return b.site.Heal()
}

func (b *bank) storeOutage(ctx context.Context) error {
	if err := b.outage(ctx, b.regionOf(b.primary)); err != nil {
		return err
	}
	if _, err := b.awaitWrites(ctx); err != nil {
		return err
	}
	return b.awaitWhole(ctx)
}

// killLeaders runs one planned switchover for each phase, and kills the leader in that phase.
func (b *bank) killLeaders(ctx context.Context) error {
	phases := []v1alpha1.SwitchoverPhase{
		v1alpha1.PhaseApproved, v1alpha1.PhaseFencing, v1alpha1.PhaseCatchingUp, v1alpha1.PhaseCommitted, v1alpha1.PhaseOpened,
	}
	if b.cfg.Short {
		phases = []v1alpha1.SwitchoverPhase{v1alpha1.PhaseCommitted}
	}
	for _, phase := range phases {
		if err := b.killLeaderIn(ctx, phase); err != nil {
			return err
		}
		if err := b.restartAll(ctx); err != nil {
			return err
		}
	}
	return nil
}

// lead makes the server in a center the Raft leader.
func (b *bank) lead(ctx context.Context, center string) error {
	return b.await(ctx, dev.ServerName(center)+" to lead", func() error {
		if b.leader(ctx) == dev.ServerName(center) {
			return nil
		}
		return errors.Join(errors.New("another server leads"), b.client.TransferLeadership(ctx, center))
	})
}

// killLeaderIn kills the leader as soon as the leader's own API shows a phase. A short phase may be over by then, so the report names the
// phase in which the leader really died.
func (b *bank) killLeaderIn(ctx context.Context, phase v1alpha1.SwitchoverPhase) error {
	center, name := b.fullPlaces()[0].Center, "leader-"+strings.ToLower(string(phase))
	leader := dev.ServerName(center)
	if err := b.lead(ctx, center); err != nil {
		return err
	}
	c, err := b.site.Client(0, b.site.API()[0])
	if err != nil {
		return err
	}
	defer c.Close()
	watch, err := c.Switchovers().Watch(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	var killed record.Time
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		for event := range watch.ResultChan() {
			if s, ok := event.Object.(*v1alpha1.Switchover); ok && s.Name == name && began(s, phase) != 0 {
				killed = record.Now()
				b.site.Supervisor().Kill(leader)
				return
			}
		}
	}()
	if err = b.move(ctx, name, b.leaving(v1alpha1.SwitchoverPlanned)); err == nil {
		select { // the watch may be later than the switchover's end
		case <-watched:
		case <-time.After(plannedIn):
		}
	}
	watch.Stop()
	<-watched
	if err != nil {
		return err
	}
	s, err := b.switchover(ctx, name)
	if err != nil {
		return err
	}
	fault := "the leader was not killed"
	for _, h := range s.Status.History {
		if began(s, h.Phase) <= killed {
			fault = fmt.Sprintf("the leader was killed in the phase %s", h.Phase)
		}
	}
	b.noteFault(fault)
	b.recorder.expect("the leader dies during "+name, killed != 0, fault)
	b.recorder.note(name + ": " + fault)
	return nil
}
