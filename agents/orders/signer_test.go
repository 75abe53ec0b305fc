package orders

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
	"pentad.dev/pentad/unitization/keeper/link"
)

// signFunc is a server's answer to requests for tasks.
type signFunc func(context.Context, *keeperpb.SignRequest) (*keeperpb.SignedTask, error)

type tasksServer struct {
	keeperpb.UnimplementedTasksServer
	sign signFunc
}

func (s tasksServer) Sign(ctx context.Context, r *keeperpb.SignRequest) (*keeperpb.SignedTask, error) {
	return s.sign(ctx, r)
}

// signerOf returns a signer whose servers a, b and c are in memory.
func signerOf(t *testing.T, answers ...signFunc) *signer {
	listeners := map[string]*bufconn.Listener{}
	var peers []feed.Peer
	for i, answer := range answers {
		name, server := string(rune('a'+i)), grpc.NewServer()
		listener := bufconn.Listen(1 << 20)
		keeperpb.RegisterTasksServer(server, tasksServer{sign: answer})
		go server.Serve(listener)
		t.Cleanup(server.Stop)
		listeners[name], peers = listener, append(peers, feed.Peer{Name: name, Address: name})
	}
	s, err := newSigner(peers, func(ctx context.Context, address string) (net.Conn, error) {
		return listeners[address].DialContext(ctx)
	})
	check(t, err)
	t.Cleanup(s.close)
	return s
}

// signs returns a server that signs an order.
func signs(t *testing.T, order fence.Order) signFunc {
	dir := t.TempDir()
	authority, err := ca.Open(dir, "pentad.test", time.Hour)
	check(t, err)
	files := identity.Files{Cert: filepath.Join(dir, "s.crt"), Key: filepath.Join(dir, "s.key"), CA: filepath.Join(dir, "s-ca.crt")}
	id := identity.ID{TrustDomain: "pentad.test", Role: identity.RoleServer, Name: "s"}
	check(t, authority.Issue(ca.Request{ID: id, Validity: time.Hour}, files))
	source, err := identity.Load(files)
	check(t, err)
	task := fence.Task{Order: order, Self: "hz-a", Driver: "postgres", Members: []fence.Member{{Name: "hz-a", Address: "127.0.0.1:1"}}}
	return func(_ context.Context, r *keeperpb.SignRequest) (*keeperpb.SignedTask, error) {
		return link.Sign(source, link.Content{Task: task, Nonce: r.GetNonce()})
	}
}

func hangs(ctx context.Context, _ *keeperpb.SignRequest) (*keeperpb.SignedTask, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func fails(code codes.Code) signFunc {
	return func(context.Context, *keeperpb.SignRequest) (*keeperpb.SignedTask, error) {
		return nil, status.Error(code, code.String())
	}
}

func signRequest(store string) *keeperpb.SignRequest {
	return &keeperpb.SignRequest{Store: store, Member: "hz-a", Nonce: make([]byte, link.NonceSize)}
}

var (
	standingOrder = fence.Order{Store: "db", Action: fence.Open, Member: "hz-a"}
	fenceOrder    = fence.Order{Store: "db", Action: fence.Fence, Token: 7, UID: "u", Step: 1}
)

func TestAServerThatHangsDelaysOnlyOneSignature(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := signerOf(t, hangs, fails(codes.Unavailable), signs(t, fenceOrder))
		for _, want := range []time.Duration{hedgeAfter, 0} {
			began := time.Now()
			if _, err := s.sign(t.Context(), signRequest("db"), fenceOrder, 0); err != nil || time.Since(began) != want {
				t.Errorf("got %v after %s, want a task after %s", err, time.Since(began), want)
			}
		}
	})
}

func TestAServerFromBeforeARestoreDoesNotReplaceTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := signerOf(t, signs(t, standingOrder), fails(codes.FailedPrecondition))
		_, err := s.sign(t.Context(), signRequest("db"), fenceOrder, 0)
		if err == nil || errors.Is(err, errNoOrder) || !strings.Contains(err.Error(), "server a: its order has token 0") {
			t.Errorf("got %v, want the reasons of both servers", err)
		}
		if _, err := s.sign(t.Context(), signRequest("db"), standingOrder, 1); !errors.Is(err, errNoOrder) {
			t.Errorf("got %v, want errNoOrder from server b", err)
		}
	})
}

func TestAFenceDoesNotWaitBehindTasksThatOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var waiting atomic.Int32
		fences := signs(t, fenceOrder)
		s := signerOf(t, func(ctx context.Context, r *keeperpb.SignRequest) (*keeperpb.SignedTask, error) {
			if r.GetStore() == "db" {
				return fences(ctx, r)
			}
			waiting.Add(1)
			return hangs(ctx, r)
		})
		var opening sync.WaitGroup
		defer opening.Wait()
		for range 100 {
			opening.Go(func() { _, _ = s.sign(t.Context(), signRequest("other"), standingOrder, 0) })
		}
		time.Sleep(time.Second)
		if got := waiting.Load(); got != maxSignings {
			t.Errorf("got %d requests at once, want %d", got, maxSignings)
		}
		began := time.Now()
		if _, err := s.sign(t.Context(), signRequest("db"), fenceOrder, 0); err != nil || time.Since(began) > 0 {
			t.Errorf("got %v after %s, want a task at once", err, time.Since(began))
		}
	})
}
