package model

import (
	"bytes"
	"fmt"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/model/modelpb"
)

// DetailsLevel is the level of the estate from which clusters' records have transports and protocols of applications, details,
// origins, states of sources, and the agent that writes them. Builds that do not know them ignore them, and would take a port over UDP for one over TCP.
const DetailsLevel = 4

// WebhookFindingsLevel is the level of the estate from which webhooks' measurements are in feeds and in the log.
const WebhookFindingsLevel = 6

// Trim returns the Value of a cluster's record without what is above a level of the estate. It is nil if nothing is left to say,
// as of a service whose ports are all over UDP. The record must be valid.
//
// At every level, it also hides the endpoints of lanes and canaries from older builds: an old relay reads its agent's feeds even after the level
// has risen.
func Trim(level uint32, kind string, value []byte) ([]byte, error) {
	if level < dubboLevel && kind == KindEndpointSlice && bytes.Contains(value, []byte(dubboProtocol)) {
		var err error
		if value, err = trim(kind, value, func(s *modelpb.EndpointSlice) bool { s.Dubbo = ""; return true }); err != nil {
			return nil, err
		}
	}
	if level >= DetailsLevel && kind == KindEndpointSlice && (bytes.Contains(value, []byte(LabelLane)) || bytes.Contains(value, []byte(trackCanary))) {
		return trim(kind, value, func(s *modelpb.EndpointSlice) bool { hideCanaries(s); hideLanes(s); return true })
	}
	if level < PodRangesLevel && value != nil {
		var err error
		if value, err = trimKubernetes(kind, value); err != nil {
			return nil, err
		}
	}
	if level >= DetailsLevel && level < WebhookFindingsLevel && kind == KindStoreFindings && value != nil {
		return trim(kind, value, func(f *modelpb.StoreFindings) bool { return !f.GetWebhook() })
	}
	if level >= DetailsLevel || value == nil {
		return value, nil
	}
	switch kind {
	case KindService:
		return trim(kind, value, trimService)
	case KindEndpointSlice:
		return trim(kind, value, trimEndpointSlice)
	case KindAgent, KindRoute, KindShiftReport, KindRegistryReport, KindStoreFindings:
		return nil, nil
	case KindSourceReport:
		return trim(kind, value, func(r *modelpb.SourceReport) bool { r.State = 0; return true })
	}
	return value, nil
}

// trim has a message changed by whatever of its kind knows what is new; false: nothing is left of it.
func trim[M any, P interface {
	*M
	proto.Message
}](kind string, value []byte, change func(P) bool) ([]byte, error) {
	message := P(new(M))
	if err := proto.Unmarshal(value, message); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrMalformed, kind, err)
	}
	if !change(message) {
		return nil, nil
	}
	return Encode(message)
}

func trimService(s *modelpb.Service) bool {
	s.Details = nil
	var ports []*modelpb.Port
	for _, p := range s.GetPorts() {
		if p.GetTransport() == modelpb.Transport_TRANSPORT_TCP {
			p.AppProtocol = ""
			ports = append(ports, p)
		}
	}
	s.Ports = ports
	return len(ports) > 0
}

// trimEndpointSlice leaves the names of ports that trimService removes: endpoints serve only ports that the Service has.
func trimEndpointSlice(s *modelpb.EndpointSlice) bool {
	hideCanaries(s)
	hideLanes(s)
	s.Origin, s.LaneEndpoints, s.CanaryEndpoints = nil, nil, nil
	for _, e := range s.GetEndpoints() {
		e.Details = nil
	}
	return true
}
