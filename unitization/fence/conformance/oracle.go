package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/process/backoff"
)

// Client is one connection of an application to one member.
type Client interface {
	// Write commits one transaction that inserts the id. It returns nil only if the database has acknowledged the commit.
	Write(ctx context.Context, id int64) error
	// IDs returns all ids that the member has, in any order. It must work at a closed member too.
	IDs(context.Context) ([]int64, error)
	Close()
}

// Write is one attempt to commit an id.
type Write struct {
	ID     int64
	Member string
	// Sent is the time before the attempt. Acknowledged is the time after it, or zero if it failed.
	Sent, Acknowledged time.Time
}

// Oracle records each write. Its zero value is ready.
type Oracle struct {
	mu     sync.Mutex
	writes []Write
}

// Write tries to commit a new id at a member, and records the result.
func (o *Oracle) Write(ctx context.Context, member string, client Client) error {
	o.mu.Lock()
	i := len(o.writes)
	o.writes = append(o.writes, Write{ID: int64(i + 1), Member: member, Sent: time.Now()})
	o.mu.Unlock()
	if err := client.Write(ctx, int64(i+1)); err != nil {
		return err
	}
	now := time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.writes[i].Acknowledged = now
	return nil
}

// Acknowledged returns the acknowledged writes, in the order of their acknowledgements.
func (o *Oracle) Acknowledged() []Write {
	o.mu.Lock()
	defer o.mu.Unlock()
	writes := slices.DeleteFunc(slices.Clone(o.writes), func(w Write) bool { return w.Acknowledged.IsZero() })
	slices.SortFunc(writes, func(a, b Write) int { return a.Acknowledged.Compare(b.Acknowledged) })
	return writes
}

// AcceptedBy returns the writes that were sent to a member after a time, and that it acknowledged.
func (o *Oracle) AcceptedBy(member string, after time.Time) []Write {
	return slices.DeleteFunc(o.Acknowledged(), func(w Write) bool { return w.Member != member || !w.Sent.After(after) })
}

// Missing returns the acknowledged writes whose ids are not in ids.
func (o *Oracle) Missing(ids []int64) []Write {
	ids = slices.Sorted(slices.Values(ids))
	return slices.DeleteFunc(o.Acknowledged(), func(w Write) bool {
		_, found := slices.BinarySearch(ids, w.ID)
		return found
	})
}

// LongestPause returns the longest time between two acknowledgements, of those that ended after a time.
func (o *Oracle) LongestPause(after time.Time) (longest time.Duration) {
	writes := o.Acknowledged()
	for i := 1; i < len(writes); i++ {
		if writes[i].Acknowledged.After(after) {
			longest = max(longest, writes[i].Acknowledged.Sub(writes[i-1].Acknowledged))
		}
	}
	return longest
}

// The pauses of a writer. They keep the load, and the processor time of a test, small.
const (
	betweenWrites   = 10 * time.Millisecond
	betweenConnects = 30 * time.Millisecond
)

// Load starts a writer for each member. Each writer keeps trying its own member, whether that is open or not. The returned function stops the
// writers, and waits for them. It may be called again.
func (s *Store) Load() (stop func()) {
	ctx, cancel := context.WithCancel(s.ctx)
	var writers sync.WaitGroup
	for _, node := range s.Nodes {
		writers.Go(func() {
			for ctx.Err() == nil {
				s.writeUntilBroken(ctx, node)
				backoff.Sleep(ctx, betweenConnects)
			}
		})
	}
	stop = func() { cancel(); writers.Wait() }
	s.t.Cleanup(stop)
	return stop
}

// writeUntilBroken writes over one connection. A closed member refuses writes but keeps the connection, so only a failed read ends it.
func (s *Store) writeUntilBroken(ctx context.Context, node *Node) {
	client, err := s.group.Connect(ctx, node.Address)
	if err != nil {
		return
	}
	defer client.Close()
	for refused := 0; ctx.Err() == nil; backoff.Sleep(ctx, betweenWrites) {
		if s.Oracle.Write(ctx, node.Name, client) == nil {
			refused = 0
		} else if refused++; refused%8 == 1 || refused == 2 {
			if _, err := client.IDs(ctx); err != nil {
				return
			}
		}
	}
}

// Write commits count new ids at a member.
func (s *Store) Write(ctx context.Context, member string, count int) error {
	client, err := s.group.Connect(ctx, s.Node(member).Address)
	if err != nil {
		return err
	}
	defer client.Close()
	for range count {
		if err := s.Oracle.Write(ctx, member, client); err != nil {
			return err
		}
	}
	return nil
}

// IDs returns the sorted ids of a member. It waits until the member answers.
func (s *Store) IDs(member string) (ids []int64) {
	s.t.Helper()
	connect := s.group.Audit
	if connect == nil {
		connect = s.group.Connect
	}
	s.Eventually("read the ids of "+member, func(ctx context.Context) (err error) {
		ids, err = read(ctx, connect, s.Node(member).Address)
		return err
	})
	slices.Sort(ids)
	return ids
}

// Read reads the ids of a member once, as an application.
func (s *Store) Read(ctx context.Context, member string) ([]int64, error) {
	return read(ctx, s.group.Connect, s.Node(member).Address)
}

func read(ctx context.Context, connect func(context.Context, string) (Client, error), address string) ([]int64, error) {
	client, err := connect(ctx, address)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return client.IDs(ctx)
}

// AwaitWrites waits until the Load has had some more writes acknowledged by a member.
func (s *Store) AwaitWrites(member string) {
	s.t.Helper()
	since := time.Now()
	s.Eventually("wait for writes at "+member, func(context.Context) error {
		if len(s.Oracle.AcceptedBy(member, since)) < 5 {
			return errors.New("it has acknowledged fewer than 5 writes")
		}
		return nil
	})
}

// AwaitCopies waits until each member has exactly the ids of the primary. No Load may run.
func (s *Store) AwaitCopies(primary string) {
	s.t.Helper()
	for _, node := range s.Nodes {
		s.Eventually("wait until "+node.Name+" has the data of "+primary, func(context.Context) error {
			if got, want := s.IDs(node.Name), s.IDs(primary); !slices.Equal(got, want) {
				return fmt.Errorf("it has %d ids, and the primary has %d", len(got), len(want))
			}
			return nil
		})
	}
}
