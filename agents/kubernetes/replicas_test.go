package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	corefake "k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
)

// replica has a Lease and a data folder.
type replica struct {
	*Lease
	*State
	dir string
	// cut makes all calls fail.
	cut atomic.Bool
}

// newReplicas returns replicas that use one API server.
func newReplicas(t *testing.T, names ...string) (all []*replica) {
	tracker := corefake.NewClientset().Tracker()
	for _, name := range names {
		r := &replica{dir: t.TempDir()}
		core := &corefake.Clientset{}
		core.AddReactor("*", "*", func(clienttesting.Action) (bool, runtime.Object, error) {
			return r.cut.Load(), nil, errors.New("cut off")
		})
		core.AddReactor("*", "*", clienttesting.ObjectReaction(tracker))
		c := &Connection{Core: core}
		r.Lease, r.State = NewLease(c, Config{}, name, name+":7501", quiet), NewState(c, Config{}, r.dir, quiet)
		all = append(all, r)
	}
	return all
}

// activate takes the Lease and the state.
func (r *replica) activate(t *testing.T) {
	t.Helper()
	before, err := r.Acquire(t.Context())
	check(t, err, r.Take(t.Context(), before, r.Term()))
}

func (r *replica) write(t *testing.T, name, content string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(filepath.Join(r.dir, name)), 0o700), os.WriteFile(filepath.Join(r.dir, name), []byte(content), 0o600))
}

func (r *replica) want(t *testing.T, name, content string) {
	t.Helper()
	if got, err := os.ReadFile(filepath.Join(r.dir, name)); string(got) != content || err != nil && content != "" {
		t.Errorf("%s is %q (%v), want %q", name, got, err, content)
	}
}

func TestTheNextActiveReplicaGoesOnWithTheStateOfTheOneBefore(t *testing.T) {
	synctest.Test(t, nextReplica)
}

func nextReplica(t *testing.T) {
	replicas := newReplicas(t, "a", "b")
	a, b := replicas[0], replicas[1]
	a.write(t, "installation", "one")
	a.write(t, "identity/certificate.pem", "first")
	a.activate(t)
	a.write(t, "identity/certificate.pem", "second")
	check(t, a.Save(t.Context()))
	a.Release(t.Context())

	b.write(t, "installation", "two") // it was active long ago
	b.write(t, "identity/pending.key", "old")
	b.activate(t)
	b.want(t, "installation", "one")
	b.want(t, "identity/certificate.pem", "second")
	b.want(t, "identity/pending.key", "")
	if a.Term() != 1 || b.Term() != 2 {
		t.Errorf("transitions %d and %d, want 1 and 2", a.Term(), b.Term())
	}
	if err := a.Keep(t.Context()); !errors.Is(err, ErrReplaced) {
		t.Errorf("the first replica keeps the Lease: %v", err)
	}
	a.write(t, "installation", "late")
	if err := a.Save(t.Context()); !errors.Is(err, ErrReplaced) {
		t.Errorf("the first replica still writes the Secret: %v", err)
	}
}

func TestAContainerThatRestartsTakesItsLeaseBackAtOnceWithWhatItCouldNotSave(t *testing.T) {
	synctest.Test(t, restartedContainer)
}

func restartedContainer(t *testing.T) {
	a := newReplicas(t, "a")[0]
	a.activate(t)
	a.write(t, "identity/certificate.pem", "renewed while the API server was away")
	began := time.Now()
	a.activate(t)
	if took := time.Since(began); took >= leaseLasts {
		t.Errorf("it took %s", took)
	}
	a.want(t, "identity/certificate.pem", "renewed while the API server was away")
	secret, err := a.State.get(t.Context())
	if check(t, err); string(secret.Data["identity..certificate.pem"]) != "renewed while the API server was away" {
		t.Errorf("the Secret has %q", secret.Data)
	}
}

func TestAHolderThatIsCutOffGoesOnUntilAnotherOneHasTakenOver(t *testing.T) {
	synctest.Test(t, cutOffHolder)
}

