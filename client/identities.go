package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"time"

	"k8s.io/client-go/rest"

	"pentad.dev/pentad/crds/answers"
)

// Invitation lets one agent or relay get its certificate from the servers.
type Invitation = answers.Invitation

// Identity is what the servers know about the certificates of an agent, a relay, a workload or an operator.
type Identity = answers.Identity

// identityPath returns the path of an identity below a page. The name stays as it is, because client-go escapes the path.
func identityPath(page, role, name string) string {
	return "/pentad/" + page + "/" + url.PathEscape(role) + "/" + name
}

// InviteMember makes a token for an agent or a relay, which gets a certificate for these hosts with it. life is at most an hour; 0
// means an hour.
func (c *Client) InviteMember(ctx context.Context, role, name string, hosts []string, life time.Duration) (*Invitation, error) {
	body := map[string]any{"hosts": hosts}
	if life != 0 {
		body["ttl"] = life.String()
	}
	invitation := &Invitation{}
	if err := c.post(ctx, identityPath("invitations", role, name), body, invitation); err != nil {
		return nil, fmt.Errorf("invite %s %s: %w", role, name, err)
	}
	return invitation, nil
}

// RevokeIdentity makes all processes refuse the certificates that an identity has so far, and close its connections. The role
// cluster stands for the agent, the relays and the pods of a cluster. RevokeIdentity returns a message about what was done.
func (c *Client) RevokeIdentity(ctx context.Context, role, name, reason string) (string, error) {
	var answer struct {
		Message string `json:"message"`
	}
	if err := c.post(ctx, identityPath("revocations", role, name), map[string]any{"reason": reason}, &answer); err != nil {
		return "", fmt.Errorf("revoke %s %s: %w", role, name, err)
	}
	return answer.Message, nil
}

// RestoreIdentity undoes a revocation, and returns a message about what was done.
func (c *Client) RestoreIdentity(ctx context.Context, role, name string) (string, error) {
	var answer struct {
		Message string `json:"message"`
	}
	err := c.call(ctx, repeatable, func(ctx context.Context, r rest.Interface) error {
		data, err := page(r.Delete().AbsPath(identityPath("revocations", role, name)).DoRaw(ctx))
		if err != nil {
			return err
		}
		return json.Unmarshal(data, &answer)
	})
	if err != nil {
		return "", fmt.Errorf("restore %s %s: %w", role, name, withReason(err))
	}
	return answer.Message, nil
}

// Identities returns all identities that were invited or revoked, or have a certificate that a server signed.
func (c *Client) Identities(ctx context.Context) ([]Identity, error) {
	var all []Identity
	err := c.call(ctx, repeatable, func(ctx context.Context, r rest.Interface) error {
		data, err := page(r.Get().AbsPath("/pentad/identities").DoRaw(ctx))
		if err != nil {
			return err
		}
		return json.Unmarshal(data, &all)
	})
	if err != nil {
		return nil, fmt.Errorf("list the identities: %w", withReason(err))
	}
	return all, nil
}

// Joining returns what agents and relays need to join with ServiceAccount tokens.
func (c *Client) Joining(ctx context.Context) (*answers.Joining, error) {
	var joining answers.Joining
	err := c.call(ctx, repeatable, func(ctx context.Context, r rest.Interface) error {
		data, err := page(r.Get().AbsPath("/pentad/joining").DoRaw(ctx))
		if err != nil {
			return err
		}
		return json.Unmarshal(data, &joining)
	})
	if err != nil {
		return nil, fmt.Errorf("read the servers' join addresses: %w", withReason(err))
	}
	return &joining, nil
}
