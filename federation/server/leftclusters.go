package server

import (
	"context"
	"time"

	"pentad.dev/pentad/federation/intent/intentpb"
)

// leftAfter is how long after the deletion of a Cluster its certificates are revoked.
const leftAfter = time.Hour

// revokeLeft revokes the certificates of Clusters that were deleted an hour ago, while this server leads.
func (s *leader) revokeLeft(ctx context.Context) error {
	if _, paused := s.paused(); paused {
		return nil
	}
	now := s.now()
	for _, left := range s.machine.Left(now.Add(-leftAfter)) {
		s.log.Info("revoking the certificates of a Cluster that was deleted an hour ago", "identity", left.GetIdentity())
		at := time.UnixMilli(left.GetLeftAtUnixMs()).UTC().Format(time.RFC3339)
		err := s.order(ctx, &intentpb.Command{Operation: &intentpb.Command_SetRevocation{SetRevocation: &intentpb.SetRevocation{
			Identity: left.GetIdentity(), Revoked: true, Reason: "its Cluster was deleted at " + at, By: "server " + s.config.Name,
		}}})
		if err != nil {
			return err
		}
	}
	return nil
}
