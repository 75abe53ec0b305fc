package fence

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/process/suite"
)

// keeperPlay connects a Runner to a model of a keeper. The keeper stores the token at once, and its steps outlast calls.
type keeperPlay struct {
	broken breakage
	runner *Runner
	now    time.Duration
	order  *Order

	state State
	// step is the number of the order that the keeper works on, and ends the time at which that step ends.
	step int
	ends time.Duration
	// call is the running call, and answers the time of its answer.
	call    *Attempt
	answers time.Duration
}

const keeperWait = 10

func (p *keeperPlay) restartAgent() {
	p.runner = NewRunner(RunnerConfig{Store: "s", Member: "hz", Timeout: 20, Pause: 5, Longest: 40, Recheck: 30, Keeper: true})
	p.runner.broken, p.call = p.broken, nil
	p.runner.Ordered(p.order, p.now)
}

func playKeeper(seed uint64, broken breakage) error {
	random := rand.New(rand.NewPCG(seed, 2))
	p := &keeperPlay{broken: broken, order: &Order{Store: "s", Action: Open, Member: "hz"}, step: -1}
	p.restartAgent()
	for ; p.now < 1000; p.now++ {
		switch random.IntN(80) {
		case 0:
			p.restartAgent()
		case 1, 2:
			o := &Order{Store: "s", Action: Action(random.IntN(5) + 1), Token: p.order.Token + 1, UID: "u", Step: p.order.Step + 1}
			if o.Action != Fence {
				o.Member = []string{"hz", "sh"}[random.IntN(2)]
			}
			p.order = o
			p.runner.Ordered(o, p.now)
		}
		if err := errors.Join(p.exchange(time.Duration(random.IntN(60))), p.check()); err != nil {
			return fmt.Errorf("at %d: %w", p.now, err)
		}
	}
	return nil
}

// exchange delivers the answer that is due, and begins the next call. A new step takes the given time.
func (p *keeperPlay) exchange(takes time.Duration) error {
	if p.call != nil && p.now >= p.answers {
		var err error
		if action := p.call.Action; action != Status && p.now < p.ends {
			err = fmt.Errorf("%w: copy", ErrUnderWay)
		} else if action != Status {
			p.state.Open = action == Open || action == Unfence
			p.state.Primary = p.state.Open || action == Promote
		}
		p.runner.Answered(p.call.ID, p.state, err, p.now)
		p.call = nil
	}
	call := p.runner.Next(p.now).Call
	if call == nil {
		return nil
	}
	p.call, p.answers = call, p.now
	if call.Action == Status {
		return nil
	}
	if want := p.order.At("hz"); call.Action != want {
		return fmt.Errorf("got the call %s, want %s", call.Action, want)
	}
	if p.step != p.order.Step {
		p.step, p.ends, p.state.Token = p.order.Step, p.now+takes, p.order.Token
	}
	p.answers = min(p.ends, p.now+keeperWait)
	return nil
}

func (p *keeperPlay) check() error {
	r := p.runner.Report()
	named, ended := r.Step == p.order.Step && r.Action != Status, p.step == p.order.Step && p.now >= p.ends
	switch {
	case r.Error != "":
		return fmt.Errorf("nothing has failed, but the report has the error %q", r.Error)
	case named && (!p.order.For("hz") || p.order.Token == 0):
		return fmt.Errorf("the report names %+v, which is no switchover's order for this member", *p.order)
	case named && !ended:
		return fmt.Errorf("the report names step %d before its end", r.Step)
	case p.call == nil && !p.runner.Done():
		return fmt.Errorf("the Runner pauses during step %d", p.order.Step)
	case p.call == nil && !named && p.order.For("hz") && p.order.Token > 0:
		return fmt.Errorf("step %d has ended, but the report is %+v", p.order.Step, r)
	}
	return nil
}

func TestAKeepersStepIsReportedWhenItEnds(t *testing.T) {
	for seed := range uint64(200) {
		if err := playKeeper(seed, breakage{}); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestPlantedBugsWithKeepersAreFound(t *testing.T) {
	suite.Planted(t)
	for name, broken := range map[string]breakage{
		"Status counts as the end of a step": {statusCounts: true},
		"a follower reports the order":       {followerReports: true},
		"a step under way is a failure":      {underWayFails: true},
	} {
		var found error
		for seed := uint64(0); seed < 200 && found == nil; seed++ {
			found = playKeeper(seed, broken)
		}
		if found == nil {
			t.Errorf("%s: not found", name)
		}
		t.Logf("%-40s %v", name, found)
	}
}

// exchangeWith checks the action of the next call, and answers it.
func exchangeWith(t *testing.T, r *Runner, now time.Duration, want Action, s State, err error) {
	t.Helper()
	call := r.Next(now).Call
	if call == nil || call.Action != want {
		t.Fatalf("at %d: got the call %+v, want %s", now, call, want)
	}
	r.Answered(call.ID, s, err, now)
}

func TestAKeeperThatAnswersLateStillReportsItsStateBeforeTheFence(t *testing.T) {
	r := NewRunner(RunnerConfig{Store: "s", Member: "hz", Pause: 5, Keeper: true})
	r.Ordered(&Order{Store: "s", Action: Fence, Token: 9, UID: "restored-9", Step: 1}, 0)
	down := errors.New("connection refused")
	exchangeWith(t, r, 0, Status, State{}, down)
	exchangeWith(t, r, 0, Fence, State{}, down)
	exchangeWith(t, r, 5, Status, State{Token: 4, Primary: true}, nil)
	exchangeWith(t, r, 5, Fence, State{Token: 9}, nil)
	if got := r.Report(); got.Action != Fence || !got.Primary || got.Before != 4 || got.Error != "" {
		t.Errorf("got %+v, want a Fence of the primary with token 4", got)
	}
}

func TestAFollowerShowsProgressAndErrorsButKeepsItsReport(t *testing.T) {
	r := NewRunner(RunnerConfig{Store: "s", Member: "hz", Pause: 5, Recheck: 100, Keeper: true})
	r.Ordered(&Order{Store: "s", Action: Fence, Token: 7, UID: "u", Step: 1}, 0)
	exchangeWith(t, r, 0, Status, State{Open: true, Primary: true}, nil)
	exchangeWith(t, r, 0, Fence, State{Token: 7}, nil)
	want := r.Report()

	r.Ordered(&Order{Store: "s", Action: Open, Member: "sh", Token: 8, UID: "u", Step: 4}, 0)
	exchangeWith(t, r, 0, Follow, State{Token: 8, Open: true}, nil)
	exchangeWith(t, r, 5, Follow, State{}, fmt.Errorf("%w: copy, 120 of 800 MB", ErrUnderWay))
	if got := r.Report().Error; !strings.Contains(got, "it is open") || !strings.Contains(r.Progress(), "120 of 800 MB") {
		t.Errorf("got the error %q and the progress %q, want the last error and the copy's progress", got, r.Progress())
	}
	exchangeWith(t, r, 10, Follow, State{Token: 8}, nil)
	if got := r.Report(); got != want || r.Progress() != "" {
		t.Errorf("got %+v and the progress %q, want %+v", got, r.Progress(), want)
	}
	if call := r.Next(11).Call; call != nil {
		t.Fatalf("got the call %s, want a pause", call.Action)
	}
	r.Recheck()
	exchangeWith(t, r, 12, Follow, State{Token: 8}, nil)
	exchangeWith(t, r, 112, Follow, State{Token: 8}, nil)
}
