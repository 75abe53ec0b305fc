package handlers

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/federation/server/internal/replica"
)

// Tokens manages the join tokens of servers.
type Tokens struct {
	*replica.Replica
}

const (
	// TokenSize is the length of a token in bytes.
	TokenSize = 32
	// defaultTokenLife is how long a token is valid if the request doesn't say.
	defaultTokenLife = time.Hour
)

// tokens returns the current state of all tokens.
func (s *Tokens) tokens(ctx context.Context) ([]*intentpb.Token, error) {
	if err := s.CatchUp(ctx); err != nil {
		return nil, err
	}
	return s.Machine.Tokens(), nil
}

func (s *Tokens) listTokens(w http.ResponseWriter, r *http.Request) {
	known, err := s.tokens(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	all := []answers.Token{}
	for _, t := range known {
		all = append(all, answers.Token{
			Name: intent.TokenName(t.GetToken()), Expires: time.UnixMilli(t.GetExpiresAtUnixMs()).UTC(), Creator: t.GetCreator(),
			Server: t.GetServer(), Revoked: t.GetRevoked(),
		})
	}
	routes.Answer(w, all)
}

func (s *Tokens) createToken(w http.ResponseWriter, r *http.Request) {
	var order struct {
		TTL string `json:"ttl"`
	}
	if err := decodeOrder(r, &order); err != nil {
		http.Error(w, fmt.Sprintf(`the body must be {"ttl": DURATION}: %v`, err), http.StatusBadRequest)
		return
	}
	life := defaultTokenLife
	if order.TTL != "" {
		var err error
		if life, err = time.ParseDuration(order.TTL); err != nil || life <= 0 || life > intent.MaxTokenLife {
			http.Error(w, fmt.Sprintf("ttl: %q is not a duration of up to %s, for example 1h", order.TTL, intent.MaxTokenLife),
				http.StatusUnprocessableEntity)
			return
		}
	}
	token, err := s.invite(r.Context(), life, callerOf(r))
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	s.Log.Info("a token was created", "token", token.Name, "expires", token.Expires, "by", token.Creator)
	routes.Answer(w, token)
}

// invite creates a token. Only its hash is replicated.
func (s *Tokens) invite(ctx context.Context, life time.Duration, creator string) (answers.Token, error) {
	secret := make([]byte, TokenSize)
	_, _ = rand.Read(secret) // never fails
	now := s.Now()
	hash := intent.HashToken(secret)
	result, err := s.Backend.Propose(ctx, &intentpb.Command{
		Id: replica.NewID(), ProposedAtUnixMs: now.UnixMilli(),
		Operation: &intentpb.Command_CreateToken{CreateToken: &intentpb.CreateToken{
			Token: hash, ExpiresAtUnixMs: now.Add(life).UnixMilli(), Creator: creator,
		}},
	})
	if err == nil && !result.OK {
		err = result.Errors().ToAggregate()
	}
	if err != nil {
		return answers.Token{}, fmt.Errorf("create a token: %w", err)
	}
	return answers.Token{
		Token: base64.RawURLEncoding.EncodeToString(secret), Name: intent.TokenName(hash),
		Expires: now.Add(life).UTC().Truncate(time.Millisecond), Creator: creator,
	}, nil
}

// revokeToken identifies a token by the name in the list of tokens, since only its holder knows the token itself.
func (s *Tokens) revokeToken(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	message, err := s.revoke(r.Context(), name)
	switch {
	case errors.Is(err, errToken):
		http.Error(w, err.Error(), http.StatusUnprocessableEntity)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		s.Log.Info("a token was revoked", "token", name, "by", callerOf(r))
		routes.Answer(w, map[string]string{"message": message})
	}
}

// errToken means that the token can't be revoked, and a retry does not help.
var errToken = errors.New("not revoked")

func (s *Tokens) revoke(ctx context.Context, name string) (message string, err error) {
	known, err := s.tokens(ctx)
	if err != nil {
		return "", err
	}
	at := slices.IndexFunc(known, func(t *intentpb.Token) bool { return intent.TokenName(t.GetToken()) == name })
	switch {
	case at < 0:
		return "", fmt.Errorf("token %q: %w: no token has that name (`pentad token list` lists them)", name, errToken)
	case known[at].GetRevoked():
		return fmt.Sprintf("token %s was already revoked", name), nil
	}
	result, err := s.Backend.Propose(ctx, &intentpb.Command{
		Id: replica.NewID(), ProposedAtUnixMs: time.Now().UnixMilli(),
		Operation: &intentpb.Command_RevokeToken{RevokeToken: &intentpb.RevokeToken{Token: known[at].GetToken()}},
	})
	switch {
	case err != nil:
		return "", fmt.Errorf("revoke token %s: %w", name, err)
	case !result.OK:
		return "", fmt.Errorf("token %s: %w: %w", name, errToken, result.Errors().ToAggregate())
	}
	return fmt.Sprintf("token %s is revoked: no server can join with it", name), nil
}
