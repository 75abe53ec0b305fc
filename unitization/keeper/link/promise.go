package link

import (
	"context"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
)

// Promiser is a Keeper that can keep its primary open while no server answers.
type Promiser interface {
	// Promise commits the member to report no fence of a Disaster for fence.PromiseLasts. It returns an error unless
	// the member follows this primary under this token. The Server has checked that the primary is the caller.
	Promise(primary string, token uint64) error
}

// memberOf returns the member of a store whose keeper has this identity.
func memberOf(id identity.ID, store string) (member string, ok bool) {
	member, ok = strings.CutPrefix(id.Name, Name(store, ""))
	return member, ok && id.Role == identity.RoleWorkload
}

func (s *service) Promise(ctx context.Context, r *keeperpb.PromiseRequest) (*keeperpb.PromiseResponse, error) {
	id, err := identity.Caller(ctx)
	if err != nil {
		return nil, status.Error(codes.Unauthenticated, err.Error())
	}
	caller, _ := memberOf(id, s.gate.cfg.Store) // admit has refused all others

	promiser, able := s.keeper.(Promiser)
	if !able {
		return nil, status.Error(codes.Unimplemented, "this keeper gives no promises")
	}
	if !r.GetPing() {
		if err := promiser.Promise(caller, r.GetToken()); err != nil {
			return nil, status.Error(codes.FailedPrecondition, shorten(err.Error()))
		}
	}
	return &keeperpb.PromiseResponse{}, nil
}

// Promise asks the keeper for a promise under the caller's token. With ping, it only checks that it could ask. The error
// is ErrRefused if the keeper has answered.
func (c *Client) Promise(ctx context.Context, token uint64, ping bool) error {
	_, err := keeperpb.NewPeersClient(c.conn).Promise(ctx, &keeperpb.PromiseRequest{Token: token, Ping: ping})

	switch status.Code(err) {
	case codes.OK:
		return nil
	case codes.Unimplemented:
		return remoteError{fmt.Sprintf("keeper %s is of an earlier release", c.address), ErrRefused}
	case codes.FailedPrecondition, codes.PermissionDenied, codes.ResourceExhausted:
		return remoteError{c.failed(err).Error(), ErrRefused}
	}
	return c.failed(err)
}
