//go:build linux && e2e

package apply

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"pentad.dev/pentad/federation/application"
)

// BenchmarkApply compares the agent with plain applies at the same concurrency, for applications of five objects without pods.
// The two take turns in batches, so that both meet a cluster of the same size.
func BenchmarkApply(b *testing.B) {
	for _, n := range []int{200, 1000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) { benchmarkApply(b, n) })
	}
}

func benchmarkApply(b *testing.B, n int) {
	r := newRig(b, startMember(b), "bench")
	r.run(configMap("warm", ""))
	r.writes()
	documents := func(name string) []string {
		return []string{
			with(account, "web", name), configMap(name, "1"), configMap(name+"-more", "1"),
			with(service, "web", name, "selector:", "clusterIP: None, selector:"), with(deployment, "web", name, "replicas: 1", "replicas: 0"),
		}
	}
	config := rest.CopyConfig(r.Config)
	config.QPS = -1
	client := dynamic.NewForConfigOrDie(config)
	const batch = 100
	var plain, checking, applying time.Duration
	for first := 0; first < n; first += batch {
		last := min(first+batch, n) - 1
		began := time.Now()
		var group errgroup.Group
		group.SetLimit(workers)
		for i := first; i <= last; i++ {
			group.Go(func() error {
				for _, document := range documents(fmt.Sprint("plain-", i)) {
					u := r.object(document)
					if _, err := clientOf(client, u).Apply(b.Context(), u.GetName(), u, metav1.ApplyOptions{FieldManager: "plain"}); err != nil {
						return err
					}
				}
				return nil
			})
		}
		must(b, group.Wait())
		r.awaitField(with(deployment, "web", fmt.Sprint("plain-", last)), 1, "status", "observedGeneration") // the agent waits for the controller too
		plain += time.Since(began)

		next, run := map[string]assignment{}, map[string]assignment{}
		for i := first; i <= last; i++ {
			name := fmt.Sprint("app-", i)
			v := r.release(documents(name)...)
			next[name], run[name] = assignment{Next: v}, assignment{Run: v}
		}
		checking += r.timeUntilReady(next)
		applying += r.timeUntilReady(run)
	}
	r.stop()
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(plain.Seconds(), "plain-s")
	b.ReportMetric(checking.Seconds()/plain.Seconds(), "dry-run/plain")
	b.ReportMetric(applying.Seconds()/plain.Seconds(), "apply/plain")
	b.ReportMetric(float64(strings.Count(strings.Join(r.requests, ""), "GET "))/float64(n), "reads/app")
	b.ReportMetric(float64(len(r.writes()))/float64(n), "writes/app")
}

func (r *rig) timeUntilReady(assignments map[string]assignment) time.Duration {
	began := time.Now()
	for name, a := range assignments {
		r.set(name, application.Order{UID: name, Assignment: a})
	}
	ready := func(o *application.Outcome) bool { return o == nil || o.Health == application.Ready }
	for name := range assignments {
		r.until(func() error {
			if got := r.report(name); got == nil || got.Order != r.orders[name].Hash() || got.Unknown != "" || !ready(got.Next) || !ready(got.Run) {
				return fmt.Errorf("%s isn't ready: %+v", name, got)
			}
			return nil
		})
	}
	return time.Since(began)
}
