//go:build linux && e2e

package clusters

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/drill/agreement"
	"pentad.dev/pentad/e2e-multicluster/kube"
)

// calledService is what all clients of the story call.
var calledService = agreement.Target{Service: "orders.default"}

// statusWatch records the outages that each server shows, once a second.
type statusWatch struct {
	began time.Time
	mu    sync.Mutex
	looks []agreement.Look
}

func (w *statusWatch) seen() []agreement.Look {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.looks)
}

// watchStatus reads the servers' status pages until judge is called. judge compares them with what the clients saw in all phases.
func (s *story) watchStatus() (judge func()) {
	s.Helper()
	w := &statusWatch{began: time.Now()}
	s.watch = w
	ctx, stop := context.WithCancel(s.Context())
	var reading sync.WaitGroup
	for _, server := range s.Servers() {
		api, err := s.Client(time.Second, server)
		s.must(err)
		reading.Go(func() {
			defer api.Close()
			for ; ctx.Err() == nil; time.Sleep(time.Second) {
				var page struct{ Outages *answers.Outages }
				if json.Unmarshal(api.Statuses(ctx, 2*time.Second)[0].Page, &page) == nil && page.Outages != nil {
					w.mu.Lock()
					w.looks = append(w.looks, agreement.Look{Center: server.Center, At: time.Since(w.began), Outages: *page.Outages})
					w.mu.Unlock()
				}
			}
		})
	}
	return func() {
		stop()
		reading.Wait()
		result := s.agreement()
		for _, violation := range result.Violations {
			s.Errorf("the status disagrees with the clients: %s", violation)
		}
		s.Logf("%d long failures were compared with %d status pages", result.Long, len(w.looks))
	}
}

func (s *story) agreement() agreement.Result {
	var calls []agreement.Call
	for _, c := range s.all {
		for _, call := range s.Calls(c.name) {
			// The clients of a cluster that has left are no part of the estate.
			if left := c.center == meshed && !s.leaving.IsZero() && call.Start.After(s.leaving); !call.Down && !left {
				calls = append(calls, agreement.Call{Target: calledService, Client: c.name, Center: c.center, Start: call.Start.Sub(s.watch.began), OK: call.By != ""})
			}
		}
	}
	return agreement.Judge(calls, s.watch.seen())
}

// outage restricts the service to a center that has no endpoints, until clients have failed for so long that the status must name it.
func (s *story) outage() {
	s.Helper()
	long := s.agreement().Long
	was := s.swapFailover([]v1alpha1.FailoverTier{{Centers: []string{remote}}})
	time.Sleep(agreement.Within + 3*agreement.Ahead)
	if s.agreement().Long == long {
		s.Error("no client failed for long, although its policy leads to no endpoint")
	}
	s.swapFailover(was)
	s.athome(s.all)
	s.must(kube.Until(s.within(), func() error {
		if looks := s.watch.seen(); len(looks) == 0 || slices.ContainsFunc(looks[len(looks)-1].List, calledService.NamedBy) {
			return fmt.Errorf("no status shows that %s works again", calledService)
		}
		return nil
	}))
}

// swapFailover gives the policy of orders other tiers, and returns those that it had.
func (s *story) swapFailover(tiers []v1alpha1.FailoverTier) (was []v1alpha1.FailoverTier) {
	s.Helper()
	s.must(kube.Until(s.within(), func() error { // the leader may write a condition in between
		policy, err := s.api.ServicePolicies().Get(s.within(), "orders", metav1.GetOptions{})
		if err == nil {
			was, policy.Spec.Failover = policy.Spec.Failover, tiers
			_, err = s.api.ServicePolicies().Update(s.within(), policy, metav1.UpdateOptions{})
		}
		return err
	}))
	return was
}
