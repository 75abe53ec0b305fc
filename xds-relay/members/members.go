// Package members tells sidecars the addresses of a store's members and their keepers. It answers from the relay's copy of the intent, so it
// also answers while no server does.
package members

import (
	"context"
	"encoding/json"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/xds-relay/members/memberspb"
)

// Register adds the service Members to a relay's gRPC server. feeds contains the relay's copy of the intent.
func Register(s grpc.ServiceRegistrar, feeds *feed.Set) {
	memberspb.RegisterMembersServer(s, &server{feeds: feeds})
}

type server struct {
	memberspb.UnimplementedMembersServer
	feeds *feed.Set
}

func (s *server) Get(ctx context.Context, r *memberspb.GetRequest) (*memberspb.GetResponse, error) {
	caller, err := identity.Caller(ctx)
	if err != nil {
		return nil, status.Error(codes.Unauthenticated, err.Error())
	}
	if caller.Role != identity.RoleWorkload {
		return nil, status.Errorf(codes.PermissionDenied, "%s may not read the members of a store: only workloads may", caller)
	}
	intent, ok := s.feeds.Get(feed.IntentID)
	if !ok || intent.Position().IsZero() {
		return nil, status.Error(codes.Unavailable, "the relay has not received the intent yet")
	}
	// The position is read first, so the answer is at least as new as it claims.
	position := intent.Position()
	record, ok := intent.Get(v1alpha1.KindStore, r.GetStore())
	if !ok {
		return nil, status.Errorf(codes.NotFound, "the Store %.64q is not declared: kubectl get stores lists the names", r.GetStore())
	}
	var store v1alpha1.Store
	if err := json.Unmarshal(record.Value, &store); err != nil {
		return nil, status.Errorf(codes.Internal, "the relay can't read the Store %s: %v", record.Key, err)
	}
	answer := &memberspb.GetResponse{Uid: string(store.UID), Incarnation: position.Incarnation, Revision: position.Seq}
	if shadow := store.Spec.Shadow; shadow != nil {
		answer.Shadow = &memberspb.Shadow{Database: shadow.Database, Address: shadow.Address}
	}
	for _, member := range store.Spec.AllMembers() {
		driver, database := member.Driver()
		if database == nil {
			return nil, status.Errorf(codes.FailedPrecondition, "the Store %s has the driver %s, which declares no addresses of databases", record.Key, driver)
		}
		at := len(answer.Members)
		if member.Center == store.Status.Primary {
			at = 0
		}
		answer.Members = slices.Insert(answer.Members, at, &memberspb.Member{Name: member.Center, Address: database.Address, Keeper: database.Keeper})
	}
	return answer, nil
}
