package keeper

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
)

// distantPeer promises after a round trip.
type distantPeer struct{ roundTrip time.Duration }

func (p distantPeer) Promise(ctx context.Context, _ uint64, _ bool) error {
	backoff.Sleep(ctx, p.roundTrip)
	return ctx.Err()
}

func (distantPeer) Close() {}

// callPeer opens a primary with its last permit from the servers, and lets it call one other member.
func callPeer(t *testing.T, roundTrip time.Duration) (*member, *peer) {
	p := &peer{Member: fence.Member{Name: "b"}}
	clock := &life{born: time.Now()}
	m := &member{
		permits:  &permits{store: "orders", self: "a", timer: &lastDeadline{}, clock: clock, log: slog.New(slog.DiscardHandler)},
		dialPeer: func(fence.Member) (peerClient, error) { return distantPeer{roundTrip}, nil },
	}

	stores := []*permitpb.StorePermit{{Store: "orders", Token: 7, Primary: "a"}}
	m.permits.Granted(&permit.Permit{Asked: m.permits.clock.Now(), Holds: 4 * time.Second, Revision: 1, Stores: stores})
	if err := m.permits.tryArm(7, p.Member); err != nil {
		t.Fatal(err)
	}

	var calling sync.WaitGroup
	calling.Go(func() { m.callKeeper(t.Context(), p) })
	t.Cleanup(calling.Wait)
	return m, p
}

func TestPromisesKeepAPrimaryOpenOverASlowLink(t *testing.T) {
	for _, roundTrip := range []time.Duration{0, time.Second, 2 * time.Second, 2500 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			m, _ := callPeer(t, roundTrip)

			for began := time.Now(); time.Since(began) < time.Minute; backoff.Sleep(t.Context(), 10*time.Millisecond) {
				if left, _ := m.permits.left(); left <= fuse.Early {
					t.Fatalf("with a round trip of %s, the primary halts after %s", roundTrip, time.Since(began))
				}
			}
		})
	}
}

func TestAKeeperIsSilentOnlyWhileNoAnswerArrives(t *testing.T) {
	for roundTrip, want := range map[time.Duration]bool{3 * time.Second: false, time.Hour: true} {
		synctest.Test(t, func(t *testing.T) {
			m, p := callPeer(t, roundTrip)
			backoff.Sleep(t.Context(), fence.PromiseLasts+peerEvery/2)

			m.change(func() {
				if got := p.keeper.lasted >= fence.PromiseLasts; got != want || p.promises == want {
					t.Errorf("with a round trip of %s: got a silence of %s, and promises %t", roundTrip, p.keeper.lasted, p.promises)
				}
			})
		})
	}
}

// silentDatabases is a driver whose pings of other members get no answer.
type silentDatabases struct{ fence.Database }

func (silentDatabases) Ping(ctx context.Context, _ fence.Member) error {
	backoff.Sleep(ctx, peerLimit)
	return context.DeadlineExceeded
}

func (silentDatabases) Directories() []string { return nil }

func TestASilentPrimaryIsReportedAsSoonAsItsTimeIsOver(t *testing.T) {
	for _, after := range []time.Duration{3 * time.Second, 5 * time.Second, 10 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			p := &peer{Member: fence.Member{Name: "a"}}
			m := &member{db: silentDatabases{}}
			m.core.task = &fence.Task{Self: "b", Order: fence.Order{Action: fence.Open, Member: "a"}, FailoverAfter: after}

			var calling sync.WaitGroup
			calling.Go(func() { m.callDatabase(t.Context(), p) })
			t.Cleanup(calling.Wait)

			backoff.Sleep(t.Context(), peerEvery+after+time.Millisecond)
			m.change(func() {
				if got := p.database.lasted; got != after {
					t.Errorf("got a silence of %s, want %s", got, after)
				}
			})
		})
	}
}
