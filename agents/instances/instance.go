package instances

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/json"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Limits of an instance.
const (
	// MaxRequest is the size of the largest Request, in bytes of JSON.
	MaxRequest = 8 << 10
	maxID      = 128
	minTTL     = 2 * time.Second
	defaultTTL = 30 * time.Second
	maxTTL     = 5 * time.Minute
)

// The errors of Put and Delete wrap one of these.
var (
	ErrInvalid   = errors.New("invalid")
	ErrForbidden = errors.New("forbidden")
	ErrConflict  = errors.New("conflict")
	ErrLimit     = errors.New("limit reached")
	ErrNotFound  = errors.New("not found")
	ErrStarting  = errors.New("the agent is starting, and has not yet read the instances from before: try again")
)

// Values of Request.State.
const (
	stateReady     = "Ready"
	stateDraining  = "Draining"
	stateUnhealthy = "Unhealthy"
)

// Request is what a caller says about its instance.
type Request struct {
	Service string `json:"service"`
	// Port is the number at which the instance serves the only port of the service. Ports has the numbers by name instead.
	Port  int64            `json:"port,omitempty"`
	Ports map[string]int64 `json:"ports,omitempty"`
	// Address must be the caller's own. It may be empty.
	Address string `json:"address,omitempty"`
	// TTL is how long the instance stays without a renewal. The default is 30s.
	TTL string `json:"ttl,omitempty"`
	// State is Ready, Draining or Unhealthy. The default is Ready.
	State  string            `json:"state,omitempty"`
	Weight *int64            `json:"weight,omitempty"`
	Labels map[string]string `json:"labels,omitempty"`
}

// ParseRequest decodes a Request. It refuses unknown and repeated fields.
func ParseRequest(body []byte) (r Request, err error) {
	strict, err := json.UnmarshalStrict(body, &r)
	if err := errors.Join(append(strict, err)...); err != nil {
		return Request{}, fmt.Errorf(`%w: the body must be JSON such as {"service": "orders.shop", "port": 8080}: %w`, ErrInvalid, err)
	}
	return r, nil
}

// Instance is a registered instance. It is immutable.
type Instance struct {
	Owner   Caller            `json:"owner"`
	ID      string            `json:"id"`
	Service string            `json:"service"`
	Address netip.Addr        `json:"address"`
	Ports   map[string]int64  `json:"ports"`
	TTL     metav1.Duration   `json:"ttl"`
	State   string            `json:"state"`
	Weight  int64             `json:"weight"`
	Labels  map[string]string `json:"labels,omitempty"`
}

// newInstance checks a Request for a service, and fills in its defaults.
func newInstance(owner Caller, address netip.Addr, id string, r Request, s *Service) (*Instance, error) {
	i := &Instance{
		Owner: owner, ID: id, Service: s.Name, Address: address, Ports: r.Ports, TTL: metav1.Duration{Duration: defaultTTL},
		State: cmp.Or(r.State, stateReady), Weight: 1, Labels: r.Labels,
	}
	if named, err := netip.ParseAddr(r.Address); r.Address != "" && (err != nil || named != address) {
		return nil, fmt.Errorf("%w: address: %q is not the caller's own address, %s: leave the field out", ErrForbidden, r.Address, address)
	}
	if r.Weight != nil {
		i.Weight = *r.Weight
	}
	if r.TTL != "" {
		var err error
		if i.TTL.Duration, err = time.ParseDuration(r.TTL); err != nil {
			return nil, invalid(field.Invalid(field.NewPath("ttl"), r.TTL, "must be a duration such as 30s"))
		}
	}
	if names := s.portNames(); r.Port != 0 {
		if len(r.Ports) > 0 || len(names) > 1 {
			return nil, invalid(field.Invalid(field.NewPath("port"), r.Port, fmt.Sprintf("give the numbers only in ports, by the names %v", names)))
		}
		i.Ports = map[string]int64{names[0]: r.Port}
	}
	return i, i.validate(s)
}

// validate returns an error that lists every wrong field.
func (i *Instance) validate(s *Service) error {
	errs := model.ValidateAddress(field.NewPath("address"), i.Address.String())
	if i.ID == "" || len(i.ID) > maxID || strings.Trim(i.ID, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:-") != "" {
		errs = append(errs, field.Invalid(field.NewPath("id"), i.ID, fmt.Sprintf("must have 1 to %d letters, digits and the signs . _ : -", maxID)))
	}
	if len(i.Ports) == 0 {
		errs = append(errs, field.Required(field.NewPath("port"), "must be the number at which the instance listens, from 1 to 65535"))
	}
	for _, name := range slices.Sorted(maps.Keys(i.Ports)) {
		if !slices.Contains(s.portNames(), name) {
			errs = append(errs, field.NotSupported(field.NewPath("ports"), name, s.portNames()))
			continue
		}
		errs = append(errs, model.ValidatePortNumber(field.NewPath("ports").Key(name), i.Ports[name])...)
	}
	if i.TTL.Duration < minTTL || i.TTL.Duration > maxTTL {
		errs = append(errs, field.Invalid(field.NewPath("ttl"), i.TTL.Duration.String(), fmt.Sprintf("must be between %s and %s", minTTL, maxTTL)))
	}
	if states := []string{stateReady, stateDraining, stateUnhealthy}; !slices.Contains(states, i.State) {
		errs = append(errs, field.NotSupported(field.NewPath("state"), i.State, states))
	}
	if i.Weight < 1 || i.Weight > model.MaxWeight {
		errs = append(errs, field.Invalid(field.NewPath("weight"), i.Weight,
			fmt.Sprintf("must be between 1 and %d; to take no new calls, set state to Draining", model.MaxWeight)))
	}
	return invalid(append(errs, model.ValidateEndpointDetails(nil, &modelpb.EndpointDetails{Labels: i.Labels})...)...)
}

// invalid returns nil if there are no errors.
func invalid(errs ...*field.Error) error {
	if len(errs) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrInvalid, field.ErrorList(errs).ToAggregate())
}

// endpoint returns the instance as source.Table takes it.
func (i *Instance) endpoint() (ports map[string]uint32, e *modelpb.Endpoint) {
	ports, e = map[string]uint32{}, &modelpb.Endpoint{Address: i.Address.String(), Weight: uint32(i.Weight)}
	for name, number := range i.Ports {
		ports[name] = uint32(number)
	}
	switch i.State {
	case stateDraining:
		e.State = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	case stateUnhealthy:
		e.State = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
	}
	if len(i.Labels) > 0 {
		e.Details = &modelpb.EndpointDetails{Labels: i.Labels}
	}
	return ports, e
}
