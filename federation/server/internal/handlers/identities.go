package handlers

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/federation/server/internal/replica"
)

// Identities invites agents and relays, and revokes identities.
type Identities struct {
	*replica.Replica
	// Identity and Certificates are the server's own.
	Identity     *identity.Source
	Certificates identity.Files
	// Hearings collects the reports of all servers, which have their join addresses.
	Hearings func(context.Context) map[string]*intentpb.HearingResponse
}

func (s *Identities) describeJoining(w http.ResponseWriter, r *http.Request) {
	own := s.Identity
	joining := answers.Joining{Domain: own.ID().TrustDomain, CA: string(own.Authorities()), Servers: map[string]string{}}
	for name, server := range s.Hearings(r.Context()) {
		if server.GetJoin() != "" {
			joining.Servers[name] = server.GetJoin()
		}
	}
	routes.Answer(w, joining)
}

func (s *Identities) listIdentities(w http.ResponseWriter, r *http.Request) {
	if err := s.CatchUp(r.Context()); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	now := s.Now()
	all := identityStates(s.Machine.Identities(), s.Machine.Invitations(), now)
	for i := range all {
		all[i].Valid = s.Machine.Certified(all[i].Identity, now)
	}
	routes.Answer(w, all)
}

func identityStates(known []*intentpb.Identity, invitations []*intentpb.Invitation, now time.Time) []answers.Identity {
	at := func(ms int64) *time.Time {
		t := time.UnixMilli(ms).UTC()
		return &t
	}
	states := map[string]answers.Identity{}
	for _, i := range known {
		s := answers.Identity{Identity: i.GetIdentity(), By: i.GetBy(), Reason: i.GetReason()}
		if n := len(i.GetCertificates()); n > 0 {
			last := i.GetCertificates()[n-1]
			s.Serial, s.Expires = last.GetSerial(), at(last.GetExpiresAtUnixMs())
		}
		if i.GetRevoked() != 0 {
			s.Revoked = at(i.GetRevokedAtUnixMs())
		}
		if s.Expires != nil || s.Revoked != nil {
			states[s.Identity] = s
		}
	}
	for _, i := range invitations { // the last to expire comes last
		if until := at(i.GetExpiresAtUnixMs()); until.After(now) && len(i.GetKey()) == 0 {
			s := states[i.GetIdentity()]
			s.Identity, s.Invited = i.GetIdentity(), until
			states[s.Identity] = s
		}
	}
	all := []answers.Identity{}
	for _, name := range slices.Sorted(maps.Keys(states)) {
		all = append(all, states[name])
	}
	return all
}

func (s *Identities) createInvitation(w http.ResponseWriter, r *http.Request) {
	var order struct {
		TTL   string   `json:"ttl"`
		Hosts []string `json:"hosts"`
	}
	if err := decodeOrder(r, &order); err != nil {
		http.Error(w, fmt.Sprintf(`the body must be {"ttl": DURATION, "hosts": [HOST, ...]}: %v`, err), http.StatusBadRequest)
		return
	}
	life := intent.MaxInvitationLife
	if order.TTL != "" {
		var err error
		if life, err = time.ParseDuration(order.TTL); err != nil || life <= 0 || life > intent.MaxInvitationLife {
			http.Error(w, fmt.Sprintf("ttl: %q is not a duration of up to %s, for example 30m", order.TTL, intent.MaxInvitationLife),
				http.StatusUnprocessableEntity)
			return
		}
	}
	id := identity.ID{TrustDomain: s.Identity.ID().TrustDomain, Role: identity.Role(r.PathValue("role")),
		Name: r.PathValue("name")}
	invitation, err := s.inviteMember(r.Context(), id, order.Hosts, life, callerOf(r))
	switch {
	case errors.Is(err, replica.ErrRefused):
		http.Error(w, replica.RefusalOf(err), http.StatusUnprocessableEntity)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		s.Log.Info("an invitation was created", "token", invitation.Name, "identity", invitation.Identity, "expires", invitation.Expires,
			"by", callerOf(r))
		routes.Answer(w, invitation)
	}
}

// inviteMember creates a token for an agent or a relay. Only the token's hash is replicated.
func (s *Identities) inviteMember(
	ctx context.Context, id identity.ID, hosts []string, life time.Duration, creator string,
) (answers.Invitation, error) {
	if id.Role != identity.RoleAgent && id.Role != identity.RoleRelay {
		return answers.Invitation{}, fmt.Errorf("%w: role: %q is not one of agent, relay: use `pentad certs issue` for the others",
			replica.ErrRefused, id.Role)
	}
	if id.Role == identity.RoleRelay {
		if shared := ca.RelayHost(id.Cluster(), id.TrustDomain); !slices.Contains(hosts, shared) {
			hosts = append([]string{shared}, hosts...)
		}
	}
	if err := (ca.Request{ID: id, Hosts: hosts, Validity: life}).Validate(); err != nil {
		return answers.Invitation{}, fmt.Errorf("%w: %w", replica.ErrRefused, err)
	}
	if len(hosts) > intent.MaxHosts {
		return answers.Invitation{}, fmt.Errorf("%w: hosts: %d names are too many: at most %d are allowed", replica.ErrRefused, len(hosts),
			intent.MaxHosts)
	}
	servers := s.joinAddresses(ctx)
	if len(servers) == 0 {
		return answers.Invitation{}, fmt.Errorf("%w: no server that can be reached lets agents and relays join: "+
			"set signing and listen.join in the configuration of at least one", replica.ErrRefused)
	}
	secret := make([]byte, join.SecretSize)
	_, _ = rand.Read(secret) // never fails
	hash, expires := intent.HashToken(secret), s.Now().Add(life)
	create := &intentpb.CreateInvitation{Invitation: &intentpb.Invitation{
		Token: hash, Identity: id.RoleName(), Hosts: hosts, ExpiresAtUnixMs: expires.UnixMilli(), Creator: creator,
	}}
	err := s.Commit(ctx, &intentpb.Command{Operation: &intentpb.Command_CreateInvitation{CreateInvitation: create}})
	if err != nil {
		return answers.Invitation{}, err
	}
	file, err := s.joinTokenOf(secret, id.RoleName(), servers)
	return answers.Invitation{
		Token: string(file), Name: intent.TokenName(hash), Identity: id.RoleName(), Expires: expires.UTC().Truncate(time.Millisecond),
	}, err
}

// joinAddresses returns the addresses at which agents and relays can join now.
func (s *Identities) joinAddresses(ctx context.Context) []string {
	var all []string
	answers := s.Hearings(ctx)
	for _, server := range s.Machine.Servers() {
		if at := answers[server.GetName()].GetJoin(); at != "" {
			all = append(all, at)
		}
	}
	return all
}

// joinTokenOf returns the file that an operator gives to a new agent or relay.
func (s *Identities) joinTokenOf(secret []byte, identityName string, servers []string) ([]byte, error) {
	contents, err := s.Certificates.Read()
	if err != nil {
		return nil, err
	}
	authorities, err := identity.ParseCertificates(contents.CA)
	return join.Token{Secret: secret, Identity: identityName, Servers: servers, Authorities: authorities}.Encode(), err
}
