package handlers

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/federation/server/internal/issuing"
	"pentad.dev/pentad/federation/server/internal/replica"
)

func (s *Identities) revokeIdentity(w http.ResponseWriter, r *http.Request) {
	var order struct {
		Reason string `json:"reason"`
	}
	if err := decodeOrder(r, &order); err != nil {
		http.Error(w, fmt.Sprintf(`the body must be {"reason": TEXT}: %v`, err), http.StatusBadRequest)
		return
	}
	done := "is revoked: its certificates are refused everywhere within seconds"
	if r.PathValue("role") == string(identity.RoleOperator) {
		done += ", and so are its tokens. Servers have no list of users, so check the spelling, and for certificates also the case"
	}
	s.setRevocation(w, r, &intentpb.SetRevocation{Revoked: true, Reason: order.Reason, By: callerOf(r)}, done)
}

func (s *Identities) restoreIdentity(w http.ResponseWriter, r *http.Request) {
	s.setRevocation(w, r, &intentpb.SetRevocation{By: callerOf(r)}, "is no longer revoked: its certificates are valid again")
}

func (s *Identities) setRevocation(w http.ResponseWriter, r *http.Request, order *intentpb.SetRevocation, done string) {
	role, name := r.PathValue("role"), r.PathValue("name")
	order.Identity = role + "/" + name
	err := revocable(role, name, s.Identity.ID().TrustDomain)
	if err == nil {
		err = s.Commit(r.Context(), &intentpb.Command{Operation: &intentpb.Command_SetRevocation{SetRevocation: order}})
	}
	switch {
	case errors.Is(err, replica.ErrRefused):
		http.Error(w, replica.RefusalOf(err), http.StatusUnprocessableEntity)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		s.Log.Info("an operator changed a revocation", "identity", order.GetIdentity(), "revoked", order.GetRevoked(),
			"reason", order.GetReason(), "by", order.GetBy())
		routes.Answer(w, map[string]string{"message": order.GetIdentity() + " " + done})
	}
}

// revocable returns an error if an identity can't be revoked.
func revocable(role, name, domain string) error {
	id := identity.ID{TrustDomain: domain, Role: identity.Role(role), Name: name}
	roles := []string{issuing.ClusterRole, string(identity.RoleAgent), string(identity.RoleRelay), string(identity.RoleWorkload),
		string(identity.RoleOperator)}
	switch {
	case id.Role == identity.RoleServer:
		return fmt.Errorf("%w: to remove a server, run `pentad raft remove %s`", replica.ErrRefused, name)
	case !slices.Contains(roles, role):
		return fmt.Errorf("%w: role: %q is not one of %q", replica.ErrRefused, role, roles)
	case role == issuing.ClusterRole:
		id.Role = identity.RoleAgent // an agent has the name of its cluster
	case id.Role == identity.RoleOperator: // identified by common name, which has no fixed form
		return nil
	}
	if err := (ca.Request{ID: id, Validity: time.Hour}).Validate(); err != nil {
		return fmt.Errorf("%w: %w", replica.ErrRefused, err)
	}
	return nil
}
