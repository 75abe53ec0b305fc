package recovery

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/clitest"
	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/recovery"
)

func TestOnlyARunThatIsDoneAsPlannedExitsWithZero(t *testing.T) {
	for phase, want := range map[v1alpha1.RecoveryPhase]int{
		v1alpha1.RecoveryPlanned: exit.Held, v1alpha1.RecoveryHeld: exit.Held, v1alpha1.RecoveryDone: exit.Flawed,
		v1alpha1.RecoveryAborted: exit.Failed, v1alpha1.RecoverySuperseded: exit.Failed,
	} {
		err := concludeRecovery(io.Discard, &v1alpha1.Recovery{Status: v1alpha1.RecoveryStatus{Phase: phase, Message: "a hook said \x1b[2J"}})
		if err == nil || exit.Status(err) != want || strings.Contains(err.Error(), "\x1b") {
			t.Errorf("%s: got %q with status %d, want plain text with status %d", phase, err, exit.Status(err), want)
		}
	}
	done := &v1alpha1.Recovery{Status: v1alpha1.RecoveryStatus{Phase: v1alpha1.RecoveryDone, Message: recovery.AllDone}}
	if err := concludeRecovery(io.Discard, done); err != nil {
		t.Error(err)
	}
}

func TestProgressShowsChangesAndGivesAdviceOnlyAfterAWhile(t *testing.T) {
	noon, out := time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC), &bytes.Buffer{}
	r := &v1alpha1.Recovery{Status: v1alpha1.RecoveryStatus{Phase: v1alpha1.RecoveryRunning, Steps: []v1alpha1.StepStatus{{
		RecoveryStep: v1alpha1.RecoveryStep{Name: "users", Switchover: []string{"users"}},
		StepState:    v1alpha1.StepState{Phase: v1alpha1.StepRunning, Object: "x", StartedAt: &metav1.MicroTime{Time: noon}, Message: "x is Fencing: repair it"},
	}}}}
	p, seconds := &runProgress{out: out, shown: map[string]string{}}, 0
	for ; seconds < 60 && p.show(r, noon.Add(time.Duration(seconds)*time.Second)); seconds++ {
		if seconds == 11 {
			r.Status.Phase = v1alpha1.RecoveryHeld
		}
	}
	const want = `12:00:00Z  users  Running  x is Fencing
12:00:10Z  Running, 0 of 1 steps have ended
12:00:15Z  users  Running  x is Fencing: repair it
`
	if out.String() != want || seconds != 22 {
		t.Errorf("got, in %d s:\n%swant, in 22 s:\n%s", seconds, out, want)
	}
}

func TestStartFindsItsRunIfTheServerDiesBeforeItAnswers(t *testing.T) {
	var mu sync.Mutex
	stored := v1alpha1.RecoveryList{TypeMeta: metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "RecoveryList"}}
	c, err := cli.Kubeconfig{File: clitest.ServeAPI(t, func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if r.Method == http.MethodPost {
			var created v1alpha1.Recovery
			_ = json.NewDecoder(r.Body).Decode(&created)
			stored.Items = append(stored.Items, created)
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(stored)
	})}.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	r, created, err := findOrCreateRecovery(t.Context(), c, v1alpha1.RecoverySpec{Plan: "out", Mode: v1alpha1.SwitchoverPlanned})
	if err != nil || !created || r.Name != "out-1" {
		t.Errorf("got %+v, created %t, error %v; want to have created out-1", r, created, err)
	}
}

func TestAnApprovalOfAnOutdatedPlanIsKnownToBeRefused(t *testing.T) {
	conflict := apierrors.NewConflict(schema.GroupResource{Resource: "recoveries"}, "out-1", errors.New("the plan has changed")).Status()
	conflict.APIVersion, conflict.Kind = "v1", "Status"
	conflict.Details.Causes = []metav1.StatusCause{{Field: "planHash"}}

	c, err := cli.Kubeconfig{File: clitest.ServeAPI(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusConflict)
		_ = json.NewEncoder(w).Encode(conflict)
	})}.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	cmd.SetOut(io.Discard)

	r := &v1alpha1.Recovery{ObjectMeta: metav1.ObjectMeta{Name: "out-1"}}
	_, err = approveRecovery(cmd, c, r, v1alpha1.RecoveryDecision{PlanHash: "old"})
	if got := exit.Status(err); got != exit.Usage {
		t.Errorf("got %v with status %d, want status %d", err, got, exit.Usage)
	}
}
