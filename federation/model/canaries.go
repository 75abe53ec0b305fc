package model

import (
	"slices"

	"pentad.dev/pentad/federation/model/modelpb"
)

// These labels mark the endpoints of a canary. They equal those of package application, which this package may not import.
const (
	LabelApplication = "pentad.dev/application"
	LabelTrack       = "pentad.dev/track"
	trackCanary      = "canary"
)

// CanaryOf returns the application to whose canary an endpoint belongs, or an empty string. d may be nil.
func CanaryOf(d *modelpb.EndpointDetails) string {
	if d.GetLabels()[LabelTrack] != trackCanary {
		return ""
	}
	return d.GetLabels()[LabelApplication]
}

// hideCanaries moves the endpoints of canaries to the field that older builds ignore.
func hideCanaries(s *modelpb.EndpointSlice) {
	s.Endpoints = slices.DeleteFunc(s.Endpoints, func(e *modelpb.Endpoint) bool {
		if CanaryOf(e.GetDetails()) == "" {
			return false
		}
		s.CanaryEndpoints = append(s.CanaryEndpoints, e)
		return true
	})
}
