package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/server/internal/issuing"
	"pentad.dev/pentad/process"
)

// DefaultSignedValidity leaves ten days to an agent or relay that can't renew its certificate because it is cut off.
const DefaultSignedValidity = 30 * 24 * time.Hour

const (
	leastSignedValidity = time.Minute
	maxSignedValidity   = 366 * 24 * time.Hour
)

// Signing configures how a server signs certificates of agents and relays. The files are read for every certificate, so
// they can be replaced at any time.
type Signing struct {
	// Cert is an intermediate certificate of the identity authority, followed by those between it and the root. Key is
	// its private key.
	Cert string `json:"cert"`
	Key  string `json:"key"`
	// Validity is how long the certificates are valid. They are renewed after two thirds of that time. Default 720h.
	Validity *metav1.Duration `json:"validity,omitempty"`
	// Workloads lets the server renew the certificates of sidecars and keepers too. A stolen key is then valid until it is revoked.
	Workloads bool `json:"workloads,omitempty"`
}

func (s *Signing) validate() error {
	if s == nil {
		return nil
	}
	errs := []error{process.Required("signing.cert", s.Cert), process.Required("signing.key", s.Key)}
	if v := s.Validity; v != nil && (v.Duration < leastSignedValidity || v.Duration > maxSignedValidity) {
		errs = append(errs, fmt.Errorf("signing.validity: %s is not between %s and %s", v.Duration, leastSignedValidity,
			maxSignedValidity))
	}
	return errors.Join(errs...)
}

func (s *Signing) validity() time.Duration {
	if s.Validity == nil {
		return DefaultSignedValidity
	}
	return s.Validity.Duration
}

// intermediate loads the authority that this server signs with.
func (c *Config) intermediate() (*ca.Authority, error) {
	authority, err := ca.LoadIntermediate(identity.Files{Cert: c.Signing.Cert, Key: c.Signing.Key, CA: c.Certificates.CA})
	if err != nil {
		return nil, fmt.Errorf("signing: %w", err)
	}
	return authority, nil
}

// checkSigning refuses files that can't sign certificates.
func (c *Config) checkSigning() error {
	if c.Signing == nil {
		return nil
	}
	if _, err := c.intermediate(); err != nil {
		return &process.UsageError{Err: err}
	}
	return nil
}

// newIssuing requires the backend.
func (s *base) newIssuing() *issuing.Service {
	config := issuing.Config{
		Replica:          s.replica,
		Identity:         s.env.Identity,
		Certificates:     s.config.Certificates,
		Audit:            s.env.Audit,
		Enrolled:         s.enrolment.refusal,
		AskHolder:        s.askHolder,
		OpensWithoutRead: s.env.Adjust.Planted.OpensWithoutRead,
	}
	if signing := s.config.Signing; signing != nil {
		config.Signing = &issuing.Signing{
			Authority: s.config.intermediate, Cert: signing.Cert, Validity: signing.validity(), Workloads: signing.Workloads,
		}
	}

	return issuing.New(config)
}

// askHolder implements issuing.Config.AskHolder.
func (s *base) askHolder(ctx context.Context, name string) (holder string) {
	for _, answer := range askAll(ctx, s, func(ctx context.Context, p *peer) (*intentpb.HearingResponse, error) {
		return p.intent.Hearing(ctx, &intentpb.HearingRequest{Identity: name})
	}) {
		holder = cmp.Or(holder, answer.GetHolder())
	}
	return holder
}
