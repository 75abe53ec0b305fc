// Package conformance tests a fence.Database with real servers. A driver's test describes a Group, and calls Run. For its own cases, it uses
// Start and the methods of Store.
//
// The suite calls the drivers in the test's process, so that process must run as the servers' user.
package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// Group is a primary with two standbys. Their servers don't run yet, and their table of ids is empty.
type Group struct {
	// Driver is the driver's name in a Store.
	Driver string
	// Members has the primary first.
	Members []Member
	// Acknowledgements is 1 if the group is synchronous, and otherwise 0.
	Acknowledgements int
	// Connect connects to the server at an address, with an application's account.
	Connect func(ctx context.Context, address string) (Client, error)
	// Audit is like Connect, with an account that can also read at a member that refuses applications. It may be nil. If it is set, the
	// suite checks that a returning member refuses the reads of Connect until it follows.
	Audit func(ctx context.Context, address string) (Client, error)
}

// Member is one member of a Group.
type Member struct {
	Name, Address string
	// Command starts the server.
	Command []string
	// Dir is a folder for the server's log and the driver's notes.
	Dir string
	// New returns a driver.
	New func(fence.Site) (fence.Database, error)
}

// Subject is a driver under test.
type Subject struct {
	// Create creates a group, and removes it at the end of the test. Run calls it twice.
	Create func(t *testing.T, acknowledgements int) Group
	// HaltInSteps makes the interrupted steps halt the server too. That costs a start of the server for each part of each step.
	HaltInSteps bool
}

// Run runs all cases for a synchronous and for an asynchronous group. The cases of a group build on each other, to save starts of servers.
func Run(t *testing.T, subject Subject) {
	for acknowledgements, name := range []string{"asynchronous", "synchronous"} {
		t.Run(name, func(t *testing.T) {
			s := Start(t, subject.Create(t, acknowledgements))
			a, b, c := s.Nodes[0].Name, s.Nodes[1].Name, s.Nodes[2].Name
			if !s.Nodes[0].Server.Launch().WasPrimary || s.Nodes[1].Server.Launch().WasPrimary {
				t.Fatalf("Launch.WasPrimary must be set at %s, and not at %s", a, b)
			}
			t.Log("a planned move, and back")
			s.planned(10, a, b)
			s.planned(20, b, a)
			t.Log("an abort")
			s.abort(30, a, c)
			t.Log("a restart of the primary")
			s.reopen(31, a)
			t.Log("a disaster, and the return of the old primary")
			s.disaster(40, a, b, c)
			t.Log("each step interrupted and repeated")
			s.Interrupt, s.InterruptServer = true, subject.HaltInSteps
			if acknowledgements > 0 {
				s.planned(50, b, c)
			} else {
				s.disaster(50, b, c, a)
			}
		})
	}
}

// planned moves the store under load. Nothing may be lost, and the old primary may accept nothing after its Fence.
func (s *Store) planned(token uint64, from, to string) {
	lost := len(s.Oracle.Missing(s.IDs(from)))
	stop := s.Load()
	s.AwaitWrites(from)
	s.logParts(false)
	began := time.Now()
	position := s.Fence(token)
	fenced := time.Now()
	s.Finish(token, to, position)
	s.AwaitWrites(to)
	stop()
	if !s.Interrupt {
		s.t.Logf("%s to %s: no write was acknowledged for %s", from, to, s.Oracle.LongestPause(began).Round(time.Millisecond))
		s.logParts(true)
	}
	s.expectNoWrites(fenced, to)
	s.expectMissing(to, lost)
	s.AwaitCopies(to)
	if loss := s.lastLoss(from); loss.Transactions != 0 || loss.Uncounted != "" {
		s.t.Errorf("%s reports %+v after a planned move, want no loss", from, loss)
	}
	s.Eventually("read the pause at "+to, func(ctx context.Context) error {
		pause, known, err := s.Node(to).Database.Pause(ctx, token)
		if err != nil || !known {
			return errors.Join(err, errors.New("it is not known"))
		}
		// Some logs have only whole seconds.
		if pause.LastCommit.After(fenced) || pause.Opened.Before(fenced.Add(-time.Second)) || pause.Opened.After(time.Now()) {
			s.t.Errorf("the pause is %+v, but the fence ended at %s", pause, fenced)
		}
		return nil
	})
}

// abort ends a switchover after Promote. The old primary opens again under the next token.
func (s *Store) abort(token uint64, primary, target string) {
	stop := s.Load()
	s.AwaitWrites(primary)
	began := time.Now()
	position := s.Fence(token)
	s.Give(fence.Order{Action: fence.CatchUp, Member: target, Token: token, Step: 1, Position: position})
	s.Give(fence.Order{Action: fence.Promote, Member: target, Token: token, Step: 2})
	s.Give(fence.Order{Action: fence.Unfence, Member: primary, Token: token + 1, Step: 3})
	s.AwaitWrites(primary)
	stop()
	s.expectNoWrites(began, primary)
	s.expectMissing(primary, 0)
	s.AwaitCopies(primary)
}

