package join

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/peering"
)

const (
	// callTimeout is the time limit of one call.
	callTimeout = 15 * time.Second
	// retryDelay is the pause before all servers are asked again. logInterval is the shortest time between two log
	// messages about the wait.
	retryDelay, logInterval = time.Second, 30 * time.Second
)

// Config is the field join in the configuration of an agent or a relay. With it, the process gets its certificate
// from the servers, keeps it in its data folder, and renews it.
type Config struct {
	// TokenFile is the path of a file with the output of `pentad token create`. It is read at each start. The token
	// is used if there is no valid certificate, or if the file contains another token than before.
	TokenFile string `json:"tokenFile"`
	// ServiceAccountTokenFile is the path of a projected Kubernetes ServiceAccount token for Audience. It replaces TokenFile, and is
	// used whenever the process has no certificate that the servers accept.
	ServiceAccountTokenFile string `json:"serviceAccountTokenFile,omitempty"`
	// CAFile is the path of the CA certificates with which the process verifies a server before it sends that token.
	CAFile string `json:"caFile,omitempty"`
}

// Validate returns an error if a configuration has both certificate files and join, or neither.
func (c *Config) Validate(files identity.Files) error {
	switch {
	case c == nil:
		return files.Validate("certificates")
	case files != identity.Files{}:
		return errors.New("certificates: must not be set together with join: " +
			"the certificate comes either from your files or from the servers")
	case c.Attests() && c.TokenFile != "":
		return errors.New("join.tokenFile: must not be set together with join.serviceAccountTokenFile: remove one of them")
	case c.Attests():
		return process.Required("join.caFile", c.CAFile)
	case c.CAFile != "":
		return errors.New("join.caFile: needs join.serviceAccountTokenFile: a join token contains its own CA")
	}
	return process.Required("join.tokenFile", c.TokenFile)
}

// Certificate returns the certificate files in the data folder of the identity owner, such as "agent/hz-a-vm". If
// there is no valid certificate, or if the token is new, it first exchanges the token for a certificate. It then
// waits for a server until ctx is done. If a server refuses the token, Certificate returns a process.UsageError.
func (c *Config) Certificate(ctx context.Context, dataDir, owner string, log *slog.Logger) (identity.Files, error) {
	f := folderIn(dataDir)
	token, certified, err := c.tokenToRedeem(f, owner, log)
	if err != nil {
		return identity.Files{}, err
	}
	if token == nil {
		return f.files(), nil
	}
	err = f.redeem(ctx, *token, log)
	if err == nil {
		log.Info("got a certificate from the servers", "identity", owner)
		return f.files(), nil
	}
	if certified && ctx.Err() == nil {
		log.Error("cannot use the new token, keeping the present certificate", "tokenFile", c.TokenFile, "error", err)
		return f.files(), f.markUsed(*token) // log this only once
	}
	return identity.Files{}, err
}

// tokenToRedeem returns nil if the process keeps its present certificate. certified says that it has a valid one.
func (c *Config) tokenToRedeem(f folder, owner string, log *slog.Logger) (_ *Token, certified bool, _ error) {
	invalid := f.check(owner, time.Now())
	token, err := readToken(c.TokenFile)
	switch {
	case errors.Is(invalid, errOtherOwner):
		return nil, false, process.Usagef("join: %w", invalid)
	case invalid == nil && (err != nil || f.isUsed(token)):
		return nil, true, nil // the token's file is no longer needed
	case invalid == nil && token.Identity != owner:
		log.Error("cannot use the new token, keeping the present certificate", "tokenFile", c.TokenFile, "error", "it is for "+token.Identity)
		return nil, true, nil
	case err != nil:
		if !errors.Is(invalid, os.ErrNotExist) {
			err = fmt.Errorf("%w (and %w)", err, invalid)
		}
		return nil, false, &process.UsageError{Err: &reason.RemedyError{
			Cause:  fmt.Errorf("join.tokenFile: %w", err),
			Remedy: "make a token with `pentad token create`",
		}}
	case f.isUsed(token):
		return nil, false, &process.UsageError{Err: &reason.RemedyError{
			Cause:  fmt.Errorf("join.tokenFile: %s was used already, and %w", c.TokenFile, invalid),
			Remedy: "make a new token with `pentad token create`",
		}}
	case token.Identity != owner:
		return nil, false, process.Usagef("join.tokenFile: %s is for %s, this process is %s", c.TokenFile, token.Identity, owner)
	}
	return &token, invalid == nil, nil
}

// redeem asks one server after the other, until one has signed a certificate or refused the token.
func (f folder) redeem(ctx context.Context, token Token, log *slog.Logger) error {
	key, err := f.pending()
	if err != nil {
		return err
	}
	request, err := RequestFor(key)
	if err != nil {
		return err
	}
	config, logged := identity.Unidentified(token.Authorities, identity.RoleServer), time.Time{}
	for {
		var waits []string
		for _, address := range token.Servers {
			answer, err := callServer(ctx, nil, address, config, func(ctx context.Context, conn *grpc.ClientConn) (*identitypb.CertificateResponse, error) {
				return identitypb.NewJoiningClient(conn).Redeem(ctx, &identitypb.RedeemRequest{Token: token.Secret, Request: request})
			})
			switch {
			case err == nil:
				if err := f.store(answer, key, token.Identity); err != nil {
					return err
				}
				return f.markUsed(token)
			case status.Code(err) == codes.InvalidArgument:
				return process.Usagef("join: %s", status.Convert(err).Message())
			}
			waits = append(waits, fmt.Sprintf("%s (%s)", address, status.Convert(err).Message()))
		}
		if time.Since(logged) > logInterval {
			log.Warn("no server has signed a certificate yet, trying again", "tried", strings.Join(waits, "; "))
			logged = time.Now()
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(retryDelay):
		}
	}
}

// callServer makes one call over a new connection.
func callServer[T any](
	ctx context.Context, dial peering.Dialer, address string, config *tls.Config,
	call func(context.Context, *grpc.ClientConn) (*T, error),
) (*T, error) {
	conn, err := peering.Dial(address, config, dial)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return call(ctx, conn)
}
