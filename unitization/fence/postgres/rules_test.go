//go:build e2e

package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/postgres"
)

// A hazard is a situation that a rule exists for. It returns the harm that was done, or an empty string. broken says that the rule is broken,
// so that the hazard waits patiently for harm, and only shortly for none.
var hazards = []struct {
	name             string
	rule             int
	acknowledgements int
	members          []string
	harm             func(w world, broken bool) string
}{
	{"rule 2, an open member is armed", 2, 0, []string{"a"}, crashOfABackend},
	{"rule 3, names bear the token", 3, 1, []string{"a", "b", "c"}, oldPrimaryAsStandby},
	{"rule 4, timelines prove nothing", 4, 0, []string{"a", "b"}, twoPromotions},
	{"rule 5, the token is copied before a write is acknowledged", 5, 1, []string{"a", "b"}, writeBeforeTheToken},
	{"rule 7, a checkpoint follows a promotion", 7, 0, []string{"a", "b"}, rewindAfterPromotion},
	{"rule 24, a fence ends a pending promotion", 24, 0, []string{"a"}, latePromotion},
}

func TestTheRulesPreventHarm(t *testing.T) {
	for _, h := range hazards {
		t.Run(h.name, func(t *testing.T) {
			t.Parallel()
			if harm := h.harm(create(t, h.acknowledgements, h.members...).start(t), false); harm != "" {
				t.Error(harm)
			}
		})
	}
}

func TestPlantedViolationsDoHarm(t *testing.T) {
	suite.Planted(t)
	for _, h := range hazards {
		t.Run(h.name, func(t *testing.T) {
			t.Parallel()
			g := create(t, h.acknowledgements, h.members...)
			if h.rule == 7 && g.version(t) >= 16 {
				t.Skip("from version 16 on, pg_rewind also finds the timeline without a checkpoint")
			}
			g.fault = h.rule
			harm := h.harm(g.start(t), true)
			if t.Log(harm); harm == "" {
				t.Error("the broken rule did no harm")
			}
		})
	}
}

// watch returns how long a hazard waits for harm.
func (w world) watch(broken bool) context.Context {
	limit := time.Second
	if broken {
		limit = time.Minute
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), limit)
	w.t.Cleanup(cancel)
	return ctx
}

// signal sends a signal to the one process of a member that a condition on pg_stat_activity selects.
func (w world) signal(member, condition string, signal syscall.Signal) (pid int) {
	w.t.Helper()
	w.Must(w.admin(member).QueryRow(w.t.Context(), "SELECT pid FROM pg_stat_activity WHERE "+condition).Scan(&pid))
	w.Must(syscall.Kill(pid, signal))
	return pid
}

// crashOfABackend makes the postmaster restart the database, without any keeper.
func crashOfABackend(w world, _ bool) string {
	witness := w.admin("a")
	w.signal("a", "pid = pg_backend_pid()", syscall.SIGKILL)
	_, _ = witness.WaitForNotification(w.t.Context()) // returns when the restart ends this session
	w.IDs("a")
	if w.Write(w.t.Context(), "a", 1) == nil {
		return "the server accepts writes after a restart that no keeper has seen"
	}
	return ""
}

// oldPrimaryAsStandby connects an old primary with surplus WAL to the new one, under the name that it had with the old token.
func oldPrimaryAsStandby(w world, broken bool) string {
	w.sql("a", "SELECT pg_switch_wal()")
	w.write("a", 1)
	position := w.Fence(10, "b", "c")
	w.sql("a", "SET synchronous_commit = local; SELECT pg_logical_emit_message(true, 'surplus', repeat('x', 600000))")
	w.Must(w.Node("a").Restart(w.t.Context()))
	w.Finish(10, "b", position, "b", "c")
	w.Must(w.Node("c").Server.Halt(w.t.Context()))

	ctx := w.watch(broken)
	result := make(chan error)
	go func() { result <- w.Write(ctx, "b", 1) }()
	_, port, _ := strings.Cut(w.member("b").Address, ":")
	w.alter("a", fmt.Sprintf("primary_conninfo = 'host=127.0.0.1 port=%s user=pentad passfile=%s application_name=%s'",
		port, filepath.Join(w.member("a").Dir, "driver", "pgpass"), w.Node("a").Database.(*postgres.Driver).StandbyName("a", 0)))
	if <-result == nil && len(w.Oracle.Missing(w.IDs("a"))) > 0 {
		return "the old primary has acknowledged a commit that it doesn't have"
	}
	return ""
}

