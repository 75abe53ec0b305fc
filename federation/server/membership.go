package server

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/server/internal/replica"
)

// membership lets this server join the estate, remain a member, and find the other servers.
type membership struct {
	*base
	*admission
	*leader
	handOverOnce sync.Once
}

// membershipService implements the gRPC service Membership for the other servers.
type membershipService struct {
	intentpb.UnimplementedMembershipServer
	*membership
}

// Enrol implements the service. Any server with a valid certificate may ask which cluster this server belongs to.
func (m membershipService) Enrol(ctx context.Context, request *intentpb.EnrolRequest) (*intentpb.EnrolResponse, error) {
	s := m.membership
	if err := speaksForItself(ctx, request.GetServer()); err != nil {
		return nil, err
	}
	folder := s.node.Folder()
	answer := &intentpb.EnrolResponse{Server: s.self(), Expected: s.expected(), Cluster: folder.Cluster}
	if folder.Cluster != "" {
		answer.Roster = folder.Roster
		answer.Standing, answer.Folder = s.standing(request.GetServer().GetName(), request.GetServer().GetFolder())
	}
	return answer, nil
}

// speaksForItself checks by the caller's certificate that a server's record comes from that server.
func speaksForItself(ctx context.Context, server *intentpb.Server) error {
	caller, err := identity.Caller(ctx)
	if err != nil {
		return status.Error(codes.Unauthenticated, err.Error())
	}
	if caller.Name != server.GetName() {
		return status.Errorf(codes.PermissionDenied, "%s may not call on behalf of server %q", caller, server.GetName())
	}
	return nil
}

// Join implements the service. Every enrolled server accepts the call.
func (m membershipService) Join(ctx context.Context, request *intentpb.JoinRequest) (*intentpb.JoinResponse, error) {
	s := m.membership
	if err := s.mayRequestJoin(ctx, request.GetServer()); err != nil {
		return nil, err
	}
	err := s.backend.atLeader(ctx, call{
		here: func(ctx context.Context) error { return s.joinHere(ctx, request) },
		member: func(ctx context.Context, leader intentpb.MembershipClient) error {
			_, err := leader.Join(ctx, request)
			return err
		},
	})
	if err != nil {
		return nil, toStatus(err)
	}
	folder := s.node.Folder()
	return &intentpb.JoinResponse{Cluster: folder.Cluster, Roster: folder.Roster}, nil
}

// mayRequestJoin allows a server to join in its own name, and a member to forward the request of a new server.
func (s *membership) mayRequestJoin(ctx context.Context, server *intentpb.Server) error {
	caller, err := identity.Caller(ctx)
	if err != nil {
		return status.Error(codes.Unauthenticated, err.Error())
	}
	known := s.machine.Server(caller.Name)
	if known != nil && !known.GetRemoved() || !s.machine.Founded() && s.node.Folder().Roster[caller.Name] != "" {
		return nil
	}
	return speaksForItself(ctx, server)
}

// errJoin means that the state machine refuses a server that wants to join.
var errJoin = errors.New("may not join")

// joinHere redeems the token at the leader. It first registers the servers of the roster: otherwise one of them that
// lost its disk could join as a new server.
func (s *membership) joinHere(ctx context.Context, request *intentpb.JoinRequest) error {
	if !s.node.IsLeader() {
		return fmt.Errorf("join: %w", consensus.ErrNotLeader)
	}
	if _, err := s.node.ReadIndex(ctx); err != nil {
		return err
	}
	if err := s.registerRoster(ctx); err != nil {
		return err
	}
	name := request.GetServer().GetName()
	result, err := s.proposeHere(ctx, &intentpb.Command{
		Id: replica.NewID(), ProposedAtUnixMs: s.now().UnixMilli(),
		Operation: &intentpb.Command_JoinServer{JoinServer: &intentpb.JoinServer{
			Server: request.GetServer(), Token: intent.HashToken(request.GetToken()),
		}},
	})
	switch {
	case err != nil:
		return err
	case !result.OK:
		refused := result.Errors().ToAggregate()
		s.log.Warn("refused a server that wants to join", "server", name, "error", refused)
		return fmt.Errorf("server %s %w: %w", name, errJoin, refused)
	}
	s.announcements.heard(name)
	s.log.Info("a server joined", "server", name, "folder", request.GetServer().GetFolder())
	return nil
}

// Announce implements the service at the leader.
func (m membershipService) Announce(ctx context.Context, request *intentpb.AnnounceRequest) (*intentpb.AnnounceResponse, error) {
	if err := speaksForItself(ctx, request.GetServer()); err != nil {
		return nil, err
	}
	standing, err := m.announced(ctx, request.GetServer())
	if err != nil {
		return nil, toStatus(err)
	}
	return &intentpb.AnnounceResponse{Standing: standing}, nil
}

