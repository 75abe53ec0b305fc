package link

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
)

func TestASignedTaskReachesTheKeeperUnchanged(t *testing.T) {
	r := newRig(t, breakage{})
	got, err := r.agent.Carry(t.Context(), r.sign(r.signer), maxWait)
	if want := (fence.State{Token: 7, Position: fence.Position{Epoch: 1, Index: 2}, Open: true, Primary: true}); err != nil || got != want {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}
	if got, want := r.keeper.carried(), []fence.Task{sampleContent().Task}; !reflect.DeepEqual(got, want) {
		t.Errorf("the keeper got %+v, want %+v", got, want)
	}
}

// refusesWrongTasks returns an error for each wrong Task that reaches the keeper, or fails with the wrong error.
func refusesWrongTasks(t *testing.T, broken breakage) (errs []error) {
	edited := func(edit func(*Content)) func(*rig) *keeperpb.SignedTask {
		return func(r *rig) *keeperpb.SignedTask { return r.sign(r.signer, edit) }
	}
	r := newRig(t, broken)
	for _, c := range []struct {
		name string
		task func(*rig) *keeperpb.SignedTask
		want error
	}{
		{"no task", func(*rig) *keeperpb.SignedTask { return nil }, ErrRefused},
		{"signed by the agent", func(r *rig) *keeperpb.SignedTask { return r.sign(r.source(identity.RoleAgent, "hz-a-vm")) }, ErrRefused},
		{"signed under another authority", func(r *rig) *keeperpb.SignedTask {
			return r.sign(newAuthority(t, domain).source(identity.RoleServer, "s1"))
		}, ErrRefused},
		{"the agent's signature with a server's chain", func(r *rig) *keeperpb.SignedTask {
			signed := r.sign(r.source(identity.RoleAgent, "hz-a-vm"))
			signed.Chain = r.sign(r.signer).Chain
			return signed
		}, ErrRefused},
		{"changed after signing", func(r *rig) *keeperpb.SignedTask {
			signed := r.sign(r.signer)
			signed.Task = bytes.Replace(signed.Task, []byte("5432"), []byte("5433"), 1)
			return signed
		}, ErrRefused},
		{"another store", edited(func(c *Content) { c.Task.Order.Store = "other" }), ErrRefused},
		{"another member", edited(func(c *Content) { c.Task.Self = "sh-a" }), ErrRefused},
		{"another nonce", edited(func(c *Content) { c.Nonce = make([]byte, NonceSize) }), ErrOtherNonce},
		{"an older spec", edited(func(c *Content) { c.Revision, c.Task.HoldsPermit = 49, false }), ErrRefused},
		{"an earlier step", edited(func(c *Content) { c.Revision, c.Task.Order.Step = 51, 3 }), ErrRefused},
		{"a lower token", edited(func(c *Content) { c.Revision, c.Task.Order.Token = 51, 6 }), fence.ErrLowerToken},
	} {
		check(t, r.carry(r.sign(r.signer)))
		before := len(r.keeper.carried())
		if err := r.carry(c.task(r)); !errors.Is(err, c.want) || len(r.keeper.carried()) != before {
			errs = append(errs, fmt.Errorf("%s: got %v, want %w", c.name, err, c.want))
		}
	}
	return errs
}

func TestAWrongTaskNeverReachesTheKeeper(t *testing.T) {
	for _, err := range refusesWrongTasks(t, breakage{}) {
		t.Error(err)
	}
}

func TestPlantedBugsInTheGateAreFound(t *testing.T) {
	suite.Planted(t)
	for name, broken := range map[string]breakage{
		"any nonce": {anyNonce: true}, "any member": {anyMember: true}, "any revision": {anyRevision: true},
	} {
		errs := refusesWrongTasks(t, broken)
		if len(errs) == 0 {
			t.Errorf("%s: not found", name)
		}
		t.Logf("%s: %v", name, errs)
	}
}

func TestLaterTasksPass(t *testing.T) {
	r := newRig(t, breakage{})
	for i, edit := range []func(*Content){
		func(*Content) {},
		func(c *Content) { c.Revision = 40 }, // the same Task from a server that is behind
		func(c *Content) { c.Revision, c.Task.HoldsPermit = 51, false },
		func(c *Content) { c.Revision, c.Task.Order.Token = 3, 8 }, // after a restore
	} {
		if err := r.carry(r.sign(r.signer, edit)); err != nil {
			t.Errorf("task %d: %v", i, err)
		}
	}
}

