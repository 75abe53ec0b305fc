package kubernetes

import (
	"net/netip"

	discoveryv1 "k8s.io/api/discovery/v1"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// readable reports whether a slice has endpoints of this cluster, by address.
func readable(s *discoveryv1.EndpointSlice) bool {
	_, imported := s.Labels[mcsv1beta1.LabelSourceCluster]
	return !imported && s.AddressType != discoveryv1.AddressTypeFQDN
}

// stateOf is the state of an endpoint. It is gone if it terminates and doesn't serve any more. In discovery/v1, ready and serving
// are true if they are missing.
func stateOf(c discoveryv1.EndpointConditions) (state modelpb.EndpointState, gone bool) {
	switch {
	case c.Ready == nil || *c.Ready:
		return modelpb.EndpointState_ENDPOINT_STATE_READY, false
	case c.Terminating != nil && *c.Terminating:
		return modelpb.EndpointState_ENDPOINT_STATE_DRAINING, c.Serving != nil && !*c.Serving
	}
	return modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY, false
}

// keeper decides on the state of an endpoint that isn't ready.
type keeper func(e *discoveryv1.Endpoint, address string, state modelpb.EndpointState, gone bool) (modelpb.EndpointState, bool)

// translateSlice returns the record of a slice; nil: it has nothing to say. The ports are those of the Service's record, by the names
// that they have in the Service.
func (o objects) translateSlice(service string, ports map[string]string, s *discoveryv1.EndpointSlice, keep keeper) *modelpb.EndpointSlice {
	message := &modelpb.EndpointSlice{Service: service}
	var numbers []uint32
	for _, p := range s.Ports {
		name, known := ports[deref(p.Name)]
		if known && p.Port != nil && *p.Port > 0 {
			message.PortNames = append(message.PortNames, name)
			numbers = append(numbers, uint32(*p.Port))
		}
	}
	if len(numbers) == 0 {
		return nil
	}
	message.Endpoints = make([]*modelpb.Endpoint, 0, len(s.Endpoints))
	seen := make(map[netip.Addr]bool, len(s.Endpoints))
	for i := range s.Endpoints {
		e := &s.Endpoints[i]
		if len(e.Addresses) == 0 {
			continue
		}
		parsed, err := netip.ParseAddr(e.Addresses[0]) // Kubernetes gives no meaning to more addresses than one
		if parsed = parsed.Unmap(); err != nil || seen[parsed] {
			continue
		}
		labels, known := o.labelsOf(s, e)
		if !known {
			continue
		}
		seen[parsed] = true
		address := parsed.String()
		state, gone := stateOf(e.Conditions)
		if state != modelpb.EndpointState_ENDPOINT_STATE_READY {
			if state, gone = keep(e, address, state, gone); gone {
				continue
			}
		}
		message.Endpoints = append(message.Endpoints, &modelpb.Endpoint{Address: address, Ports: numbers, State: state, Details: endpointDetails(e, labels)})
	}
	if len(message.Endpoints) == 0 {
		return nil
	}
	return message
}

func endpointDetails(e *discoveryv1.Endpoint, labels map[string]string) *modelpb.EndpointDetails {
	d := &modelpb.EndpointDetails{Hostname: deref(e.Hostname), Node: deref(e.NodeName), Labels: labels}
	// Kubernetes takes every text for a zone, also from people who write slices.
	if zone := deref(e.Zone); model.IsLabelValue(zone) {
		d.Zone = zone
	}
	if d.Hostname == "" && d.Node == "" && d.Zone == "" && len(labels) == 0 {
		return nil
	}
	return d
}

func deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
