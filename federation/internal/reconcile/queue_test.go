package reconcile_test

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/reconcile"
	"pentad.dev/pentad/federation/model"
)

// leader runs a controller of Centers that watches ServicePolicies and reports, and records which Centers it reconciles.
type leader struct {
	*testing.T
	machine *intent.FSM
	reports *feed.Log
	index   uint64

	mu     sync.Mutex
	calls  []string
	result contract.Result
	err    error
}

func lead(t *testing.T) *leader {
	l := &leader{T: t}
	feeds, err := feed.OpenSet("", feed.Options{})
	l.must(err)
	l.reports = feeds.Log(model.FeedID("vm", model.ReportsSource))
	_, err = l.reports.Begin(1, nil)
	l.must(err)
	l.machine, err = intent.New(intent.Config{})
	l.must(err)
	l.createCenter("a")

	reconciler := func(_ context.Context, r contract.Request[*v1alpha1.Center]) (contract.Result, error) {
		if r.Object.Name == "slow" {
			<-t.Context().Done()
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.calls = append(l.calls, r.Object.Name)
		result, err := l.result, l.err
		l.result, l.err = contract.Result{}, nil
		return result, err
	}
	kind := contract.Kind[*v1alpha1.Center]{
		Watches: []string{v1alpha1.KindServicePolicy}, Report: model.KindRegistryReport,
		Open: func(contract.Env) contract.Controller[*v1alpha1.Center] {
			return contract.Controller[*v1alpha1.Center]{NewReconciler: func() contract.Reconciler[*v1alpha1.Center] { return reconciler }}
		},
	}
	config := reconcile.Config{Machine: l.machine, Env: contract.Env{Feeds: feeds}, Log: slog.New(slog.DiscardHandler)}
	go reconcile.New(config, []*contract.Any{kind.Any()}).Lead(t.Context())
	l.reconciles("at the start of the term", "a")
	return l
}

func (l *leader) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l *leader) createCenter(name string) {
	l.create(&v1alpha1.Center{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.CenterSpec{Region: "r"}})
}

func (l *leader) create(object v1alpha1.Object) {
	id, kind := uuid.New(), v1alpha1.KindOf(object)
	object.GetObjectKind().SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(kind))
	object.SetUID(types.UID(id.String()))
	object.SetGeneration(1)
	object.SetCreationTimestamp(metav1.Now())
	v1alpha1.Default(object)
	v1alpha1.DeriveStatus(object, l.machine.View().Lookup())
	value, err := json.Marshal(object)
	l.must(err)
	command, err := intent.Encode(&intentpb.Command{
		Id: id[:], ProposedAtUnixMs: time.Now().UnixMilli(),
		Operation: &intentpb.Command_Create{Create: &intentpb.Create{Kind: kind, Name: object.GetName(), Value: value}},
	})
	l.must(err)
	l.index++
	if result, err := intent.DecodeResult(l.machine.Apply(l.index, command)); err != nil || !result.OK {
		l.Fatalf("create %s: got %+v, %v", kind, result, err)
	}
}

// returns sets what the next call of the reconciler returns.
func (l *leader) returns(result contract.Result, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.result, l.err = result, err
}

// reconciles checks which Centers were reconciled since the last call.
func (l *leader) reconciles(when string, want ...string) {
	l.Helper()
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	if got := slices.Compact(slices.Sorted(slices.Values(l.calls))); !slices.Equal(got, want) {
		l.Errorf("%s: got %q, want %q", when, got, want)
	}
	l.calls = nil
}

func TestAChangeReconcilesTheObjectsThatItConcerns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := lead(t)
		l.createCenter("b")
		l.reconciles("after a creation", "b")
		l.create(&v1alpha1.ServicePolicy{ObjectMeta: metav1.ObjectMeta{Name: "p"}, Spec: v1alpha1.ServicePolicySpec{Service: "p"}})
		l.reconciles("after a change of a watched kind", "a", "b")
		for _, value := range [][]byte{[]byte("new"), []byte("changed"), nil} {
			_, err := l.reports.Commit(feed.Change{Kind: model.KindRegistryReport, Key: "a", Value: value})
			l.must(err)
			l.reconciles("after a report was added, changed or deleted", "a")
		}
		time.Sleep(time.Hour)
		l.reconciles("without a change")
	})
}

func TestAnObjectIsReconciledAgainAfterAnErrorOrOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := lead(t)
		l.returns(contract.Result{}, errors.New("no data"))
		l.createCenter("b")
		l.reconciles("after a creation", "b")
		l.returns(contract.Result{RequeueAfter: time.Minute}, nil)
		time.Sleep(time.Second)
		l.reconciles("after an error", "b")
		time.Sleep(58 * time.Second)
		l.reconciles("before RequeueAfter")
		time.Sleep(2 * time.Second)
		l.reconciles("after RequeueAfter", "b")
	})
}

func TestASlowObjectDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := lead(t)
		l.createCenter("slow")
		l.createCenter("b")
		l.reconciles("while another reconciler waits", "b")
		_, err := l.reports.Begin(2, nil)
		l.must(err)
		l.reconciles("after an agent has replaced all reports", "a", "b")
	})
}
