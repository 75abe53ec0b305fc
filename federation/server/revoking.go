package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// leftAfter is how long after the deletion of a Cluster its certificates are revoked.
const leftAfter = time.Hour

// clusterRole stands for the agent, the relays and the pods of a cluster together.
const clusterRole = "cluster"

func (s *operators) revokeIdentity(w http.ResponseWriter, r *http.Request) {
	var order struct {
		Reason string `json:"reason"`
	}
	if err := decodeOrder(w, r, &order); err != nil {
		http.Error(w, fmt.Sprintf(`the body must be {"reason": TEXT}: %v`, err), http.StatusBadRequest)
		return
	}
	done := "is revoked: its certificates are refused everywhere within seconds"
	if r.PathValue("role") == string(identity.RoleOperator) {
		done += ", and so are its tokens. Servers have no list of users, so check the spelling, and for certificates also the case"
	}
	s.setRevocation(w, r, &intentpb.SetRevocation{Revoked: true, Reason: order.Reason, By: callerOf(r)}, done)
}

func (s *operators) restoreIdentity(w http.ResponseWriter, r *http.Request) {
	s.setRevocation(w, r, &intentpb.SetRevocation{By: callerOf(r)}, "is no longer revoked: its certificates are valid again")
}

func (s *operators) setRevocation(w http.ResponseWriter, r *http.Request, order *intentpb.SetRevocation, done string) {
	role, name := r.PathValue("role"), r.PathValue("name")
	order.Identity = role + "/" + name
	err := revocable(role, name, s.env.Identity.ID().TrustDomain)
	if err == nil {
		err = s.proposeIdentity(r.Context(), &intentpb.Command{Operation: &intentpb.Command_SetRevocation{SetRevocation: order}})
	}
	switch {
	case errors.Is(err, errRefused):
		http.Error(w, refusalOf(err), http.StatusUnprocessableEntity)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		s.log.Info("an operator changed a revocation", "identity", order.GetIdentity(), "revoked", order.GetRevoked(),
			"reason", order.GetReason(), "by", order.GetBy())
		answer(w, map[string]string{"message": order.GetIdentity() + " " + done})
	}
}

// revocable returns an error if an identity can't be revoked.
func revocable(role, name, domain string) error {
	id := identity.ID{TrustDomain: domain, Role: identity.Role(role), Name: name}
	roles := []string{clusterRole, string(identity.RoleAgent), string(identity.RoleRelay), string(identity.RoleWorkload),
		string(identity.RoleOperator)}
	switch {
	case id.Role == identity.RoleServer:
		return fmt.Errorf("%w: to remove a server, run `pentad raft remove %s`", errRefused, name)
	case !slices.Contains(roles, role):
		return fmt.Errorf("%w: role: %q is not one of %q", errRefused, role, roles)
	case role == clusterRole:
		id.Role = identity.RoleAgent // an agent has the name of its cluster
	case id.Role == identity.RoleOperator: // identified by common name, which has no fixed form
		return nil
	}
	if err := (ca.Request{ID: id, Validity: time.Hour}).Validate(); err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	return nil
}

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