// announced stores a server's announcement in the table, if this server leads.
func (s *membership) announced(ctx context.Context, server *intentpb.Server) (intentpb.Standing, error) {
	if !s.node.IsLeader() {
		return 0, fmt.Errorf("announce: %w", consensus.ErrNotLeader)
	}
	// Entries of earlier terms must be applied first: without them, a removed server would look like a new one.
	if _, err := s.node.ReadIndex(ctx); err != nil {
		return 0, err
	}
	standing, _ := s.standing(server.GetName(), server.GetFolder())
	if standing != intentpb.Standing_STANDING_MEMBER {
		return standing, nil
	}
	s.announcements.heard(server.GetName())
	have := s.machine.Server(server.GetName())
	said := proto.CloneOf(server)
	said.Voter, said.Removed = have == nil || have.GetVoter(), false
	if proto.Equal(have, said) {
		return standing, nil
	}
	result, err := s.proposeHere(ctx, &intentpb.Command{
		Id: replica.NewID(), ProposedAtUnixMs: time.Now().UnixMilli(),
		Operation: &intentpb.Command_SetServer{SetServer: &intentpb.SetServer{Server: said}},
	})
	if err == nil && !result.OK {
		err = fmt.Errorf("%w: server %s: %w", errAnnouncement, server.GetName(), result.Errors().ToAggregate())
	}
	return standing, err
}

// errAnnouncement means that the state machine refuses an announcement.
var errAnnouncement = errors.New("announcement refused")

// announce regularly sends this server's addresses and level to the leader, which also shows that the server is alive.
// It returns ErrRemoved if the server was removed.
func (s *membership) announce(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-s.enrolment.done:
	}
	var told time.Time
	for ctx.Err() == nil {
		leadership, changed := s.node.Leadership()
		err := s.announceOnce(ctx, leadership)
		if s.leaderless.duration() > leaderlessLong && time.Since(told) > leaderlessAgain {
			s.warnLeaderless()
			told = time.Now()
		}
		if errors.Is(err, ErrRemoved) {
			return err
		}
		next := announceEvery
		if err != nil {
			s.log.Debug("failed to announce this server", "leader", leadership.ID, "error", err)
			next = announceRetry
		}
		select {
		case <-ctx.Done():
		case <-changed:
			pause(ctx, announcePause)
		case <-time.After(next):
		}
	}
	return nil
}

const (
	announceEvery = 10 * time.Second
	announceRetry = 500 * time.Millisecond
	announcePause = 20 * time.Millisecond
	// leaderlessLong is longer than an election takes. After it, a warning is logged every leaderlessAgain.
	leaderlessLong  = 10 * time.Second
	leaderlessAgain = time.Minute
)

func (s *membership) announceOnce(ctx context.Context, leadership consensus.Leadership) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if leadership.Local {
		_, err := s.announced(ctx, s.self())
		return err
	}
	if leader := s.peers.get(leadership.ID); leader != nil {
		answer, err := leader.members.Announce(ctx, &intentpb.AnnounceRequest{Server: s.self()})
		if err != nil {
			return err
		}
		return s.checkStanding(answer.GetStanding(), leadership.ID)
	}
	// No leader is known. A removed server may never hear from a leader again, so it asks the other servers.
	for name, a := range s.askAll(ctx, s.enrolRequest()) {
		switch {
		case a.answer.GetCluster() == "":
		case a.answer.GetCluster() != s.node.Folder().Cluster:
			s.foreignServers.warn(s.log, "reached a server of another cluster", name, a.answer.GetCluster(), s.node.Folder().Cluster)
		case a.answer.GetFolder() == s.node.Folder().ID: // else it concerns an earlier folder of this name
			if err := s.checkStanding(a.answer.GetStanding(), name); err != nil {
				return err
			}
			if s.moved() && s.announceAt(ctx, name) {
				return nil
			}
		}
	}
	return errors.New("no leader is known")
}

// moved reports whether the leader may know this server by an old Raft address. This server then hears from no leader,
// although there may be one.
func (s *membership) moved() bool {
	known := s.machine.Server(s.config.Name)
	return known == nil || known.GetRaft() != s.self().GetRaft()
}

// announceAt announces this server to another one, which accepts the announcement only if it leads.
func (s *membership) announceAt(ctx context.Context, name string) bool {
	peer := s.peers.get(name)
	if peer == nil {
		return false
	}
	_, err := peer.members.Announce(ctx, &intentpb.AnnounceRequest{Server: s.self()})
	return err == nil
}

// warnLeaderless logs the voters and the servers that this one can ask. A server that was removed, or was away while
// the others were replaced, may know none of the current servers.
func (s *membership) warnLeaderless() {
	var voters, asked []string
	for _, m := range s.node.Members() {
		if m.Voter {
			voters = append(voters, m.ID)
		}
	}
	for _, p := range s.peers.all() {
		asked = append(asked, p.Name)
	}
	s.log.Warn("no leader is known, nothing can be declared: a majority of the voters must be up and reach each other, and the "+
		"field servers must name some of them", "for", s.leaderless.duration().Round(time.Second), "voters", voters, "asked", asked)
}

// checkStanding acts on what another server says about this server's membership.
func (s *membership) checkStanding(standing intentpb.Standing, name string) error {
	switch standing {
	case intentpb.Standing_STANDING_REMOVED:
		return fmt.Errorf("%w, according to server %s", ErrRemoved, name)
	case intentpb.Standing_STANDING_OTHER_FOLDER:
		s.log.Warn("the estate knows this server with another data folder, so it was replaced", "says", name,
			"folder", s.node.Folder().ID)
	case intentpb.Standing_STANDING_UNKNOWN:
		s.log.Warn("the estate does not know this server", "says", name)
	}
	return nil
}

// watchRemoval returns ErrRemoved when this server's own replica shows that it was removed.
func (s *membership) watchRemoval(ctx context.Context) error {
	for {
		changed := s.machine.MembersChanged()
		if r := s.machine.Server(s.config.Name); r.GetRemoved() && r.GetFolder() == s.node.Folder().ID {
			return ErrRemoved
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}
