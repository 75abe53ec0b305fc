// Package pods gives the pods of a Kubernetes cluster their certificates. A pod shows the token of its ServiceAccount and a certificate
// request, over HTTPS. The cluster's API server checks the token, and a federation server signs. The agent holds no key that signs.
package pods

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"golang.org/x/net/netutil"
	"golang.org/x/time/rate"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/federation/identity/join"
)

// Path is where pods post their requests.
const Path = "/v1/certificate"

// Limits of requests. Every pod of the cluster may send some.
const (
	maxRequest = 16 << 10
	maxHeader  = 16 << 10
	// perSecond limits the sustained rate of requests, and atOnce a burst.
	perSecond, atOnce = 50, 500
	maxConnections    = 256
	// answerWithin limits the time of a request, with the calls of the API server and of federation servers.
	answerWithin = 30 * time.Second
)

// ErrToken means that a token is not valid, or is for another audience.
var ErrToken = errors.New("the token is refused")

// Account is a ServiceAccount.
type Account struct{ Namespace, Name string }

// Tokens checks the tokens of ServiceAccounts.
type Tokens interface {
	// Account returns the ServiceAccount that a token is for. It fails with ErrToken if the token is not valid or lacks the audience.
	Account(ctx context.Context, token, audience string) (Account, error)
}

// Signer has certificates signed; a join.PodSigner is one.
type Signer interface {
	Sign(context.Context, *identitypb.PodRequest) (*identitypb.CertificateResponse, error)
}

// Config is what a Service needs. All fields except Programs are required.
type Config struct {
	Cluster  string
	Listener net.Listener
	// TLS is the configuration of the listener. It must accept callers without a certificate.
	TLS      *tls.Config
	Tokens   Tokens
	Signer   Signer
	Programs Programs
	Log      *slog.Logger
}

// Certificate is the answer to a pod.
type Certificate struct {
	// Certificate is the certificate in PEM, followed by the authorities between it and the root.
	Certificate string `json:"certificate"`
	// Authorities are those that the pod must trust, in PEM.
	Authorities string `json:"authorities"`
}

// Audience is the audience that a pod's token must have.
func Audience(cluster string) string { return "pentad/" + cluster }

// Service answers pods.
type Service struct {
	Config
	limit, reports *rate.Limiter
}

// New returns a Service. Run closes the listener.
func New(cfg Config) *Service {
	return &Service{Config: cfg, limit: rate.NewLimiter(perSecond, atOnce), reports: rate.NewLimiter(reportsPerSecond, reportsPerSecond)}
}

// Run serves until ctx is done.
func (s *Service) Run(ctx context.Context) error {
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+Path, s.answer)
	if s.Programs != nil {
		mux.HandleFunc("PUT "+programPath, s.takeReport)
	}
	server := &http.Server{
		Handler: mux, MaxHeaderBytes: maxHeader, ReadTimeout: answerWithin, WriteTimeout: 2 * answerWithin, IdleTimeout: answerWithin,
		ErrorLog: slog.NewLogLogger(s.Log.Handler(), slog.LevelDebug), // a pod that dials with another authority is not this agent's problem
	}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	listener := tls.NewListener(netutil.LimitListener(s.Listener, maxConnections), s.TLS)
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (s *Service) answer(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), answerWithin)
	defer cancel()
	account, certificate, err := s.certificate(ctx, w, r)
	if err != nil {
		s.Log.Warn("a pod gets no certificate", "namespace", account.Namespace, "serviceAccount", account.Name, "error", err)
		http.Error(w, strings.TrimPrefix(err.Error(), join.ErrRefused.Error()+": "), codeOf(err)) // the status says that it is a refusal
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(certificate) // the pod has gone
}

// wrong is an error with the status that the pod gets.
type wrong struct {
	code int
	error
}

func codeOf(err error) int {
	var w wrong
	switch {
	case errors.As(err, &w):
		return w.code
	case errors.Is(err, ErrToken):
		return http.StatusUnauthorized
	case errors.Is(err, join.ErrRefused):
		return http.StatusForbidden
	}
	return http.StatusServiceUnavailable
}

func (s *Service) certificate(ctx context.Context, w http.ResponseWriter, r *http.Request) (account Account, _ *Certificate, err error) {
	if !s.limit.Allow() {
		return account, nil, wrong{http.StatusTooManyRequests, fmt.Errorf("the agent takes at most %d requests each second: try again", perSecond)}
	}
	token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if token = strings.TrimSpace(token); !ok || token == "" {
		return account, nil, fmt.Errorf("%w: the header must be Authorization: Bearer TOKEN, with a token for the audience %s", ErrToken, Audience(s.Cluster))
	}
	request, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequest))
	if err == nil {
		_, err = identity.ParseRequest(request)
	}
	if err != nil {
		return account, nil, wrong{http.StatusBadRequest, fmt.Errorf("the body must be a certificate request in PEM of at most %d bytes: %w", maxRequest, err)}
	}
	if account, err = s.Tokens.Account(ctx, token, Audience(s.Cluster)); err != nil {
		return account, nil, err
	}
	answer, err := s.Signer.Sign(ctx, &identitypb.PodRequest{
		Namespace: account.Namespace, ServiceAccount: account.Name, Name: r.URL.Query().Get("name"), Request: request,
	})
	if err != nil {
		return account, nil, err
	}
	return account, &Certificate{Certificate: string(answer.GetCertificate()), Authorities: string(answer.GetAuthorities())}, nil
}
