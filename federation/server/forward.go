package server

import (
	"context"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// forwarded implements the service Intent, through which other servers reach the leader. Only servers may call it.
type forwarded struct {
	intentpb.UnimplementedIntentServer
	server *Core
}

func (f forwarded) Propose(ctx context.Context, request *intentpb.ProposeRequest) (*intentpb.ProposeResponse, error) {
	if err := f.server.check(request.GetCommand()); err != nil {
		if result, refused := f.server.machine.Refusal(err); refused {
			return &intentpb.ProposeResponse{Result: result}, nil
		}
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	response, err := f.server.backend.replicate(ctx, request.GetCommand())
	if err != nil {
		return nil, toStatus(err)
	}
	return response, nil
}

func (f forwarded) ReadRevision(ctx context.Context, _ *intentpb.ReadRevisionRequest) (*intentpb.ReadRevisionResponse, error) {
	if _, err := f.server.node.ReadIndex(ctx); err != nil {
		return nil, toStatus(err)
	}
	return &intentpb.ReadRevisionResponse{Revision: f.server.machine.Revision()}, nil
}

func toStatus(err error) error {
	switch code := status.Code(err); {
	case code != codes.Unknown: // the leader has already chosen the code
		return status.Error(code, brief(err).Error())
	case errors.Is(err, consensus.ErrNotLeader), errors.Is(err, consensus.ErrNoQuorum):
		return status.Error(codes.FailedPrecondition, err.Error())
	case errors.Is(err, consensus.ErrDiskFull):
		return status.Error(codes.ResourceExhausted, err.Error())
	case errors.Is(err, consensus.ErrTooLarge), errors.Is(err, errUnsafe), errors.Is(err, errAnnouncement), errors.Is(err, errJoin),
		errors.Is(err, intent.ErrCommand),
		errors.Is(err, consensus.ErrUnhealthy), errors.Is(err, consensus.ErrLastVoter):
		return status.Error(codes.InvalidArgument, err.Error())
	case errors.Is(err, errNoMember):
		return status.Error(codes.NotFound, err.Error())
	case errors.Is(err, errNotYet), errors.Is(err, consensus.ErrLagging):
		return status.Error(codes.OutOfRange, err.Error())
	case errors.Is(err, consensus.ErrOutcomeUnknown):
		return status.Error(codes.Aborted, err.Error())
	case errors.Is(err, context.DeadlineExceeded):
		return status.Error(codes.DeadlineExceeded, err.Error())
	default:
		return status.Error(codes.Unavailable, err.Error())
	}
}

// TransferLeadership implements the service Intent for the other servers.
func (f forwarded) TransferLeadership(
	ctx context.Context, request *intentpb.TransferLeadershipRequest,
) (*intentpb.TransferLeadershipResponse, error) {
	if !f.server.node.IsLeader() {
		return nil, toStatus(consensus.ErrNotLeader)
	}
	if err := f.server.transferHere(ctx, request.GetTo()); err != nil {
		return nil, toStatus(err)
	}
	return &intentpb.TransferLeadershipResponse{}, nil
}
