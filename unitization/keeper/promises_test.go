package keeper

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
)

func TestOnlyThePromisesOfAllMembersMoveTheDeadline(t *testing.T) {
	const granted = 2 * time.Second
	b, c := fence.Member{Name: "b"}, fence.Member{Name: "c"}

	grant := func(p *permits, revision uint64, primary string) {
		stores := []*permitpb.StorePermit{{Store: "orders", Token: 7, Primary: primary}}
		p.Granted(&permit.Permit{Asked: p.clock.Now(), Holds: granted, Revision: revision, Stores: stores})
	}
	promise := func(p *permits, token uint64, members ...fence.Member) {
		for _, m := range members {
			p.promised(m, token, p.clock.Now())
		}
	}

	for name, test := range map[string]struct {
		want time.Duration
		play func(*permits)
	}{
		"all members":     {fence.PromiseLasts, func(p *permits) { promise(p, 7, b, c) }},
		"one member":      {granted, func(p *permits) { promise(p, 7, b, b) }},
		"another token":   {granted, func(p *permits) { promise(p, 6, b, c) }},
		"after a refusal": {granted, func(p *permits) { grant(p, 11, ""); grant(p, 10, "a"); promise(p, 7, b, c) }},
		"an empty list":   {granted, func(p *permits) { _ = p.tryArm(7); promise(p, 7, b, c) }},
		"a repeated step": {fence.PromiseLasts, func(p *permits) { promise(p, 7, b, c); _ = p.tryArm(7, b, c) }},
		"another list":    {granted, func(p *permits) { promise(p, 7, b, c); _ = p.tryArm(7, b) }},
		"another keeper": {granted, func(p *permits) {
			promise(p, 7, b, c)
			p.resume(7, p.deadline, b)
			_ = p.tryArm(7, b)
		}},
		"a slow answer": {fence.PromiseLasts, func(p *permits) {
			asked := p.clock.Now()
			time.Sleep(time.Second) // the time is simulated
			promise(p, 7, b)
			p.promised(c, 7, asked)
		}},
		"after the deadline": {granted, func(p *permits) {
			time.Sleep(granted) // the time is simulated
			promise(p, 7, b, c)
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var fuse lastDeadline
			began := time.Now()
			p := &permits{store: "orders", self: "a", timer: &fuse, clock: &life{born: began}, log: slog.New(slog.DiscardHandler)}

			grant(p, 10, "a")
			if err := p.tryArm(7, b, c); err != nil {
				t.Fatal(err)
			}

			test.play(p)
			if got := fuse.at.Sub(began); got != test.want {
				t.Errorf("%s: got a deadline after %s, want %s", name, got, test.want)
			}
		})
	}
}

func TestAFenceEndsPromisesAndADisasterOutlastsThem(t *testing.T) {
	for _, planned := range []bool{false, true} {
		onMachine(t, "b", func(*machine) {}, func(s scene) {
			m := s.keeper.member
			if m.Promise("a", 0) == nil {
				s.t.Error("a member without an order has promised")
			}

			s.obeys(standing)
			if m.Promise("c", 0) == nil || m.Promise("a", 1) == nil || m.Promise("a", 0) != nil {
				s.t.Error("only the primary may get a promise, and only under its token")
			}

			promised, task := time.Now(), s.task(fence2)
			task.HoldsPermit, task.Planned = true, planned
			if _, err := m.Carry(s.t.Context(), task); err != nil {
				s.t.Fatal(err)
			}

			if took := time.Since(promised); (took > fence.PromiseLasts) == planned {
				s.t.Errorf("planned is %t, and the fence took %s", planned, took)
			}
			if m.Promise("a", 0) == nil {
				s.t.Error("a fenced member has promised")
			}
		})
	}
}
