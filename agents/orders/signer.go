package orders

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
	"pentad.dev/pentad/unitization/keeper/link"
)

const (
	// signTimeout limits the search for a signature at all servers.
	signTimeout = 3 * time.Second
	// hedgeAfter is how long a server may take before the signer also asks the next one.
	hedgeAfter = 100 * time.Millisecond
	// stayFor is how long the signer first asks the server that answered last, before it returns to the nearest one.
	stayFor = 30 * time.Second
	// maxSignings is the most requests at once for tasks that open, and separately for all other tasks. A task that opens waits for a
	// quorum, and a Fence must not wait behind it.
	maxSignings = 64
)

// errNoOrder means that a store has no order, not even the standing one, because the estate was restored.
var errNoOrder = errors.New("the store has no order")

// signedTask is a server's answer, with its content.
type signedTask struct {
	link.Content
	message *keeperpb.SignedTask
}

// signer gets signed tasks from the servers, for all members of the cluster.
type signer struct {
	names []string
	conns []*grpc.ClientConn
	// opening and closing hold a value for each running request.
	opening, closing chan struct{}

	mu sync.Mutex
	// first is the index of the server to ask first, until the time in until.
	first int
	until time.Time
}

// newSigner connects to a server when it first asks it.
func newSigner(servers []feed.Peer, dial peering.Dialer) (*signer, error) {
	s := &signer{opening: make(chan struct{}, maxSignings), closing: make(chan struct{}, maxSignings)}
	for _, server := range servers {
		conn, err := peering.Dial(server.Address, server.TLS, dial, grpc.WithIdleTimeout(0)) // a Fence must not wait for a handshake
		if err != nil {
			s.close()
			return nil, fmt.Errorf("server %s: %w", server.Name, err)
		}
		s.names, s.conns = append(s.names, server.Name), append(s.conns, conn)
	}
	return s, nil
}

func (s *signer) close() {
	for _, conn := range s.conns {
		_ = conn.Close()
	}
}

// prefer makes the signer ask a server first, for a while.
func (s *signer) prefer(server int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.first, s.until = server, time.Now().Add(stayFor)
}

func (s *signer) preferred() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().After(s.until) {
		return 0
	}
	return s.first
}

// sign returns the first task that a server signs, or errNoOrder. The task has the order that the agent has seen, or a later one. skip is
// the number of preferred servers that are asked last.
func (s *signer) sign(ctx context.Context, request *keeperpb.SignRequest, seen fence.Order, skip int) (*signedTask, error) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, signTimeout)
	defer cancel()
	slots := s.closing
	if opens(seen, request.GetMember()) {
		slots = s.opening
	}
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return nil, errors.New("no server has signed the task: earlier requests still wait for the servers")
	}

	type answer struct {
		server int
		task   *signedTask
		err    error
	}
	n := len(s.conns)
	first := (s.preferred() + skip) % n
	answers, problems := make(chan answer, n), make([]string, n)
	for asked, failed := 0, 0; failed < n; {
		var hedge <-chan time.Time
		if asked < n {
			server := (first + asked) % n
			asking.Go(func() {
				task, err := s.ask(ctx, server, request, seen)
				answers <- answer{server, task, err}
			})
			asked, hedge = asked+1, time.After(hedgeAfter)
		}
		select {
		case <-hedge:
		case a := <-answers:
			if a.err == nil && a.server != first {
				s.prefer(a.server)
			}
			if a.err == nil || errors.Is(a.err, errNoOrder) {
				return a.task, a.err
			}
			problems[a.server] = fmt.Sprintf("server %s: %v", s.names[a.server], a.err)
			failed++
		}
	}
	return nil, errors.New("no server has signed the task: " + strings.Join(problems, "; "))
}

// ask requests the task from one server.
func (s *signer) ask(ctx context.Context, server int, request *keeperpb.SignRequest, seen fence.Order) (*signedTask, error) {
	message, err := keeperpb.NewTasksClient(s.conns[server]).Sign(ctx, request)
	switch {
	case status.Code(err) == codes.FailedPrecondition && seen.Token == 0:
		return nil, errNoOrder
	case err != nil:
		return nil, errors.New(status.Convert(err).Message())
	}
	content, err := link.Read(message)
	if err != nil {
		return nil, err
	}
	// Revisions don't show this case: a server from before a restore may have a higher revision.
	if o := content.Task.Order; cmp.Or(cmp.Compare(o.Token, seen.Token), cmp.Compare(o.Step, seen.Step)) < 0 {
		return nil, fmt.Errorf("its order has token %d and step %d, but the agent has seen token %d and step %d", o.Token, o.Step, seen.Token, seen.Step)
	}
	return &signedTask{Content: content, message: message}, nil
}
