package server

import (
	"context"
	"slices"

	"google.golang.org/grpc"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/link"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/hook"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/reports"
)

// withhold keeps orders and reports from agents and relays. An agent that asks for Assignments by name gets its own orders.
func withhold(ctx context.Context, id feed.ID, wanted feed.Filter) feed.Withheld {
	caller, _ := identity.Caller(ctx) // without one, there is no role
	orders := []string{application.KindAssignment, hook.KindOrder}
	switch {
	case caller.Role == identity.RoleServer:
		return feed.Withheld{}
	case id != feed.IntentID:
		return reports.Withheld()
	case caller.Role == identity.RoleAgent && slices.Contains(wanted.Kinds, application.KindAssignment):
		return feed.Withheld{Kinds: orders, ExceptPrefix: caller.Name + "/"}
	}
	return feed.Withheld{Kinds: orders}
}

func (s *Core) newLink() *link.Service {
	return &link.Service{
		Assigned: s.assigned, Says: grpc.PerRPCCredentials(clusterCredentials{s.node}),
		Peers: func() []*grpc.ClientConn { return s.peers.proxies() },
	}
}

// assigned returns the content of a release that a cluster's Assignment names. It needs no leader.
func (s *Core) assigned(cluster, name, digest string) ([]byte, bool) {
	record, ok := s.machine.Feed().Get(application.KindAssignment, cluster+"/"+name)
	if !ok {
		return nil, false
	}
	order, err := application.DecodeOrder(record.Key, record.Value)
	if err != nil {
		return nil, false
	}
	for _, v := range []*v1alpha1.Variant{order.Run, order.Canary, order.Next} {
		if v == nil || v.Digest != digest {
			continue
		}
		release, ok := v1alpha1.Get[*v1alpha1.Release](s.machine.View().Lookup(), v1alpha1.ReleaseName(order.Application, v.Number))
		if ok && release.Spec.Digest == digest {
			return release.Spec.Content, true
		}
	}
	return nil, false
}
