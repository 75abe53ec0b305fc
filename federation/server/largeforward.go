package server

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/internal/foundation/stall"
	"pentad.dev/pentad/process/peering"
)

// forwardLarge sends a command to the leader over a connection of its own. On the shared one, the reads that permits
// need would wait behind it. The call fails when no bytes move, or when the leader is lost.
func (b *backend) forwardLarge(ctx context.Context, data []byte) (*intentpb.ProposeResponse, error) {
	leader, _, term := b.node.Leader()
	at := b.peers.get(leader)
	if at == nil {
		return nil, fmt.Errorf("%w, and no other leader is known", consensus.ErrNotLeader)
	}
	conn, err := b.connectLarge(at.GRPC)
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() {
		for ctx.Err() == nil && !b.leaderLost(term) {
			pause(ctx, retryPause)
		}
		cancel()
	})

	response, err := intentpb.NewIntentClient(conn).Propose(ctx, &intentpb.ProposeRequest{Command: data})
	if err != nil && ctx.Err() != nil {
		return nil, fmt.Errorf("%w: server %s has not answered", consensus.ErrOutcomeUnknown, leader)
	}
	return response, err
}

// leaderLost reports whether the leader of a term is gone. On a lossy link, a follower often knows none for a moment.
func (b *backend) leaderLost(term uint64) bool {
	_, _, now := b.node.Leader()
	return now != term || b.leaderless.duration() > b.patience
}

// connectLarge creates a connection that ends when it stalls. While the leader replicates, its pings keep bytes moving.
func (s *Core) connectLarge(address string) (*grpc.ClientConn, error) {
	dial := func(ctx context.Context, address string) (conn net.Conn, err error) {
		if s.env.Dial != nil {
			conn, err = s.env.Dial(ctx, address)
		} else {
			conn, err = new(net.Dialer).DialContext(ctx, "tcp", address)
		}
		if err != nil {
			return nil, err
		}

		watched := stall.New(conn)
		watched.SetLimit(&stall.Limit{Timeout: requestTimeout, Alive: func() bool { return s.leaderless.duration() == 0 }})
		return watched, nil
	}

	// A ping of this end would wait behind the command, and time out.
	noPings := grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: time.Hour})
	return peering.Dial(address, s.env.Identity.Client(identity.RoleServer), dial, noPings, grpc.WithUnaryInterceptor(s.sendCluster))
}