func TestASignerMustBeInForceAndInTheKeepersTrustDomain(t *testing.T) {
	r := newRig(t, breakage{})
	files := r.files(identity.RoleWorkload, "store/db.hz-a")
	foreign := newAuthority(t, "other.test").source(identity.RoleServer, "s1")
	check(t, os.WriteFile(files.CA, append(r.signer.Authorities(), foreign.Authorities()...), 0o600))
	keeper, err := identity.Load(files)
	check(t, err)
	fails := func(signer *identity.Source, now time.Time, want string) {
		t.Helper()
		if _, _, err := Verify(keeper, r.sign(signer), now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	fails(foreign, time.Now(), `only a server of the trust domain "pentad.test"`)
	fails(r.signer, time.Now().Add(2*time.Hour), "expired")
	keeper.Register().Set(map[string]identity.Known{"server/s1": {Revoked: 1, RevokedAt: time.Now()}}, true)
	fails(r.signer, time.Now(), "revoked")
}

func TestALongStepShowsItsProgressAndIsJoined(t *testing.T) {
	r := newRig(t, breakage{})
	blocked, signed := make(chan struct{}), r.sign(r.signer)
	r.keeper.change(func() { r.keeper.blocked = blocked })
	if _, err := r.agent.Carry(t.Context(), signed, time.Millisecond); !errors.Is(err, fence.ErrUnderWay) || !strings.Contains(err.Error(), "120 of 800") {
		t.Fatalf("got %v, want ErrUnderWay with the progress", err)
	}
	results := make(chan error, 2)
	for range 2 {
		go func() { results <- r.carry(signed) }()
	}
	if err := <-results; !errors.Is(err, fence.ErrUnderWay) {
		t.Errorf("the earlier of two calls got %v, want ErrUnderWay", err)
	}
	close(blocked)
	check(t, <-results)
}

func TestAKeepersErrorArrivesAsLimitedText(t *testing.T) {
	r := newRig(t, breakage{})
	r.keeper.change(func() { r.keeper.err = errors.New("disk \xff full" + strings.Repeat(".", maxResponse)) })
	if err := r.carry(r.sign(r.signer)); err == nil || !strings.HasPrefix(err.Error(), "disk ? full") || len(err.Error()) > maxDetail {
		t.Errorf("got %.80v, want the start of the keeper's error", err)
	}
}

func TestOnlyTheConfiguredAgentMayCallAndWorkloadsMayWatch(t *testing.T) {
	r := newRig(t, breakage{})
	for _, c := range []struct {
		role           identity.Role
		name           string
		calls, watches bool
	}{
		{identity.RoleAgent, "hz-a-vm", true, true}, {identity.RoleAgent, "sh-a-vm", false, false},
		{identity.RoleWorkload, "hz-a-vm", false, true}, {identity.RoleRelay, "hz-a-vm/one", false, false},
	} {
		client := r.client(c.role, c.name, "hz-a")
		_, carryErr := client.Carry(t.Context(), r.sign(r.signer), maxWait)
		_, statusErr := client.Status(t.Context())
		_, findingsErr := client.Findings(t.Context())
		for _, err := range []error{carryErr, statusErr, findingsErr} {
			if (err == nil) != c.calls {
				t.Errorf("%s/%s: got %v, want success: %t", c.role, c.name, err, c.calls)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		if err := client.WatchRole(ctx, func(Role) { cancel() }); errors.Is(err, context.Canceled) != c.watches {
			t.Errorf("%s/%s: the watch ended with %v, want a role: %t", c.role, c.name, err, c.watches)
		}
		cancel()
	}
	if got, want := len(forWorkloads), len(keeperpb.Keeper_ServiceDesc.Methods)+len(keeperpb.Keeper_ServiceDesc.Streams); got != want {
		t.Errorf("%d methods have declared callers, want all %d", got, want)
	}
}

func TestWorkloadsCannotCrowdOutTheAgent(t *testing.T) {
	a := newAuthority(t, domain)
	c := &callers{agent: "hz-a-vm", running: map[identity.ID]int{}}
	from := func(role identity.Role, name string) func() (func(), error) {
		var info credentials.TLSInfo
		info.State.PeerCertificates = append(info.State.PeerCertificates, a.source(role, name).Certificate())
		ctx := peer.NewContext(t.Context(), &peer.Peer{AuthInfo: info})
		return func() (func(), error) { return c.admit(ctx, keeperpb.Keeper_Role_FullMethodName) }
	}
	var last func()
	for i := range maxWorkloadCalls/maxIdentityCalls + 1 {
		call, admitted := from(identity.RoleWorkload, fmt.Sprint("w", i)), 0
		done, err := call()
		for ; err == nil && admitted <= maxIdentityCalls; done, err = call() {
			admitted, last = admitted+1, done
		}
		if want := min(maxIdentityCalls, maxWorkloadCalls-i*maxIdentityCalls); admitted != want || status.Code(err) != codes.ResourceExhausted {
			t.Errorf("workload %d: got %d calls and then %v, want %d", i, admitted, err, want)
		}
	}
	_, err := from(identity.RoleAgent, "hz-a-vm")()
	check(t, err)
	last()
	_, err = from(identity.RoleWorkload, "next")()
	check(t, err)
}

func TestTheClientRefusesTheKeeperOfAnotherMember(t *testing.T) {
	r := newRig(t, breakage{})
	_, err := r.client(identity.RoleAgent, "hz-a-vm", "sh-a").Status(t.Context())
	if err == nil || !strings.Contains(err.Error(), "workload/store/db.sh-a") {
		t.Errorf("got %v, want an error that names the right certificate", err)
	}
}

func TestAWatchSeesEachChangeOfTheRole(t *testing.T) {
	r := newRig(t, breakage{})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var got []Role
	want := []Role{{}, {Open: true, Token: 7}, {Token: 8}}
	err := r.agent.WatchRole(ctx, func(role Role) {
		if got = append(got, role); len(got) == len(want) {
			cancel()
		} else {
			r.keeper.change(func() { r.keeper.role = want[len(got)] })
		}
	})
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
}

func TestFindingsArriveWithTheClocksOffset(t *testing.T) {
	r := newRig(t, breakage{})
	got, err := r.agent.Findings(t.Context())
	check(t, err)
	if want, _ := r.keeper.Findings(t.Context()); !reflect.DeepEqual(got.Findings, want) || got.Doing != r.keeper.Doing() {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got.ClockAhead.Abs() > got.RoundTrip/2+time.Millisecond {
		t.Errorf("both ends have the same clock, but the offset is %s after a round trip of %s", got.ClockAhead, got.RoundTrip)
	}
}
