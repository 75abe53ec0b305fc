package conformance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
)

// patience limits each wait. It is generous, because the machine may be busy.
const patience = 2 * time.Minute

// Store is a running group. It stands in for the keepers and the switchover: it calls the drivers, but compares no tokens.
type Store struct {
	Nodes  []*Node
	Oracle Oracle
	// Interrupt makes Do cancel each step in each of its parts, replace the driver as after a crash of the keeper, and repeat the step. With
	// InterruptServer, the server is halted too.
	Interrupt, InterruptServer bool
	// Planned makes all orders those of a planned switchover.
	Planned bool

	t     testing.TB
	ctx   context.Context
	group Group
}

// Node is a running member.
type Node struct {
	Member
	Server *Server
	// Database is the member's driver. Restart and interrupted steps replace it.
	Database fence.Database

	mu     sync.Mutex
	losses []fence.Loss
	parts  []fence.Part
}

// Start starts the servers of a group, and opens the first member under the token 0. They end with the test.
func Start(t testing.TB, group Group) *Store {
	t.Helper()
	s := New(t, group)
	for _, node := range s.Nodes {
		s.Must(node.Server.Start(s.ctx))
	}
	s.Give(fence.Order{Action: fence.Open, Member: s.Nodes[0].Name})
	return s
}

// New returns a Store with drivers, but starts no server.
func New(t testing.TB, group Group) *Store {
	t.Helper()
	s := &Store{t: t, ctx: t.Context(), group: group}
	for _, member := range group.Members {
		node := &Node{Member: member}
		node.Server = &Server{Command: member.Command, Log: filepath.Join(member.Dir, "server.log")}
		node.Server.Prepare = func(ctx context.Context) (fence.Launch, error) { return node.Database.Prepare(ctx) }
		s.Must(node.replaceDriver())
		s.Nodes = append(s.Nodes, node)
		t.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			node.Database.Close()
			if err := node.Server.Halt(ctx); err != nil {
				t.Errorf("stop %s: %v", node.Name, err)
			}
			if log, _ := os.ReadFile(node.Server.Log); t.Failed() {
				t.Logf("the log of %s ends with:\n%s", node.Name, log[max(0, len(log)-3000):])
			}
		})
	}
	return s
}

