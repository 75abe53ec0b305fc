//go:build linux && e2e

package dataplanes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Each step moves another shard, while a handler of the old owner writes for as long as it may. The jobs of both cells write all the time.
// There is no store with a fence, so only the guards keep the writers apart.
func TestAServiceWithoutTheSDKNeverHasTwoWriters(t *testing.T) {
	s := startGuardedShop(t)
	old := s.old
	s.checkRequests()
	stillEchoes := s.openWebSocket()

	s.move("the handler ignores its deadline", func(shard string) { s.linger(shard, "linger-forever") })
	until(t, "the oracle finds the handler that ignores its deadline", func() error {
		return matches(fmt.Sprint(s.overlap("1")), "rz01 linger-forever")
	})
	s.move("the handler outlives its caller", func(shard string) { s.linger(shard, "linger") })
	s.move("the handler outlives its gRPC caller", func(shard string) { s.linger(shard, "linger-grpc") })
	s.move("the handler streams its response", func(shard string) { s.linger(shard, "linger-streaming") })
	s.move("the handler outlives its server's timeout", func(shard string) { s.linger(shard, "linger-timed-out") })
	var finish func()
	s.move("callers send slowly", func(shard string) { finish = s.sendSlowly(shard) })
	finish()

	s.move("the sidecar hangs", func(shard string) {
		s.linger(shard, "linger")
		s.must(old.sidecar.Signal(syscall.SIGSTOP))
		s.checkWithoutSidecar()
	})
	s.must(old.sidecar.Signal(syscall.SIGCONT))
	s.move("the sidecar is killed and starts again", func(shard string) {
		s.linger(shard, "linger")
		old.sidecar.end(syscall.SIGKILL)
		s.checkWithoutSidecar()
		old.startSidecar()
	})
	s.move("the sidecar stops", func(shard string) {
		s.linger(shard, "linger")
		old.sidecar.end(syscall.SIGTERM)
	})
	old.startSidecar()
	stillEchoes()
	s.move("Envoy is killed", func(shard string) {
		s.linger(shard, "linger")
		s.must(old.envoy.process.Kill())
	})
	s.sees("dial", func() string { return raw(old.envoy.admin, "GET /ready") })
	old.envoy = startEnvoy(t, old.unit, old.envoy.egress, old.envoy.admin, "delta", old.bootstrap)
	s.move("the job stops asking", func(string) { s.must(os.WriteFile(old.folder+"/jobs.silent", nil, 0o600)) })
	s.must(os.Remove(old.folder + "/jobs.silent"))

	s.move("the sidecar is cut off, and the gateway has no relay", func(shard string) {
		s.cutOffGateway()
		s.keepLingering(shard)
		old.cutOff()
	})
	s.sees("409 NO_PERMIT", func() string { return old.write("0") })
	s.checkRepeatedAtTheOwner()

	for shard := 2; shard <= s.moved; shard++ {
		if err := s.overlap(fmt.Sprint(shard)); err != nil {
			t.Errorf("shard %d: %v", shard, err)
		}
	}
	for _, proxy := range []*envoy{s.gateway, s.next.envoy} {
		if rejected := proxy.rejected(); len(rejected) > 0 {
			t.Errorf("%s rejected %v", proxy.name, rejected)
		}
	}
}

