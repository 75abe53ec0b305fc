package serve

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// RejectedPolicy is a policy that data planes don't get, because they refuse resources with it and accept them without it.
type RejectedPolicy struct {
	Service string `json:"service"`
	View    string `json:"view"`
	// All says that no data plane of the view gets the policy, because two identities have rejected it. Otherwise Streams is the number of
	// streams that don't get it.
	All     bool `json:"all,omitempty"`
	Streams int  `json:"streams,omitempty"`
	// By contains the first two rejections.
	By []*Rejection `json:"by"`
}

// Rejection says which data plane has refused which resource of a policy, and why.
type Rejection struct {
	Type     string    `json:"type"`
	Name     string    `json:"name"`
	Node     string    `json:"node"`
	Identity string    `json:"identity,omitempty"`
	Reason   string    `json:"reason"`
	At       time.Time `json:"at"`
}

// RejectedPolicies returns the policies that some data planes don't get, sorted by service and view.
func (s *Server) RejectedPolicies() (all []RejectedPolicy) {
	s.views.mu.Lock()
	views := append(slices.Collect(maps.Values(s.views.chosen)), s.views.usual)
	for _, u := range s.views.unions {
		views = append(views, u.view)
	}
	s.views.mu.Unlock()
	for _, v := range views {
		all = append(all, v.table.rejectedPolicies(v.Class)...)
	}
	slices.SortFunc(all, func(a, b RejectedPolicy) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.View, b.View))
	})
	return all
}

// RejectedGauge returns a metric with the number of RejectedPolicies.
func (s *Server) RejectedGauge() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "pentad_xds_rejected_policies", Help: "Policies that data planes have rejected, counted once for each view.",
	}, func() float64 { return float64(len(s.RejectedPolicies())) })
}

func (t *table) rejectedPolicies(view string) (all []RejectedPolicy) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, p := range t.policies {
		if p.rejected() {
			all = append(all, RejectedPolicy{Service: p.service, View: view, All: true, By: p.first})
			continue
		}
		by := slices.DeleteFunc(slices.Collect(maps.Values(p.without)), func(r *Rejection) bool { return r == nil })
		if len(by) > 0 {
			slices.SortFunc(by, func(a, b *Rejection) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Node, b.Node)) })
			all = append(all, RejectedPolicy{Service: p.service, View: view, Streams: len(by), By: by[:min(len(by), rejecters)]})
		}
	}
	return all
}
