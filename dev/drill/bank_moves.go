package drill

import (
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample/record"
)

func (b *bank) evacuate(ctx context.Context) error {
	if err := b.move(ctx, "evacuate", b.leaving(v1alpha1.SwitchoverPlanned)); err != nil {
		return err
	}
	return b.awaitWhole(ctx)
}

func (b *bank) back(ctx context.Context) error {
	if err := b.move(ctx, "back", v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverPlanned, ReturnToBaseline: true}); err != nil {
		return err
	}
	return b.awaitWhole(ctx)
}

// leaving returns a switchover that moves everything out of the primaries' region.
func (b *bank) leaving(mode v1alpha1.SwitchoverMode) v1alpha1.SwitchoverSpec {
	spec := v1alpha1.SwitchoverSpec{Mode: mode, Evacuate: &v1alpha1.Evacuation{Region: b.regionOf(b.primary)}}
	if mode != v1alpha1.SwitchoverDisaster {
		return spec
	}
	spec.AcceptDataLoss = true
	if b.cfg.Plant == PlantAlive {
		for _, s := range b.stores {
			spec.OldPrimaries = append(spec.OldPrimaries, v1alpha1.OldPrimary{Store: s.Name, Fact: v1alpha1.OldPrimaryPoweredOff})
		}
	}
	return spec
}

// move runs a switchover, and records what it did to each store.
func (b *bank) move(ctx context.Context, name string, spec v1alpha1.SwitchoverSpec) error {
	if err := b.switchOver(ctx, name, spec); err != nil {
		return err
	}
	s, err := b.switchover(ctx, name)
	if err != nil {
		return err
	}
	b.noteMoves(s)
	if s.Status.Phase != v1alpha1.PhaseDone {
		return fmt.Errorf("switchover %s is %s: %s", name, s.Status.Phase, s.Status.Message)
	}
	return nil
}

// noteMoves records what a switchover did to each store.
func (b *bank) noteMoves(s *v1alpha1.Switchover) {
	for _, planned := range s.Status.StorePlan {
		b.moves = append(b.moves, oracle.StoreMove{
			Switchover: s.Name, Step: b.recorder.step(), Store: planned.Store, From: planned.Primary, To: planned.ToPrimary,
			Disaster: s.Spec.Mode == v1alpha1.SwitchoverDisaster, Automatic: s.Annotations[v1alpha1.CauseAnnotation] != "",
			Fenced: began(s, v1alpha1.PhaseCatchingUp), Opened: began(s, v1alpha1.PhaseOpened),
		})
		b.primary = planned.ToPrimary
	}
}

// moveDespite runs a planned switchover under a fault, so that no bound for speed applies.
func (b *bank) moveDespite(ctx context.Context, name, fault string) error {
	if err := b.move(ctx, name, b.leaving(v1alpha1.SwitchoverPlanned)); err != nil {
		return err
	}
	b.noteFault(fault)
	return nil
}

// noteFault records the fault under which the last switchover ran.
func (b *bank) noteFault(fault string) {
	moves := b.lastMoves()
	for i := range moves {
		moves[i].Fault = fault
	}
}

func (b *bank) switchover(ctx context.Context, name string) (s *v1alpha1.Switchover, err error) {
	err = b.persist(ctx, plannedIn, func(ctx context.Context) (err error) {
		s, err = b.client.Switchovers().Get(ctx, name, metav1.GetOptions{})
		return err
	})
	return s, err
}

// began returns when a switchover entered a phase, or zero. The servers run on this machine, so they have the drill's wall clock.
func began(s *v1alpha1.Switchover, phase v1alpha1.SwitchoverPhase) record.Time {
	for _, h := range s.Status.History {
		if h.Phase == phase {
			return record.Now().Add(time.Until(h.Time.Time))
		}
	}
	return 0
}

// lastMoves returns the moves of the last switchover. The caller may change them.
func (b *bank) lastMoves() []oracle.StoreMove { return b.moves[len(b.moves)-len(b.stores):] }

// noteParts records the parts of the members' steps. Keepers report them late, and remember only their last moves.
func (b *bank) noteParts(reported []answers.StoreMove) {
	for _, r := range reported {
		i := slices.IndexFunc(b.moves, func(m oracle.StoreMove) bool { return m.Switchover == r.Switchover && m.Store == r.Store })
		if i < 0 || len(r.Parts) < len(b.moves[i].Parts) {
			continue
		}
		m := &b.moves[i]
		m.Parts = nil
		for _, p := range r.Parts {
			waitedFor := p.Step != "Follow" && (p.Member == m.From || p.Member == m.To)
			m.Parts = append(m.Parts, oracle.Part{
				Member: p.Member, Step: p.Step, Name: p.Name, Took: p.Took, Own: waitedFor && slices.Contains(b.dialect.ownParts, p.Name),
			})
		}
	}
}

// awaitMeasurements waits until each switchover shows the pause of each store, and each Disaster its loss. The oracle reports what stays
// missing.
func (b *bank) awaitMeasurements(ctx context.Context) error {
	_, err := waitUntil(ctx, convergesIn, 2*bankLooks, func() bool {
		complete := true
		for i := range b.moves {
			m := &b.moves[i]
			if s, err := b.client.Switchovers().Get(ctx, m.Switchover, metav1.GetOptions{}); err == nil {
				noteMeasured(m, s.Status.Measured)
			}
			complete = complete && (m.WithoutWrites != nil || m.DropsStandby()) && (m.Loss != nil || !m.MayLose())
		}
		return complete
	})
	if err != nil {
		return err
	}
	return b.await(ctx, "the precheck", func() error { return b.precheck(ctx) })
}

func noteMeasured(m *oracle.StoreMove, all []v1alpha1.MeasuredStore) {
	for _, measured := range all {
		if measured.Store != m.Store {
			continue
		}
		if measured.WithoutWrites != nil {
			m.WithoutWrites = &measured.WithoutWrites.Duration
		}
		if lost := measured.Lost; lost != nil {
			m.Loss = &oracle.Loss{Transactions: int(lost.Transactions), Bytes: lost.Bytes, Uncounted: lost.Uncounted}
		}
	}
}
