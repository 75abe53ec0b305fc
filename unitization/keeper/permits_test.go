package keeper

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
)

// lastDeadline is a timer that only remembers its deadline.
type lastDeadline struct{ at time.Time }

func (d *lastDeadline) Set(at time.Time) error { d.at = at; return nil }
func (d *lastDeadline) Disarm() error          { return d.Set(time.Time{}) }

func TestAPathThatIsBehindHidesNoPermitOfTheOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var fuse lastDeadline
		p := &permits{store: "orders", self: "a", timer: &fuse, clock: permit.SystemClock(), log: slog.New(slog.DiscardHandler), arrived: make(chan struct{}, 1)}
		grant := func(revision uint64, holds time.Duration, primary string) {
			p.Granted(&permit.Permit{
				Asked: p.clock.Now(), Holds: holds, Revision: revision, Stores: []*permitpb.StorePermit{{Store: "orders", Token: 7, Primary: primary}},
			})
		}
		grant(10, 3*time.Second, "a")
		grant(9, 5*time.Second, "")
		grant(11, 0, "a")
		if err := p.tryArm(7); err != nil || time.Until(fuse.at) != 3*time.Second {
			t.Fatalf("got %v and a deadline in %s, want one in 3s", err, time.Until(fuse.at))
		}
		grant(10, 4*time.Second, "a")
		grant(10, time.Second, "a")
		grant(12, 5*time.Second, "b")
		if got := time.Until(fuse.at); got != 4*time.Second {
			t.Errorf("got a deadline in %s, want the end of the longest permit that names this member, in 4s", got)
		}
	})
}

func TestThePermitCheckIsGreenOnlyWithTwoPaths(t *testing.T) {
	works, down, cutOff := &stream.ClientStatus{Left: time.Second}, &stream.ClientStatus{Error: "refused"}, &stream.ClientStatus{Peer: "p"}
	for _, c := range []struct {
		agent, relays *stream.ClientStatus
		light         fence.Light
		finding       string
	}{
		{works, works, fence.Green, "the agent and a relay"},
		{works, nil, fence.Yellow, "has no relays"},
		{works, down, fence.Yellow, "a relay grants none: refused"},
		{cutOff, works, fence.Yellow, "the agent answers, but has no permit"},
		{down, cutOff, fence.Red, "the agent grants none: refused; a relay answers"},
		{nil, nil, fence.Red, "has no agent.permits"},
	} {
		if got := permitCheck(c.agent, c.relays); got.Light != c.light || !strings.Contains(got.Finding, c.finding) {
			t.Errorf("got %+v, want %s with %q", got, c.light, c.finding)
		}
	}
}

func TestWithoutTheAgentTwoRelaysMakeThePermitCheckGreen(t *testing.T) {
	holder := (&Keeper{config: Config{Relays: []string{"a:1", "b:1"}}}).newPermits()
	works, down := &stream.ClientStatus{Left: time.Second}, &stream.ClientStatus{Error: "refused"}
	for paths, want := range map[fixedPaths]fence.Light{
		{works, works}: fence.Green,
		{works, down}:  fence.Yellow,
		{down, works}:  fence.Yellow,
		{down, down}:   fence.Red,
	} {
		if got := holder.check(paths); got.Light != want || strings.Contains(got.Finding+got.Remedy, "agent") {
			t.Errorf("got %+v, want %s, and no word about the agent", got, want)
		}
	}
}

type fixedPaths struct{ first, second *stream.ClientStatus }

func (fixedPaths) Ask()                                          {}
func (p fixedPaths) Paths() (first, second *stream.ClientStatus) { return p.first, p.second }
