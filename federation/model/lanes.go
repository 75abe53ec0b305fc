package model

import (
	"slices"

	"pentad.dev/pentad/federation/model/modelpb"
)

// LabelLane is the label of an endpoint that names its lane. It equals v1alpha1.LabelLane, which this package may not import.
const LabelLane = "pentad.dev/lane"

// hideLanes moves the endpoints of lanes to the field that older builds ignore.
func hideLanes(s *modelpb.EndpointSlice) {
	s.Endpoints = slices.DeleteFunc(s.Endpoints, func(e *modelpb.Endpoint) bool {
		if e.GetDetails().GetLabels()[LabelLane] == "" {
			return false
		}
		s.LaneEndpoints = append(s.LaneEndpoints, e)
		return true
	})
}