// reopen halts the primary. It must start closed, and the order in force must open it again.
func (s *Store) reopen(token uint64, primary string) {
	s.Must(s.Node(primary).Restart(s.ctx))
	s.Expect(primary, false)
	s.Give(fence.Order{Action: fence.Unfence, Member: primary, Token: token, Step: 3})
	s.Eventually("write at "+primary, func(ctx context.Context) error { return s.Write(ctx, primary, 3) })
	s.expectMissing(primary, 0)
	s.AwaitCopies(primary)
}

// waitingCommits is the most commits that wait for a standby in disaster: one of the Load, and one more.
const waitingCommits = 2

// disaster cuts the primary off from its standbys, halts it, and opens the target. Then the old primary returns.
func (s *Store) disaster(token uint64, old, target, third string) {
	lostBefore, reports := len(s.Oracle.Missing(s.IDs(old))), len(s.Node(old).Losses())
	stop := s.Load()
	s.AwaitWrites(old)
	// The target stops copying first, so it must catch up from the third member.
	s.Fence(token, target)
	s.AwaitWrites(old)
	position := s.Fence(token, target, third)
	cut := time.Now()
	if s.group.Acknowledgements == 0 {
		s.AwaitWrites(old)
	} else {
		ctx, cancel := context.WithTimeout(s.ctx, 300*time.Millisecond)
		_ = s.Write(ctx, old, 1) // the oracle has the result
		cancel()
	}
	s.Must(s.Node(old).Server.Halt(s.ctx))
	stop()
	if late := s.Oracle.AcceptedBy(old, cut); s.group.Acknowledgements > 0 && len(late) > 0 {
		s.t.Errorf("%s acknowledged %d writes without a standby", old, len(late))
	}
	s.Finish(token, target, position, target, third)
	s.Eventually("write at "+target, func(ctx context.Context) error { return s.Write(ctx, target, 3) })
	kept := s.IDs(target)
	missing := len(s.Oracle.Missing(kept)) - lostBefore

	s.Must(s.Node(old).Restart(s.ctx))
	s.Expect(old, false)
	if s.Write(s.ctx, old, 1) == nil {
		s.t.Errorf("%s accepts writes after its return", old)
	}
	if _, err := s.Read(s.ctx, old); err == nil && s.group.Audit != nil {
		s.t.Errorf("%s serves reads before it follows", old)
	}
	surplus := slices.DeleteFunc(s.IDs(old), func(id int64) bool { return slices.Contains(kept, id) })
	s.logParts(false)
	s.Give(fence.Order{Action: fence.Open, Member: target, Token: token, Step: 3}, old)
	s.logParts(!s.Interrupt)
	s.Eventually("write at "+target, func(ctx context.Context) error { return s.Write(ctx, target, 3) })
	s.AwaitCopies(target)
	if _, err := s.Read(s.ctx, old); err != nil {
		s.t.Errorf("%s follows, but serves no reads: %v", old, err)
	}

	loss := s.lastLoss(old)
	s.t.Logf("%s had %d transactions that %s lacks, %d of them acknowledged; it reports %d", old, len(surplus), target, missing, loss.Transactions)
	// A database may roll back the commits that waited for a standby when it starts. It reports them, but they never show.
	most := len(surplus) + s.group.Acknowledgements*waitingCommits
	switch {
	case len(s.Node(old).Losses()) == reports:
		s.t.Errorf("%s has rejoined without reporting its loss", old)
	case loss.Transactions < uint64(len(surplus)) || loss.Transactions > uint64(most) || loss.Uncounted != "":
		s.t.Errorf("%s reports %+v, want %d transactions", old, loss, len(surplus))
	case s.group.Acknowledgements > 0 && missing != 0:
		s.t.Errorf("the synchronous store has lost %d acknowledged writes", missing)
	case s.group.Acknowledgements == 0 && (missing == 0 || missing > len(surplus)):
		s.t.Errorf("%d acknowledged writes are missing, want 1 to %d", missing, len(surplus))
	}
}

func (s *Store) lastLoss(member string) fence.Loss {
	if losses := s.Node(member).Losses(); len(losses) > 0 {
		return losses[len(losses)-1]
	}
	return fence.Loss{}
}

// expectNoWrites checks that only one member has accepted writes since a time.
func (s *Store) expectNoWrites(since time.Time, except string) {
	s.t.Helper()
	for _, node := range s.Nodes {
		if writes := s.Oracle.AcceptedBy(node.Name, since); node.Name != except && len(writes) > 0 {
			s.t.Errorf("%s is closed, but has acknowledged %d writes", node.Name, len(writes))
		}
	}
}

func (s *Store) expectMissing(primary string, want int) {
	s.t.Helper()
	if missing := s.Oracle.Missing(s.IDs(primary)); len(missing) != want {
		s.t.Errorf("%s lacks %d acknowledged writes, want %d", primary, len(missing), want)
	}
}

// logParts forgets the parts of all steps so far, and logs them first if show is set.
func (s *Store) logParts(show bool) {
	s.t.Helper()
	for _, node := range s.Nodes {
		var texts []string
		for _, part := range node.Parts() {
			texts = append(texts, fmt.Sprintf("%s %s %s", part.Action, part.Name, part.Took.Round(time.Millisecond)))
		}
		if show && len(texts) > 0 {
			s.t.Logf("  %s: %s", node.Name, strings.Join(texts, ", "))
		}
	}
}
