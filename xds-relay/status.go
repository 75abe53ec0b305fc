package relay

import (
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/stream"
	"pentad.dev/pentad/xds-relay/serve"
	"pentad.dev/pentad/xds-relay/upstreams"
)

// Status is the content of the relay's status page.
type Status struct {
	Name    string `json:"name"`
	Cluster string `json:"cluster"`
	process.Place
	Version string `json:"version"`
	// Feeds contains the relay's copies of feeds.
	Feeds map[feed.ID]feed.Report `json:"feeds"`
	// Resources is the feed of rendered resources for the default class of data planes.
	Resources feed.Report `json:"resources"`
	// Rendered is the revision of the intent in Resources.
	Rendered uint64 `json:"rendered"`
	// Silent lists the clusters whose endpoints are demoted because they can't be heard.
	Silent []string `json:"silent"`
	// Withdrawn lists the silent clusters that have expired. Their endpoints are left out.
	Withdrawn []string `json:"withdrawn,omitempty"`
	// Servers are the connections to the federation servers.
	Servers []feed.PeerStatus `json:"servers"`
	// Streams contains the streams of the data planes.
	Streams []serve.StreamStatus `json:"streams"`
	// Rejected lists the policies that data planes have rejected.
	Rejected []serve.RejectedPolicy `json:"rejected,omitempty"`
	// Upstreams contains the other xDS servers. Their problems are also in Problems.
	Upstreams []upstreams.Status `json:"upstreams,omitempty"`
	// Permits is the relay's own permit. Guards describes the guards that it gives permits to.
	Permits stream.ClientStatus `json:"permits"`
	Guards  permit.HopStatus    `json:"guards"`
	// StorePermits is the permit that the relay passes on to the members of stores. It is missing until one of them connects.
	StorePermits *stream.ClientStatus `json:"storePermits,omitempty"`
	// Certificate is missing if the servers don't sign and renew the certificate.
	Certificate *join.Status `json:"certificate,omitempty"`
	// Problems lists records that can't be used and services that can't be rendered, for which the previous state remains in use.
	// It also lists services with units to which every call is refused.
	Problems []string `json:"problems,omitempty"`
}

func (r *Relay) status() any {
	s := Status{
		Name: r.config.Name, Cluster: r.config.Cluster, Place: r.config.Place, Version: process.Version(),
		Feeds:   r.upstream.Set().Report(),
		Servers: r.upstream.Status(), Streams: r.xds.Streams(), Rejected: r.xds.RejectedPolicies(),
		Permits: r.permits.client.Status(), Guards: r.permits.hop.Status(), StorePermits: r.permits.stores.status(),
		Certificate: r.renewal.Status(), Upstreams: r.cache.Status(),
	}
	r.pipeline.report(&s)
	for _, u := range s.Upstreams {
		for _, problem := range u.Problems {
			s.Problems = append(s.Problems, "upstream "+u.Name+": "+problem)
		}
	}
	return s
}
