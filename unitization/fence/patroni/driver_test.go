//go:build e2e

package patroni

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
)

// none is the position of all orders except CatchUp.
var none fence.Position

func startAdopted(t *testing.T, options ...func(*site)) (a, b *site) {
	a, b = startSites(t, options...)
	a.obey(fence.Open, "a", 0, none)
	b.obey(fence.Open, "a", 0, none)
	return a, b
}

func TestAPlannedMoveLosesNothingAndAnAbortOpensThePrimaryAgain(t *testing.T) {
	t.Parallel()
	a, b := startAdopted(t)
	for _, s := range []*site{a, b} {
		if launch, err := s.driver.Prepare(t.Context()); err != nil || launch.WasPrimary != (s == a) {
			t.Errorf("%s: got %+v, %v", s.name, launch, err)
		}
	}
	if err := b.call(fence.Order{Action: fence.Open, Member: "b"}); err == nil || !strings.Contains(err.Error(), "correct spec.primary") {
		t.Errorf("Open of a standby cluster under the token 0: got %v, want a refusal", err)
	}
	session, err := a.connect(t.Context())
	must(t, err)
	defer session.Close(t.Context())

	behind := b.obey(fence.Fence, "", 2, none)
	must(t, a.write(1))
	position := a.obey(fence.Fence, "", 2, none)
	if _, err := session.Exec(t.Context(), "INSERT INTO writes VALUES (-1)"); err == nil || a.write(-2) == nil {
		t.Fatal("a superuser still writes at the closed primary")
	}
	if again := b.obey(fence.Fence, "", 2, none); again != behind || behind.Compare(position) >= 0 {
		t.Fatalf("the fenced standby went from %s to %s, and the primary is at %s", behind, again, position)
	}
	b.obey(fence.CatchUp, "b", 2, position)
	b.obey(fence.Promote, "b", 3, none)
	a.obey(fence.Promote, "b", 3, none)
	b.obey(fence.Open, "b", 4, none)
	a.obey(fence.Open, "b", 4, none)
	must(t, b.write(2))
	a.wantWrites("1 2")
	pause, found, err := b.driver.Pause(t.Context(), 4)
	if err != nil || !found || !pause.LastCommit.Before(pause.Opened) {
		t.Fatalf("got the pause %+v, %t, %v", pause, found, err)
	}
	t.Logf("the store took no writes for %s", pause.Opened.Sub(pause.LastCommit))

	a.obey(fence.Fence, "", 5, none)
	b.obey(fence.Fence, "", 5, none)
	b.obey(fence.Unfence, "b", 6, none)
	b.obey(fence.Unfence, "b", 6, none)
	a.obey(fence.Unfence, "b", 6, none)
	must(t, b.write(3))
	a.wantWrites("1 2 3")
	if want := []fence.Loss{{}, {Token: 4}}; !slices.Equal(a.losses, want) || len(b.losses) > 0 {
		t.Errorf("got the losses %+v and %+v, want an empty one each time that a has followed b", a.losses, b.losses)
	}
}

// startDiverged returns the clusters after a Disaster that hasn't reached a. b lacks the writes 2 and 3, and has the write 10.
func startDiverged(t *testing.T, meanwhile func(a *site), options ...func(*site)) (a, b *site) {
	a, b = startAdopted(t, options...)
	must(t, a.write(1))
	b.wantWrites("1")
	position := b.obey(fence.Fence, "", 2, none)
	must(t, errors.Join(a.write(2), a.write(3)))
	meanwhile(a)
	b.obey(fence.CatchUp, "b", 2, position)
	b.obey(fence.Promote, "b", 3, none)
	b.obey(fence.Open, "b", 4, none)
	must(t, b.write(10))
	return a, b
}

var openB = fence.Order{Action: fence.Open, Member: "b", Token: 4}

func (s *site) wantLost(n uint64) {
	s.t.Helper()
	if l := s.losses; len(l) != 1 || l[0].Transactions != n || l[0].Uncounted != "" || !l[0].First.Before(l[0].Last) {
		s.t.Errorf("got the losses %+v, want one with %d transactions", l, n)
	}
}

func TestAPrimaryThatIsCutOffStaysOpenAndIsCountedAndRewound(t *testing.T) {
	t.Parallel()
	a, _ := startDiverged(t, func(*site) {})
	must(t, a.write(4)) // this is why the driver is no fence
	must(t, a.has(openB, fence.CheckRole, fence.Red, "accept writes, but b is the primary"))

	step := a.step(openB)
	step.MayDiscard = false
	eventually(t, func() error { return contains(a.driver.Follow(t.Context(), step), "no switchover has decided") })
	a.wantWrites("1 2 3 4")

	a.obey(fence.Open, "b", 4, none)
	a.wantWrites("1 10")
	a.wantLost(3)
}

