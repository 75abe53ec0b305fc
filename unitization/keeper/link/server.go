package link

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
)

const (
	// maxWait is the longest time for which Carry waits for the end of a step.
	maxWait = 10 * time.Second
	// roleEvery is the time after which an unchanged role is sent again.
	roleEvery = time.Second
	// maxRequest, maxResponse and maxDetail limit messages, and the text of an error or a step's progress. They are in bytes.
	maxRequest  = 64 << 10
	maxResponse = 256 << 10
	maxDetail   = 2 << 10
	// maxStreams is the most calls at once on one connection.
	maxStreams = 32
)

// ServerConfig configures a Server. All fields are required.
type ServerConfig struct {
	// Store is the name of the Store, and Member the member's center.
	Store, Member string
	// Agent is the name of the cluster whose agent may call.
	Agent string
	// Identity must be the workload that Name returns.
	Identity *identity.Source
	Keeper   Keeper
	Log      *slog.Logger
}

// Validate returns an error if a field is missing, or if the certificate belongs to another workload.
func (c ServerConfig) Validate() error {
	if c.Store == "" || c.Member == "" || c.Agent == "" || c.Identity == nil || c.Keeper == nil || c.Log == nil {
		return errors.New("store, member, agent, identity, keeper and log must all be set")
	}
	return isKeeper(c.Identity.ID(), c.Store, c.Member)
}

// isKeeper returns an error unless an identity belongs to the keeper of a member.
func isKeeper(id identity.ID, store, member string) error {
	if want := Name(store, member); id.Role != identity.RoleWorkload || id.Name != want {
		return fmt.Errorf("the certificate belongs to %s, but the keeper of member %s of store %s must have a certificate for workload/%s",
			id.RoleName(), member, store, want)
	}
	return nil
}

// Server serves a Keeper to its agent and to workloads.
type Server struct {
	gate gate
}

// NewServer draws the nonce. Only Tasks that were signed after this call are valid.
func NewServer(cfg ServerConfig) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	nonce := make([]byte, NonceSize)
	if _, err := rand.Read(nonce); err != nil {
		return nil, err
	}
	return &Server{gate: gate{cfg: cfg, nonce: nonce}}, nil
}

// Serve answers calls until ctx ends. It closes the listener, and returns when all calls have ended.
func (s *Server) Serve(ctx context.Context, listener net.Listener) error {
	admitted := &callers{store: s.gate.cfg.Store, agent: s.gate.cfg.Agent, running: map[identity.ID]int{}}
	options := append(peering.ServerOptions(), s.gate.cfg.Identity.ServerOptions(identity.RoleAgent, identity.RoleWorkload)...)
	server := grpc.NewServer(append(options, grpc.MaxRecvMsgSize(maxRequest), grpc.MaxConcurrentStreams(maxStreams), grpc.WaitForHandlers(true),
		grpc.ConnectionTimeout(maxWait), grpc.UnaryInterceptor(admitted.unary), grpc.StreamInterceptor(admitted.stream))...)
	methods := &service{gate: &s.gate, keeper: s.gate.cfg.Keeper}
	keeperpb.RegisterKeeperServer(server, methods)
	keeperpb.RegisterPeersServer(server, methods)
	defer server.Stop()
	defer context.AfterFunc(ctx, server.Stop)()
	if err := server.Serve(listener); ctx.Err() == nil {
		return err
	}
	return nil
}

// service implements the gRPC services Keeper and Peers.
type service struct {
	keeperpb.UnimplementedKeeperServer
	keeperpb.UnimplementedPeersServer
	gate   *gate
	keeper Keeper
}

func (s *service) Carry(ctx context.Context, r *keeperpb.CarryRequest) (*keeperpb.Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, min(time.Duration(r.GetWaitMs())*time.Millisecond, maxWait))
	defer cancel()
	return s.answer(s.gate.carry(ctx, r.GetTask())), nil
}

func (s *service) Status(ctx context.Context, _ *keeperpb.StatusRequest) (*keeperpb.Answer, error) {
	return s.answer(s.keeper.Status(ctx)), nil
}

// outcomes contains the errors that a caller can tell apart.
var outcomes = []struct {
	outcome keeperpb.Outcome
	err     error
}{
	{keeperpb.Outcome_OUTCOME_UNDER_WAY, fence.ErrUnderWay}, {keeperpb.Outcome_OUTCOME_LOWER_TOKEN, fence.ErrLowerToken},
	{keeperpb.Outcome_OUTCOME_OTHER_NONCE, ErrOtherNonce}, {keeperpb.Outcome_OUTCOME_REFUSED, ErrRefused},
}

func (s *service) answer(state fence.State, err error) *keeperpb.Answer {
	if err == nil {
		return &keeperpb.Answer{
			Outcome: keeperpb.Outcome_OUTCOME_DONE, Nonce: s.gate.nonce, Level: Level,
			Token: state.Token, Position: encodePosition(state.Position), Open: state.Open, Primary: state.Primary,
		}
	}
	a := &keeperpb.Answer{Outcome: keeperpb.Outcome_OUTCOME_FAILED, Nonce: s.gate.nonce, Level: Level, Detail: shorten(err.Error())}
	for _, known := range outcomes {
		if errors.Is(err, known.err) {
			a.Outcome = known.outcome
			break
		}
	}
	if a.Outcome == keeperpb.Outcome_OUTCOME_UNDER_WAY {
		a.Detail = fence.ErrUnderWay.Error()
		if doing := s.keeper.Doing(); doing != "" {
			a.Detail = shorten(a.Detail + ": " + doing)
		}
	}
	return a
}

// shorten limits a text, and makes it valid UTF-8. It may quote the output of a database's program.
func shorten(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxDetail)], "?") }

func (s *service) Findings(ctx context.Context, _ *keeperpb.FindingsRequest) (*keeperpb.FindingsResponse, error) {
	received := time.Now()
	findings, err := s.keeper.Findings(ctx)
	if err != nil {
		return nil, status.Error(codes.Unavailable, shorten(err.Error()))
	}
	data, err := json.Marshal(findings)
	if err != nil {
		return nil, status.Error(codes.Internal, err.Error())
	}
	role, _ := s.keeper.Role()
	return &keeperpb.FindingsResponse{
		Findings: data, Doing: shorten(s.keeper.Doing()), Open: role.Open, ReceivedUnixUs: received.UnixMicro(), SentUnixUs: time.Now().UnixMicro(),
		Level: Level,
	}, nil
}

func (s *service) Role(_ *keeperpb.RoleRequest, stream grpc.ServerStreamingServer[keeperpb.RoleResponse]) error {
	ticker := time.NewTicker(roleEvery)
	defer ticker.Stop()
	for {
		role, changed := s.keeper.Role()
		if err := stream.Send(&keeperpb.RoleResponse{Open: role.Open, Token: role.Token}); err != nil {
			return err
		}
		select {
		case <-stream.Context().Done():
			return nil
		case <-changed:
		case <-ticker.C:
		}
	}
}
