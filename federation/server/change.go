package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pentad.dev/pentad/federation/apiserver/actor"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// Change implements the Membership service.
func (m membershipService) Change(ctx context.Context, request *intentpb.ChangeRequest) (*intentpb.ChangeResponse, error) {
	done, err := m.changeHere(ctx, request)
	if err != nil {
		return nil, toStatus(err)
	}
	return &intentpb.ChangeResponse{Message: done}, nil
}

// Members implements the Membership service.
func (m membershipService) Members(ctx context.Context, _ *intentpb.MembersRequest) (*intentpb.MembersResponse, error) {
	states, err := m.membersHere(ctx)
	if err != nil {
		return nil, toStatus(err)
	}
	return &intentpb.MembersResponse{Members: states}, nil
}

// changeHere applies an operator's request if this server leads.
func (s *leader) changeHere(ctx context.Context, request *intentpb.ChangeRequest) (string, error) {
	r := s.leaderTerm.Load()
	if r == nil || !s.node.IsLeader() {
		return "", fmt.Errorf("change: %w", consensus.ErrNotLeader)
	}
	return s.change(ctx, request, r)
}

// membersHere returns what this server, as the leader, knows of all servers.
func (s *leader) membersHere(ctx context.Context) ([]*intentpb.MemberState, error) {
	r := s.leaderTerm.Load()
	if r == nil || !s.node.IsLeader() {
		return nil, fmt.Errorf("members: %w", consensus.ErrNotLeader)
	}
	if _, err := s.node.ReadIndex(ctx); err != nil {
		return nil, err
	}
	return s.memberStates(r.began), nil
}

// memberStates returns all servers as this leader sees them. It has led since began.
func (s *leader) memberStates(began time.Time) (states []*intentpb.MemberState) {
	for _, m := range s.members(began) {
		if m.removed && !m.inRaft {
			continue
		}
		record := s.machine.Server(m.name)
		if record == nil {
			record = &intentpb.Server{Name: m.name}
		}
		heard := m.silent.Milliseconds()
		if !m.leads && m.silent >= time.Since(began)-time.Millisecond {
			heard = min(-1, -heard) // silent since before this term, perhaps for longer
		}
		states = append(states, &intentpb.MemberState{
			Server: record, InRaft: m.inRaft, Votes: m.votes, Leads: m.leads, HeardMs: heard, Behind: m.behind,
			DelayMs: m.delay.Milliseconds(),
		})
	}
	return states
}

// Change sends an operator's request to the leader.
func (s *membership) Change(ctx context.Context, request *intentpb.ChangeRequest) (done string, err error) {
	request.Actor = actor.From(ctx)
	err = s.backend.atLeader(ctx, call{
		here: func(ctx context.Context) (err error) {
			done, err = s.changeHere(ctx, request)
			return err
		},
		member: func(ctx context.Context, leader intentpb.MembershipClient) error {
			answer, err := leader.Change(ctx, request)
			done = answer.GetMessage()
			return err
		},
	})
	return done, err
}

// Members asks the leader for the state of all servers.
func (s *membership) Members(ctx context.Context) (states []*intentpb.MemberState, err error) {
	err = s.backend.atLeader(ctx, call{
		here: func(ctx context.Context) (err error) {
			states, err = s.membersHere(ctx)
			return err
		},
		member: func(ctx context.Context, leader intentpb.MembershipClient) error {
			answer, err := leader.Members(ctx, &intentpb.MembersRequest{})
			states = answer.GetMembers()
			return err
		},
	})
	return states, err
}

// refusedOrder reports whether a request was refused without any effect, so that a retry does not help.
func refusedOrder(err error) bool {
	return errors.Is(err, errUnsafe) || errors.Is(err, errNotYet) || errors.Is(err, errNoMember) ||
		errors.Is(err, consensus.ErrUnhealthy) || errors.Is(err, consensus.ErrLastVoter) || errors.Is(err, consensus.ErrLagging)
}

// transfer asks the leader to hand its leadership to a voter.
func (s *membership) transfer(ctx context.Context, to string) error {
	return s.backend.atLeader(ctx, call{
		here: func(ctx context.Context) error { return s.transferHere(ctx, to) },
		there: func(ctx context.Context, leader intentpb.IntentClient) error {
			_, err := leader.TransferLeadership(ctx, &intentpb.TransferLeadershipRequest{To: to})
			return err
		},
	})
}

// transferHere does nothing if the voter already leads.
func (s *membership) transferHere(ctx context.Context, to string) error {
	if to == s.config.Name {
		return nil
	}
	return s.node.TransferLeadership(ctx, to)
}
