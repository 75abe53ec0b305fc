//go:build linux && e2e

package dataplanes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/process/backoff"
)

const usersKey, testersKey = "120000", "990000"

func TestASidecarKeepsALoadTestAndUsersApart(t *testing.T) {
	a, credential := startLimitedApp(t, (*limitedApp).declareReservedKeys), mark.NewCredential()
	gets := func(want, line, key, value string) error {
		if got := a.sendKeyed(a.guarded, line, key, value); got != want {
			return fmt.Errorf("%s with the key %q and the mark %q: got %q, want %q", line, key, value, got, want)
		}
		return nil
	}
	const read, write = "GET /orders/7", "POST /orders"
	both := func(want, key, value string) error {
		return errors.Join(gets(want, read, key, value), gets(want, write, key, value))
	}
	always := func() error {
		return errors.Join(both("200 1", usersKey, ""), both("200 1", testersKey+"0", ""), both("403 MARK_MISSING", "0"+testersKey, ""),
			both("403 BAD_MARK", usersKey, credential), both("403 BAD_MARK", testersKey, mark.NewCredential()),
			a.checkMessage(`"shadow":false`, usersKey, ""), a.checkMessage("MARK_MISSING", testersKey, ""), a.checkMessage("BAD_SHARD", "", ""))
	}
	// Until Envoy has the routes, it shows no key, and an admitted write would keep the guard out of the test. Without a shard, none is admitted.
	until(t, "Envoy shows the key", func() error {
		if got := a.sendWith(a.guarded, write, "orders", http.Header{"x-user-id": {testersKey}}); got != "403 MARK_MISSING" {
			return errors.New(got)
		}
		return nil
	})
	until(t, "before the test", func() error { return errors.Join(always(), both("403 BAD_MARK", testersKey, credential)) })
	a.overload(a.unguarded, credential)

	a.runLoadTest(credential)
	until(t, "during the test", func() error {
		return errors.Join(always(), both("200 4", testersKey, credential), a.checkMessage(`"shadow":true`, testersKey, credential))
	})
	a.overload(a.guarded, credential)
	until(t, "a write needs its key", func() error { return gets("403 NO_KEY", write, "", "") })
	until(t, "that write has stopped the test", func() error { return errors.Join(always(), both("403 BAD_MARK", testersKey, credential)) })

	a.sidecar.end(syscall.SIGKILL)
	until(t, "without the sidecar, only the reads of users pass", func() error {
		if got := a.sendKeyed(a.unguarded, read, testersKey, credential); got != "500" {
			return fmt.Errorf("a marked read at the unguarded port: got %q, want 500", got)
		}
		return errors.Join(gets("200", read, usersKey, ""), both("500", testersKey, credential), both("503 NO_PERMIT", testersKey, ""))
	})
}

func (a *limitedApp) sendKeyed(address, line, key, value string) string {
	return a.sendWith(address, line, "orders", http.Header{"x-pentad-shard": {"0"}, "x-user-id": {key}, mark.Header: {value}})
}

// overload sends real calls at 40 % of the application's capacity, and marked calls at 160 %.
func (a *limitedApp) overload(address, credential string) {
	const calls = 1000
	var mu sync.Mutex
	users, marked := map[string]int{}, map[string]int{} // by answer
	var callers sync.WaitGroup
	tick := time.Tick(12500 * time.Microsecond)
	for i := range 5 * calls {
		answers, key, value := marked, testersKey, credential
		if i%5 == 0 {
			<-tick
			answers, key, value = users, usersKey, ""
		}
		callers.Go(func() {
			got := a.sendKeyed(address, "GET /orders/work", key, value)
			mu.Lock()
			defer mu.Unlock()
			answers[got]++
		})
	}
	callers.Wait()
	a.Logf("real calls got %v, and marked calls %v", users, marked)
	if users["200"] < calls-1 || marked["200"] == 0 || marked["429 OVERLOADED"] == 0 {
		a.Error("want 99.9 % of the real calls to succeed, while marked calls are both served and shed")
	}
}