func cutOffHolder(t *testing.T) {
	replicas := newReplicas(t, "a", "b")
	a, b := replicas[0], replicas[1]
	a.activate(t)
	kept := make(chan error, 1)
	go func() { kept <- a.Keep(t.Context()) }()
	ctx, cancel := context.WithTimeout(t.Context(), 3*leaseLasts)
	defer cancel()
	if _, err := b.Acquire(ctx); err == nil {
		t.Fatal("the second replica took a Lease that is renewed")
	}
	if address, err := b.Active(); address != "a:7501" {
		t.Errorf("the second replica sends pods to %q (%v), want a:7501", address, err)
	}
	a.cut.Store(true)
	b.activate(t)
	if a.Confirmed() {
		t.Error("the first replica is sure to be the only one")
	}
	select {
	case err := <-kept:
		t.Fatalf("the first replica stopped while it was cut off: %v", err)
	default:
	}
	a.cut.Store(false)
	select {
	case err := <-kept:
		if !errors.Is(err, ErrReplaced) {
			t.Errorf("the first replica ended with %v", err)
		}
	case <-time.After(time.Minute):
		t.Fatal("the first replica goes on beside the second")
	}
}

// Otherwise two replicas could pass the connections of pods to each other.
func TestTheNextActiveReplicaSendsNoPodsToTheOneBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		replicas := newReplicas(t, "a", "b")
		a, b := replicas[0], replicas[1]
		a.activate(t)
		if _, err := b.Acquire(t.Context()); err != nil { // a doesn't renew the Lease
			t.Fatal(err)
		}
		if address, err := b.Active(); err == nil {
			t.Errorf("the replica that has taken the Lease sends pods to %s", address)
		}
	})
}

func TestASecretWithAForeignKeyIsRefused(t *testing.T) {
	a := newReplicas(t, "a")[0]
	secret, err := a.State.get(t.Context())
	check(t, err)
	secret.Data = map[string][]byte{"....x": nil}
	_, err = a.State.client.CoreV1().Secrets("pentad-system").Update(t.Context(), secret, metav1.UpdateOptions{})
	check(t, err)
	if err := a.Take(t.Context(), 0, 1); err == nil {
		t.Error("a file outside of the data folder was written")
	}
}

func TestADeletedLeaseAndSecretAreReportedUntilTheAgentMayCreateThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var forbidden atomic.Bool
		core := corefake.NewClientset()
		core.PrependReactor("*", "*", func(a clienttesting.Action) (bool, runtime.Object, error) {
			return a.GetVerb() == "create" || a.GetVerb() == "patch" && forbidden.Load(), nil, apierrors.NewForbidden(a.GetResource().GroupResource(), "", nil)
		})
		c, r := &Connection{Core: core, access: newAccess(quiet)}, &replica{dir: t.TempDir()}
		r.Lease, r.State = NewLease(c, Config{}, "a", "", quiet), NewState(c, Config{}, r.dir, quiet)
		r.write(t, "installation", "one")
		r.activate(t)
		go func() { _ = r.Keep(t.Context()) }()
		go func() { _ = r.Run(t.Context()) }()
		forbidden.Store(true)
		check(t, core.CoordinationV1().Leases("pentad-system").Delete(t.Context(), "pentad-agent", metav1.DeleteOptions{}),
			core.CoreV1().Secrets("pentad-system").Delete(t.Context(), "pentad-agent", metav1.DeleteOptions{}))
		time.Sleep(2 * verifyEvery)
		if got := fmt.Sprint(c.access.problem()); !strings.Contains(got, "renew its Lease") || !strings.Contains(got, "save its state") {
			t.Errorf("the problem is %s", got)
		}
		forbidden.Store(false)
		time.Sleep(3 * leaseEvery)
		saved, err := r.Saved(t.Context(), "installation")
		if check(t, err, c.access.problem()); string(saved) != "one" || !r.Confirmed() {
			t.Errorf("the Secret has %q; the Lease is held: %t", saved, r.Confirmed())
		}
	})
}

func TestAFrozenAPIServerIsReportedUntilItAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var frozen atomic.Bool
		core := corefake.NewClientset()
		core.PrependReactor("*", "*", func(clienttesting.Action) (bool, runtime.Object, error) {
			return frozen.Load(), nil, context.DeadlineExceeded
		})
		c := &Connection{Core: core, access: newAccess(quiet)}
		lease := NewLease(c, Config{}, "a", "", quiet)
		_, err := lease.Acquire(t.Context())
		check(t, err)
		go func() { _ = lease.Keep(t.Context()) }()
		frozen.Store(true)
		time.Sleep(callWithin)
		check(t, c.access.problem())
		time.Sleep(leaseLasts)
		if got := c.access.problem(); !errors.Is(got, errNoAnswer) {
			t.Errorf("got %v, want %v", got, errNoAnswer)
		}
		frozen.Store(false)
		time.Sleep(2 * leaseEvery)
		check(t, c.access.problem())
	})
}
