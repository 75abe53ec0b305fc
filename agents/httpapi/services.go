package httpapi

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/agents/lookup"
	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

const (
	maxWait = 5 * time.Minute
	// absent is the version of a service that doesn't exist.
	absent = "none"
	// stateHeader has the state of the catalog, Fresh or LastKnownGood.
	stateHeader = "Pentad-Catalog"
)

// Service is the answer to a lookup.
type Service struct {
	Name string `json:"name"`
	// Version is a digest of the other fields. So it stays valid when the agent restarts.
	Version string `json:"version"`
	Ports   []Port `json:"ports"`
}

// Port is a port of a service, with the endpoints that callers may use, nearest first.
type Port struct {
	Name      string     `json:"name"`
	Port      uint32     `json:"port"`
	Protocol  string     `json:"protocol"`
	Endpoints []Endpoint `json:"endpoints"`
}

// Endpoint is an address at which a port is served.
type Endpoint struct {
	Address netip.Addr `json:"address"`
	Port    uint16     `json:"port"`
	// Priority is 0 for the nearest endpoints. Callers use others only if all with a lower number fail.
	Priority int `json:"priority"`
	// Weight is relative among the endpoints of one priority.
	Weight uint16 `json:"weight"`
	// Healthy is false only if the port has no healthy endpoint at all.
	Healthy bool              `json:"healthy"`
	Cluster string            `json:"cluster"`
	Center  string            `json:"center"`
	Labels  map[string]string `json:"labels,omitempty"`
}

// answer is an encoded Service. All lookups of the service share it.
type answer struct {
	version string
	body    []byte
}

func newAnswer(s *catalog.Service, from tiers.From) answer {
	page := Service{Name: s.Name}
	for _, p := range s.Ports {
		port := Port{Name: p.GetName(), Port: p.GetNumber(), Protocol: protocolOf(p), Endpoints: []Endpoint{}}
		for priority, tier := range lookup.Rank(s, from, p.GetName()) {
			for _, e := range tier {
				port.Endpoints = append(port.Endpoints, Endpoint{
					Address: e.Address, Port: e.Port, Priority: priority, Weight: e.Share, Healthy: e.State == modelpb.EndpointState_ENDPOINT_STATE_READY,
					Cluster: e.Cluster.Name, Center: e.Cluster.Center, Labels: e.Details.GetLabels(),
				})
			}
		}
		page.Ports = append(page.Ports, port)
	}
	digest := sha256.Sum256(encode(page))
	page.Version = hex.EncodeToString(digest[:8])
	return answer{version: page.Version, body: encode(page)}
}

func protocolOf(p *modelpb.Port) string {
	switch {
	case p.GetTransport() != modelpb.Transport_TRANSPORT_TCP:
		return strings.TrimPrefix(p.GetTransport().String(), "TRANSPORT_")
	case p.GetProtocol() == modelpb.Protocol_PROTOCOL_UNSPECIFIED:
		return "TCP"
	}
	return strings.TrimPrefix(p.GetProtocol().String(), "PROTOCOL_")
}

// encode returns a line of JSON. The types of this package can always be encoded.
func encode(v any) []byte {
	data, _ := json.Marshal(v)
	return append(data, '\n')
}

// question is what a lookup asks for.
type question struct {
	service string
	// known is the version that the caller has. The lookup waits for another one, at most for wait.
	known string
	wait  time.Duration
}

func parseQuestion(service, rawQuery string) (q question, err error) {
	q = question{service: service, known: absent}
	if err := model.ValidateServiceName(field.NewPath("name"), service).ToAggregate(); err != nil {
		return q, err
	}
	values, err := url.ParseQuery(rawQuery)
	if err != nil {
		return q, fmt.Errorf("the query can't be read: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		switch value := values.Get(name); {
		case len(values[name]) > 1:
			return q, fmt.Errorf("the query has %q %d times: give it once", name, len(values[name]))
		case name == "version" && value != "":
			q.known = value
		case name == "version":
		case name == "wait":
			if q.wait, err = time.ParseDuration(value); err != nil || q.wait < 0 || q.wait > maxWait {
				return q, fmt.Errorf("wait: %q must be a duration between 0s and %s, such as 30s", value, maxWait)
			}
		default:
			return q, fmt.Errorf("the query has the unknown parameter %q: use wait and version", name)
		}
	}
	return q, nil
}

// getService answers GET /v1/services/NAME.
func (s *Server) getService(r *http.Request, c caller) response {
	q, err := parseQuestion(r.PathValue("name"), r.URL.RawQuery)
	if err != nil {
		return failure(http.StatusBadRequest, err)
	}
	if q.wait > 0 && !s.differs(q) {
		if err := s.wait(r.Context(), c, q); err != nil {
			return failure(http.StatusTooManyRequests, err)
		}
		if _, err := s.identify(r); err != nil { // the certificate may have been revoked meanwhile
			return failure(http.StatusForbidden, err)
		}
	}
	state := s.table.State()
	if state == mirror.NotReady {
		return failure(http.StatusServiceUnavailable, fmt.Errorf("the agent has no catalog yet: %w", discovery.ErrNotReady))
	}
	if found, ok := s.table.Get(q.service); ok {
		return response{status: http.StatusOK, body: found.body, state: state}
	}
	return response{status: http.StatusNotFound, state: state, body: encode(Error{
		Error: fmt.Sprintf("the catalog has no service %q, or it is bound to units and needs a data plane", q.service), Version: absent,
	})}
}

// differs reports whether the service has another version than the caller knows.
func (s *Server) differs(q question) bool {
	if s.table.State() == mirror.NotReady {
		return false
	}
	if found, ok := s.table.Get(q.service); ok {
		return found.version != q.known
	}
	return q.known != absent
}

// wait returns when the service differs, the time is over, or the caller is gone. It fails if too many lookups wait.
func (s *Server) wait(ctx context.Context, c caller, q question) error {
	changed, remove, err := s.waiters.add(c.name, q.service)
	if err != nil {
		return err
	}
	defer remove()
	ctx, cancel := context.WithTimeout(ctx, q.wait)
	defer cancel()
	for ctx.Err() == nil && !s.differs(q) { // the first check finds a change from before add
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
	return nil
}