// Patroni promotes a primary again after a crash. So both clusters have the timeline 2, and Patroni sees no need for a rewind.
func TestAPrimaryThatHasCrashedComesBackOpenAndNeedsANewCopy(t *testing.T) {
	t.Parallel()
	a, b := startDiverged(t, (*site).kill)
	a.start()
	eventually(t, func() error { return a.write(4) })
	eventually(t, func() error { return contains(a.call(openB), "needs a new copy") })
	if a.wantLost(3); a.write(5) == nil {
		t.Error("the old primary accepts a write after Follow")
	}

	a.kill()
	a.reset(b)
	a.start()
	a.obey(fence.Open, "b", 4, none)
	a.wantWrites("1 10")
}

func contains(err error, text string) error {
	if err == nil || !strings.Contains(err.Error(), text) {
		return fmt.Errorf("got %v, want an error with %q", err, text)
	}
	return nil
}

// has returns an error unless Inspect has a check with this name, light and finding.
func (s *site) has(order fence.Order, name string, light fence.Light, finding string) error {
	checks := s.driver.Inspect(s.t.Context(), s.step(order).Task).Checks
	if !slices.ContainsFunc(checks, func(c fence.Check) bool {
		return c.Name == name && c.Light == light && strings.Contains(c.Finding, finding)
	}) {
		return fmt.Errorf("%s: got %+v, want the check %s to be %s with %q", s.name, checks, name, light, finding)
	}
	return nil
}

// configure changes Patroni's dynamic configuration.
func (s *site) configure(change map[string]any) {
	s.t.Helper()
	must(s.t, s.driver.api.patch(s.t.Context(), cluster{}, change))
}

func TestInspectNamesEachProblem(t *testing.T) {
	t.Parallel()
	a, b := startAdopted(t)
	standing := fence.Order{Action: fence.Open, Member: "a"}
	first, second := a.driver.Inspect(t.Context(), a.step(standing).Task), b.driver.Inspect(t.Context(), b.step(standing).Task)
	for _, check := range slices.Concat(first.Checks, second.Checks) {
		if check.Light != fence.Green && check != noFence {
			t.Errorf("a healthy cluster reports %+v", check)
		}
	}
	if first.Version == "" || first.Lineage != second.Lineage || first.Instance == second.Instance {
		t.Errorf("got %+v and %+v, want one lineage and two instances", first, second)
	}
	want := func(s *site, name string, light fence.Light, finding string) {
		t.Helper()
		eventually(t, func() error { return s.has(standing, name, light, finding) })
	}
	want(a, fence.CheckFence, fence.Yellow, "no fence")

	b.configure(block{"pause": true})
	want(b, fence.CheckSettings, fence.Red, "paused")
	b.obey(fence.Open, "a", 0, none) // it follows already
	b.configure(block{"pause": nil})

	b.obey(fence.Fence, "", 2, none)
	must(t, a.write(1))
	want(b, fence.CheckRole, fence.Red, "but the primary is at")
	if got := b.driver.Inspect(t.Context(), b.step(standing).Task); got.Lag == 0 || got.LagBytes == 0 {
		t.Errorf("a standby that doesn't copy reports the lag %s and %d bytes", got.Lag, got.LagBytes)
	}
	b.driver.db.allowed = nil
	want(b, fence.CheckLag, fence.Yellow, "is a loopback")

	must(t, a.exec("DROP EXTENSION pg_walinspect"))
	want(a, fence.CheckSettings, fence.Yellow, "pg_walinspect")
	a.configure(map[string]any{"postgresql": map[string]any{"use_pg_rewind": nil}})
	want(a, fence.CheckSettings, fence.Yellow, "use_pg_rewind")
	a.configure(map[string]any{"pause": true})
	want(a, fence.CheckSettings, fence.Red, "paused")
	if err := a.call(fence.Order{Action: fence.Fence, Token: 2}); !errors.Is(err, errPaused) {
		t.Errorf("Fence of a paused cluster: got %v, want %v", err, errPaused)
	}
	a.driver.api.cfg.User = "nobody"
	want(a, fence.CheckPrivileges, fence.Red, "status 401")
	must(t, a.exec("REVOKE pg_monitor FROM pentad"))
	want(a, fence.CheckPrivileges, fence.Red, "42501")
}

func TestPlantedFenceThatTrustsPatroniLeavesThePrimaryOpen(t *testing.T) {
	suite.Planted(t)
	t.Parallel()
	a, _ := startAdopted(t)
	a.driver.broken.trustsPatroni = true
	a.configure(map[string]any{"pause": true})
	eventually(t, func() error { return a.call(fence.Order{Action: fence.Fence, Token: 2}) })
	if err := a.write(1); err != nil {
		t.Errorf("the bug was not found: the primary refuses a write: %v", err)
	}
}
