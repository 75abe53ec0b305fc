package httpapi

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	"pentad.dev/pentad/agents/instances"
	"pentad.dev/pentad/agents/mirror"
)

// closedTo returns a response if a request can't change any instance.
func (s *Server) closedTo(r *http.Request) (response, bool) {
	switch {
	case s.cfg.Instances == nil:
		return failure(http.StatusForbidden, errors.New("this agent accepts no instances: list their services in http.services of its configuration")), true
	case r.TLS != nil && s.table.State() == mirror.NotReady: // the list of revoked certificates comes with the catalog
		return failure(http.StatusServiceUnavailable, errors.New("the agent doesn't know yet which certificates are revoked: try again")), true
	}
	return response{}, false
}

// putInstance answers PUT /v1/instances/ID.
func (s *Server) putInstance(r *http.Request, c caller) response {
	if refused, is := s.closedTo(r); is {
		return refused
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, instances.MaxRequest+1))
	switch {
	case err != nil:
		return failure(http.StatusBadRequest, fmt.Errorf("the body can't be read: %w", err))
	case len(body) > instances.MaxRequest:
		return failure(http.StatusRequestEntityTooLarge, fmt.Errorf("the body must have at most %d bytes: send fewer labels", instances.MaxRequest))
	}
	request, err := instances.ParseRequest(body)
	if err != nil {
		return refusal(err)
	}
	address, err := s.cfg.Settings.addressOf(c.remote)
	if err != nil {
		return refusal(err)
	}
	instance, created, err := s.cfg.Instances.Put(c.name, address, r.PathValue("id"), request)
	switch {
	case err != nil:
		return refusal(err)
	case created:
		s.cfg.Log.Info("an instance is registered", "service", instance.Service, "owner", instance.Owner, "id", instance.ID, "address", instance.Address)
		return response{status: http.StatusCreated, body: encode(instance)}
	}
	return response{status: http.StatusOK, body: encode(instance)}
}

// deleteInstance answers DELETE /v1/instances/ID.
func (s *Server) deleteInstance(r *http.Request, c caller) response {
	if refused, is := s.closedTo(r); is {
		return refused
	}
	if err := s.cfg.Instances.Delete(c.name, r.PathValue("id")); err != nil {
		return refusal(err)
	}
	s.cfg.Log.Info("an instance is deleted", "owner", c.name, "id", r.PathValue("id"))
	return response{status: http.StatusNoContent}
}

// refusal returns the response for an error of package instances.
func refusal(err error) response {
	for kind, status := range map[error]int{
		instances.ErrInvalid: http.StatusBadRequest, instances.ErrForbidden: http.StatusForbidden, instances.ErrNotFound: http.StatusNotFound,
		instances.ErrConflict: http.StatusConflict, instances.ErrLimit: http.StatusTooManyRequests, instances.ErrStarting: http.StatusServiceUnavailable,
	} {
		if errors.Is(err, kind) {
			return failure(status, err)
		}
	}
	return failure(http.StatusInternalServerError, err)
}