// move moves the next shard after a fault has begun. It returns when the new owner's handler and job have written.
func (s *guardedShop) move(while string, begin func(shard string)) {
	s.Helper()
	s.moved++
	shard := fmt.Sprint(s.moved)
	s.sees("200 rz01", func() string { return s.post("/orders/place", "", "x-user-id: "+shard) })
	s.awaitWrite(shard, "rz01 job")
	mode := v1alpha1.SwitchoverPlanned
	if s.moved%4 == 0 {
		mode = v1alpha1.SwitchoverDisaster
	}
	made, err := s.operator.Switchovers().Create(s.ctx, &v1alpha1.Switchover{
		ObjectMeta: metav1.ObjectMeta{Name: "shard-" + shard},
		Spec: v1alpha1.SwitchoverSpec{Mode: mode, Moves: []v1alpha1.Move{{
			Unitization: "users", Unit: "rz01", ToUnit: "rz02", ToCenters: []string{center},
			Shards: []v1alpha1.ShardRange{{From: int32(s.moved), To: int32(s.moved)}},
		}}},
	}, metav1.CreateOptions{})
	s.must(err)
	begin(shard)
	until(s.T, "the switchover is approved", func() error { // not before the previous one is done
		_, err := s.operator.Switchovers().Approve(s.ctx, made.Name, made.Status.PlanHash)
		return err
	})
	approved := time.Now()
	s.sees("200  rz02", func() string { return s.next.write(shard) })
	s.Logf("shard %s (%s), while %s: the new owner writes after %s", shard, mode, while, time.Since(approved).Round(time.Millisecond))
	s.awaitWrite(shard, "rz02 job")
}

// writes returns the lines of the journal for a shard: the unit and a note.
func (s *guardedShop) writes(shard string) (lines []string) {
	text, err := os.ReadFile(s.journal)
	s.must(err)
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, shard+" "); ok {
			lines = append(lines, strings.TrimSpace(rest))
		}
	}
	return lines
}

// overlap is the oracle: it finds a write of the old owner after one of the new owner.
func (s *guardedShop) overlap(shard string) error {
	moved := false
	for _, line := range s.writes(shard) {
		if moved = moved || strings.HasPrefix(line, "rz02"); moved && strings.HasPrefix(line, "rz01") {
			return errors.New(line + " wrote after rz02")
		}
	}
	return nil
}

// awaitWrite waits for another such line in the journal.
func (s *guardedShop) awaitWrite(shard, line string) {
	s.Helper()
	before := len(s.writes(shard))
	s.sees(".*"+line, func() string { return fmt.Sprint(s.writes(shard)[before:]) })
}

// linger calls a handler, and leaves when the handler has begun to write.
func (s *guardedShop) linger(shard, how string) {
	ctx, leave := context.WithCancel(s.ctx)
	defer leave()
	s.calling.Go(func() {
		for ; ctx.Err() == nil && !slices.Contains(s.writes(shard), "rz01 "+how); time.Sleep(lookEach) {
			s.callHandler(ctx, shard, how)
		}
	})
	s.sees(".*rz01 "+how, func() string { return fmt.Sprint(s.writes(shard)) })
}

// keepLingering starts a lingering handler ten times a second, so that one is admitted at the last moment.
func (s *guardedShop) keepLingering(shard string) {
	s.calling.Go(func() {
		for ; s.ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			raw(s.old.http, "POST /orders/linger-timed-out", "x-pentad-shard: "+shard)
		}
	})
	s.awaitWrite(shard, "rz01 linger-timed-out")
}

func (s *guardedShop) callHandler(ctx context.Context, user, how string) {
	if how == "linger-grpc" {
		_, _ = finishCall(s.old.beginCall(ctx, how, user))
		return
	}
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+s.gateway.egress+"/orders/"+how, nil)
	request.Host, request.Header = publicHost, http.Header{"X-User-Id": {user}}
	if response, err := s.browser.Do(request); err == nil {
		_, _ = io.Copy(io.Discard, response.Body)
		_ = response.Body.Close()
	}
}

// checkRepeatedAtTheOwner calls the last shard through the gateway, which still has the old owner.
func (s *guardedShop) checkRepeatedAtTheOwner() {
	s.forward(s.old.relay, s.site.Relays(center)[0])
	user := fmt.Sprint(s.moved)
	s.sees("200 rz02 100000", func() string { return s.post("/orders/place", strings.Repeat("b", 100_000), "x-user-id: "+user) })
	s.sees("rz02", func() string { return s.pay(user) })
}

// sees repeats a request until the answer matches. On a busy machine, any write may be refused for a moment.
func (s *guardedShop) sees(want string, request func() string) {
	s.Helper()
	until(s.T, "the answer is "+want, func() error { return matches(request(), want) })
}