func (n *Node) replaceDriver() error {
	folder := filepath.Join(n.Dir, "driver")
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	database, err := n.New(fence.Site{
		Store: "orders", Member: n.Name, Command: n.Command, Server: n.Server, Folder: folder, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	if n.Database != nil {
		n.Database.Close()
	}
	n.Database = database
	return nil
}

// Restart halts the server if it runs, and starts it with a new driver, as a machine does after a power cut.
func (n *Node) Restart(ctx context.Context) error {
	return errors.Join(n.Server.Halt(ctx), n.replaceDriver(), n.Server.Start(ctx))
}

// Reload replaces the driver while the server goes on, as a new keeper does.
func (n *Node) Reload() error { return n.replaceDriver() }

// Losses returns what the member has reported with Step.Lost.
func (n *Node) Losses() []fence.Loss {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.losses)
}

// Parts returns the parts of the member's steps since the last call.
func (n *Node) Parts() (parts []fence.Part) {
	n.mu.Lock()
	defer n.mu.Unlock()
	parts, n.parts = n.parts, nil
	return parts
}

// Node returns the member with a name.
func (s *Store) Node(name string) *Node {
	return s.Nodes[slices.IndexFunc(s.Nodes, func(n *Node) bool { return n.Name == name })]
}

// Task returns what the keeper of a member gets for an order.
func (s *Store) Task(member string, order fence.Order) fence.Task {
	order.Store = "orders"
	task := fence.Task{Order: order, Self: member, Driver: s.group.Driver, Acknowledgements: s.group.Acknowledgements, Planned: s.Planned}
	for _, node := range s.Nodes {
		task.Members = append(task.Members, fence.Member{Name: node.Name, Address: node.Address})
	}
	slices.SortFunc(task.Members, func(a, b fence.Member) int { return strings.Compare(a.Name, b.Name) })
	return task
}

// Try makes a member carry out an order, once. doing gets the name of each part that begins, and may be nil.
func (s *Store) Try(ctx context.Context, member string, order fence.Order, doing func(part string)) error {
	node := s.Node(member)
	step := fence.Step{Task: s.Task(member, order), MayDiscard: order.Token > 0}
	current, began := "", time.Now()
	step.Doing = func(part, _ string) {
		node.mu.Lock()
		changed := part != current
		if changed && current != "" {
			node.parts = append(node.parts, fence.Part{Action: step.Action(), Name: current, Took: time.Since(began)})
		}
		if changed {
			current, began = part, time.Now()
		}
		node.mu.Unlock()
		if changed && part != "" && doing != nil {
			doing(part)
		}
	}
	defer step.Doing("", "")
	step.Lost = func(loss fence.Loss) error {
		node.mu.Lock()
		defer node.mu.Unlock()
		node.losses = append(node.losses, loss)
		return nil
	}
	switch database := node.Database; step.Action() {
	case fence.Fence:
		return database.Fence(ctx, step)
	case fence.CatchUp:
		return database.CatchUp(ctx, step)
	case fence.Promote:
		return database.Promote(ctx, step)
	case fence.Unfence:
		if err := database.Promote(ctx, step); err != nil {
			return err
		}
		return database.Open(ctx, step)
	case fence.Open:
		return database.Open(ctx, step)
	default:
		return database.Follow(ctx, step)
	}
}

// Do makes a member carry out an order, and repeats the step until it succeeds, as a keeper does.
func (s *Store) Do(member string, order fence.Order) error {
	if s.Interrupt {
		if err := s.interrupt(member, order); err != nil {
			return err
		}
	}
	err := retry(s.ctx, func(ctx context.Context) error { return s.Try(ctx, member, order, nil) })
	if err == nil && s.Interrupt {
		err = retry(s.ctx, func(ctx context.Context) error { return s.Try(ctx, member, order, nil) })
	}
	if err != nil {
		return fmt.Errorf("%s at %s under token %d: %w", order.At(member), member, order.Token, err)
	}
	return nil
}

// interrupt cancels a step shortly after each new part has begun, until a run shows no new part.
func (s *Store) interrupt(member string, order fence.Order) error {
	node, seen := s.Node(member), map[string]bool{}
	for {
		ctx, cancel := context.WithTimeout(s.ctx, patience)
		found := false
		_ = s.Try(ctx, member, order, func(part string) { // the step may fail or succeed
			if !found && !seen[part] {
				seen[part], found = true, true
				time.AfterFunc(rand.N(20*time.Millisecond), cancel)
			}
		})
		cancel()
		if !found {
			return nil
		}
		if s.InterruptServer {
			if err := node.Server.Halt(s.ctx); err != nil {
				return err
			}
		}
		if err := node.replaceDriver(); err != nil {
			return err
		}
		_ = node.Server.Start(s.ctx) // Prepare refuses a folder that an interrupted copy has left, and the step repairs it
	}
}

// Give makes the named members, or all, carry out an order at the same time. It returns when all have done so.
func (s *Store) Give(order fence.Order, members ...string) {
	s.t.Helper()
	errs := make([]error, len(s.Nodes))
	var steps sync.WaitGroup
	for i, node := range s.Nodes {
		if len(members) == 0 || slices.Contains(members, node.Name) {
			steps.Go(func() { errs[i] = s.Do(node.Name, order) })
		}
	}
	steps.Wait()
	s.Must(errors.Join(errs...))
}

// Fence fences the named members, or all, and returns the highest of their positions.
func (s *Store) Fence(token uint64, members ...string) (highest fence.Position) {
	s.t.Helper()
	s.Give(fence.Order{Action: fence.Fence, Token: token}, members...)
	for _, node := range s.Nodes {
		if len(members) == 0 || slices.Contains(members, node.Name) {
			if at := s.Expect(node.Name, false); at.Compare(highest) > 0 {
				highest = at
			}
		}
	}
	return highest
}

// Finish takes the named members, or all, from a Fence to an open target.
func (s *Store) Finish(token uint64, target string, position fence.Position, members ...string) {
	s.t.Helper()
	s.Give(fence.Order{Action: fence.CatchUp, Member: target, Token: token, Step: 1, Position: position}, members...)
	if at := s.Expect(target, false); at.Compare(position) < 0 {
		s.t.Fatalf("after CatchUp, %s has the position %s, want at least %s", target, at, position)
	}
	s.Give(fence.Order{Action: fence.Promote, Member: target, Token: token, Step: 2}, members...)
	s.Expect(target, false)
	s.Give(fence.Order{Action: fence.Open, Member: target, Token: token, Step: 3}, members...)
	if at := s.Expect(target, true); at.Epoch != token {
		s.t.Fatalf("after Open, %s has the position %s, want the token %d in it", target, at, token)
	}
}

// Move runs a whole switchover with the named members, or all.
func (s *Store) Move(token uint64, target string, members ...string) {
	s.t.Helper()
	s.Finish(token, target, s.Fence(token, members...), members...)
}

// Expect waits until a member answers, ends the test unless it is open or closed as wanted, and returns its position.
func (s *Store) Expect(member string, wantOpen bool) (at fence.Position) {
	s.t.Helper()
	var open bool
	s.Eventually("read the status of "+member, func(ctx context.Context) (err error) {
		open, at, err = s.Node(member).Database.Status(ctx)
		return err
	})
	if open != wantOpen {
		s.t.Fatalf("%s: open is %t, want %t", member, open, wantOpen)
	}
	return at
}

// Eventually calls try until it returns nil, and ends the test if that takes too long.
func (s *Store) Eventually(what string, try func(context.Context) error) {
	s.t.Helper()
	if err := retry(s.ctx, try); err != nil {
		s.t.Fatalf("%s: %v", what, err)
	}
}

// Must ends the test if there is an error.
func (s *Store) Must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func retry(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var last error
	pauses := backoff.Backoff{First: 5 * time.Millisecond, Longest: 500 * time.Millisecond}
	for {
		err := try(ctx)
		if err == nil {
			return nil
		} else if ctx.Err() != nil {
			return errors.Join(last, err)
		}
		last = err
		backoff.Sleep(ctx, pauses.Next())
	}
}