// checkMessage asks the sidecar as a consumer does.
func (a *limitedApp) checkMessage(want, key, value string) error {
	jobs := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", a.jobs)
	}}}
	response, err := jobs.Post("http://sidecar/v1/check", "", strings.NewReader(fmt.Sprintf(`{"key": %q, "mark": %q}`, key, value)))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if got, _ := io.ReadAll(response.Body); !strings.Contains(string(got), want) {
		return fmt.Errorf("a message with the key %q: got %s, want %s", key, got, want)
	}
	return nil
}

// runLoadTest returns when a test of orders runs. It keeps sending heartbeats, and real calls for the test's check.
func (a *limitedApp) runLoadTest(credential string) {
	tests := a.operator.LoadTests()
	test, err := tests.Create(a.ctx, &v1alpha1.LoadTest{ObjectMeta: metav1.ObjectMeta{Name: "rehearsal"}, Spec: v1alpha1.LoadTestSpec{
		Services: []string{"orders"}, Checks: []v1alpha1.ShiftCheck{{MaxMeanLatency: &metav1.Duration{Duration: patience}}},
		MaxDuration: metav1.Duration{Duration: time.Hour}, CredentialSHA256: mark.Hash(credential),
	}}, metav1.CreateOptions{})
	a.must(err)
	a.calling.Go(func() {
		for backoff.Sleep(a.ctx, mark.HeartbeatEvery) {
			_, _ = tests.Heartbeat(a.ctx, test.Name, credential) // a lasting failure stops the test
		}
	})
	a.calling.Go(func() {
		for backoff.Sleep(a.ctx, lookEach) {
			a.sendKeyed(a.egress, "GET /orders/7", usersKey, "")
		}
	})
	_, err = tests.Approve(a.ctx, test.Name, test.Status.PlanHash)
	a.must(err)
	until(a.T, "the test runs", func() error {
		if answer, err := tests.Heartbeat(a.ctx, test.Name, credential); err != nil || !answer.Open {
			return errors.Join(err, fmt.Errorf("%+v", answer))
		}
		return nil
	})
}

// declareReservedKeys creates a unit with reserved keys and a shadow, and its service orders at the guarded port.
func (a *limitedApp) declareReservedKeys() {
	clusters, err := a.operator.Clusters().List(a.ctx, metav1.ListOptions{})
	a.must(err)
	store := &v1alpha1.Store{ObjectMeta: metav1.ObjectMeta{Name: "orders"}, Spec: v1alpha1.StoreSpec{
		Primary: center, Replication: v1alpha1.ReplicationAsynchronous, Shadow: &v1alpha1.StoreShadow{Database: "orders_shadow"},
		Members: []v1alpha1.StoreMember{{Center: center, Cluster: clusters.Items[0].Name, Webhook: &v1alpha1.WebhookDriver{URL: "https://" + freeAddresses(a.T, 1)[0]}}},
	}}
	until(a.T, "the estate has the level for shadows", func() error {
		_, err := a.operator.Stores().Create(a.ctx, store, metav1.CreateOptions{})
		return err
	})
	_, err = a.operator.Unitizations().Create(a.ctx, &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: v1alpha1.UnitizationSpec{
		Shards: 2, Key: &v1alpha1.ShardingKey{Header: "x-user-id", Function: v1alpha1.KeyModulo}, Guard: true,
		ReservedKeys: &v1alpha1.ReservedKeys{Prefix: "99", Length: 6},
		Units:        []v1alpha1.Unit{{Name: "rz01", Store: "orders", Cells: []v1alpha1.Cell{{Center: center}}, Shards: []v1alpha1.ShardRange{{From: 0, To: 1}}}},
		Services:     []v1alpha1.ServiceBinding{{Name: "orders", Reads: []string{"GET /orders/*"}}},
	}}, metav1.CreateOptions{})
	a.must(err)
	at := netip.MustParseAddrPort(a.guarded)
	a.more = func() []object {
		return []object{{
			"name": "orders", "ports": []object{{"name": "main", "port": 80, "protocol": "HTTP"}},
			"instances": []object{{"name": "i1", "unit": "rz01", "address": at.Addr().String(), "ports": object{"main": at.Port()}}},
		}}
	}
	a.register()
}
