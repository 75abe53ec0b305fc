package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"pentad.dev/pentad/crds/answers"
)

// Member is a federation server, as the leader knows it.
type Member = answers.Member

// Members are all servers, by name.
type Members = answers.Members

// Token lets one server join.
type Token = answers.Token

// Orders on members.
const (
	Promote = "promote"
	Demote  = "demote"
	Remove  = "remove"
)

// ErrOrder means that the servers refused an order, and changed nothing.
var ErrOrder = errors.New("refused")

// Members returns the list that the leader has. Any server can pass the request on.
func (c *Client) Members(ctx context.Context) (*Members, error) {
	members := &Members{}
	err := c.call(ctx, repeatable, func(ctx context.Context, r rest.Interface) error {
		data, err := page(r.Get().AbsPath("/pentad/servers").DoRaw(ctx))
		if err != nil {
			return err
		}
		return json.Unmarshal(data, members)
	})
	if err != nil {
		return nil, fmt.Errorf("list the servers: %w", withReason(err))
	}
	return members, nil
}

// OrderMember promotes, demotes or removes a server, and returns a message about what was done. With force, it also does so if no
// majority of the remaining voters is available. Repeating the call has no further effect.
func (c *Client) OrderMember(ctx context.Context, name, order string, force bool) (string, error) {
	var answer struct {
		Message string `json:"message"`
	}
	err := c.post(ctx, "/pentad/servers/"+url.PathEscape(name), map[string]any{"order": order, "force": force}, &answer)
	if err != nil {
		return "", fmt.Errorf("%s server %q: %w", order, name, err)
	}
	return answer.Message, nil
}

// Invite makes a token for one new server. If life is 0, the servers use their default.
func (c *Client) Invite(ctx context.Context, life time.Duration) (*Token, error) {
	body := map[string]any{}
	if life != 0 {
		body["ttl"] = life.String()
	}
	token := &Token{}
	if err := c.post(ctx, "/pentad/tokens", body, token); err != nil {
		return nil, fmt.Errorf("make a token: %w", err)
	}
	return token, nil
}

// Tokens returns all tokens that the servers remember, without the secrets.
func (c *Client) Tokens(ctx context.Context) ([]Token, error) {
	var tokens []Token
	err := c.call(ctx, repeatable, func(ctx context.Context, r rest.Interface) error {
		data, err := page(r.Get().AbsPath("/pentad/tokens").DoRaw(ctx))
		if err != nil {
			return err
		}
		return json.Unmarshal(data, &tokens)
	})
	if err != nil {
		return nil, fmt.Errorf("list the tokens: %w", withReason(err))
	}
	return tokens, nil
}

// Revoke cancels a token that was not used. name is the token's name in the list of tokens. Revoke returns a message about what was
// done. Repeating the call has no further effect.
func (c *Client) Revoke(ctx context.Context, name string) (string, error) {
	var answer struct {
		Message string `json:"message"`
	}
	err := c.call(ctx, repeatable, func(ctx context.Context, r rest.Interface) error {
		data, err := page(r.Delete().AbsPath("/pentad/tokens/" + url.PathEscape(name)).DoRaw(ctx))
		if err != nil {
			return err
		}
		return json.Unmarshal(data, &answer)
	})
	if err != nil {
		return "", fmt.Errorf("revoke a token: %w", withReason(err))
	}
	return answer.Message, nil
}

// post sends a body to a page. It may send it twice, which must be harmless.
func (c *Client) post(ctx context.Context, path string, body, into any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	err = c.call(ctx, repeatable, func(ctx context.Context, r rest.Interface) error {
		answer, err := page(r.Post().AbsPath(path).SetHeader("Content-Type", "application/json").Body(data).DoRaw(ctx))
		if err != nil {
			return err
		}
		return json.Unmarshal(answer, into)
	})
	return withReason(err)
}

// withReason adds the text of a page's answer to an error. client-go hides that text among the causes.
func withReason(err error) error {
	var failed *apierrors.StatusError
	if !errors.As(err, &failed) || failed.ErrStatus.Details == nil {
		return err
	}
	for _, cause := range failed.ErrStatus.Details.Causes {
		if cause.Type != metav1.CauseTypeUnexpectedServerResponse || cause.Message == "" || cause.Message == "unknown" {
			continue
		}
		if failed.ErrStatus.Code == 422 || failed.ErrStatus.Code == 400 {
			return fmt.Errorf("%w: %s", ErrOrder, strings.TrimSpace(cause.Message))
		}
		return fmt.Errorf("%w (%s)", err, strings.TrimSpace(cause.Message))
	}
	return err
}