// twoPromotions promotes two members at the same place, so that both get the same timeline. Then one follows the other.
func twoPromotions(w world, _ bool) string {
	w.Finish(10, "b", w.Fence(10), "b")
	w.write("b", 2)
	order := w.openAlone("a", 20)
	w.sql("a", "SELECT pg_logical_emit_message(true, 'a longer log', repeat('x', 600000))")
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	err := w.Try(ctx, "b", order, func(part string) {
		if part == "connect" { // a member with the wrong WAL would never stream for long
			cancel()
		}
	})
	if !errors.Is(err, context.Canceled) {
		w.Must(err)
	}
	kept := w.IDs("a")
	if slices.ContainsFunc(w.IDs("b"), func(id int64) bool { return !slices.Contains(kept, id) }) {
		return "the member attaches to the primary, but keeps writes that the primary never had"
	}
	w.AwaitCopies("a")
	if losses := w.Node("b").Losses(); len(losses) != 1 || losses[0].Transactions != 2 || losses[0].Token != 10 {
		w.t.Errorf("b reports %+v, want 2 transactions under the token 10", losses)
	}
	return ""
}

// writeBeforeTheToken cancels an Open between the promotion and the token, and lets an application write.
func writeBeforeTheToken(w world, broken bool) string {
	position := w.Fence(9)
	w.Give(fence.Order{Action: fence.CatchUp, Member: "b", Token: 9, Position: position})
	w.Give(fence.Order{Action: fence.Promote, Member: "b", Token: 9})
	order := fence.Order{Action: fence.Open, Member: "b", Token: 10}
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	err := w.Try(ctx, "b", order, func(part string) {
		if part == "write token" {
			cancel()
		}
	})
	if !errors.Is(err, context.Canceled) {
		w.t.Fatalf("Open returned %v, want it canceled", err)
	}
	if w.Write(w.watch(broken), "b", 1) == nil && w.Expect("a", false).Epoch != 10 {
		return "a write is acknowledged, but the member that has it reports the old token"
	}
	w.Give(order)
	w.write("b", 1)
	return ""
}

// rewindAfterPromotion lets an old primary return right after the promotion.
func rewindAfterPromotion(w world, _ bool) string {
	// The promotion's own checkpoint is spread over minutes, if it has pages to write.
	w.sql("a", "CREATE TABLE pages WITH (fillfactor = 10) AS SELECT generate_series(1, 20000)")
	w.write("a", 1)
	w.AwaitCopies("a")
	w.Fence(10, "b")
	w.write("a", 2)
	w.Must(w.Node("a").Restart(w.t.Context()))
	w.Must(w.Do("a", w.openAlone("b", 10)))
	w.AwaitCopies("b")
	if w.did("a", "copy") {
		return "pg_rewind saw no fork, so the old primary needed a whole copy"
	}
	loss := w.Node("a").Losses()[0]
	if saved, err := os.ReadDir(loss.Saved); err != nil || len(saved) == 0 || loss.Transactions != 2 || loss.Last.Before(loss.First) || loss.First.IsZero() {
		w.t.Errorf("the loss is %+v, with the files %v (%v), want 2 transactions with their times and their WAL", loss, saved, err)
	}
	return ""
}

// latePromotion pauses the startup process, so that pg_promote takes effect only after the next Fence.
func latePromotion(w world, broken bool) string {
	w.Fence(10)
	const resting = "backend_type = 'startup' AND wait_event = 'RecoveryRetrieveRetryInterval'"
	var startup int
	w.Eventually("pause the startup process while it rests", func(ctx context.Context) error {
		startup = w.signal("a", "backend_type = 'startup'", syscall.SIGSTOP)
		err := w.admin("a").QueryRow(ctx, "SELECT pid FROM pg_stat_activity WHERE "+resting).Scan(&startup)
		if err != nil {
			w.Must(syscall.Kill(startup, syscall.SIGCONT))
		}
		return err
	})
	ctx, cancel := context.WithCancel(w.t.Context())
	opened := make(chan error)
	go func() { opened <- w.Try(ctx, "a", fence.Order{Action: fence.Open, Member: "a", Token: 11}, nil) }()
	w.Eventually("wait for pg_promote", func(context.Context) error {
		_, err := os.Stat(filepath.Join(w.member("a").Config.DataDir, "promote"))
		return err
	})
	cancel()
	<-opened
	paused := true
	resume := func() {
		if paused {
			paused = false
			w.Must(syscall.Kill(startup, syscall.SIGCONT))
		}
	}
	w.Must(w.Try(w.t.Context(), "a", fence.Order{Action: fence.Fence, Token: 12}, func(part string) {
		if part == "stop" { // the postmaster would wait 5 s for a paused process
			resume()
		}
	}))
	resume()
	for ctx := w.watch(broken); ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		if w.Write(ctx, "a", 1) == nil {
			return "the member has opened after its Fence"
		}
	}
	return ""
}
