//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// replicas is the number of endpoints of a service in one cluster. A service runs in one cluster of each center.
	replicas = 20
	// maxEndpoints fit into 10.0.0.0/8.
	maxEndpoints = 16_000_000
	sourceName   = "generated"
)

// registry generates the endpoints of one cluster. It passes them to the agent through a source.Table, as the real adapters do.
type registry struct {
	cluster, endpoints int
	// started is closed when the agent has all endpoints.
	started chan struct{}

	mu      sync.Mutex
	table   *source.Table
	sink    source.Sink
	random  *rand.Rand
	removed int    // the endpoint that the last change removed, or -1
	marked  uint32 // the port of the probe service's endpoint
}

func newRegistry(cluster, endpoints int) *registry {
	return &registry{
		cluster: cluster, endpoints: endpoints, started: make(chan struct{}), table: source.NewTable(),
		random: rand.New(rand.NewPCG(1, uint64(cluster))), removed: -1,
	}
}

// Type implements source.Settings.
func (*registry) Type() string { return sourceName }

// Validate implements source.Settings.
func (*registry) Validate(*field.Path) field.ErrorList { return nil }

// New implements source.Settings.
func (r *registry) New(source.Environment) (source.Source, error) { return r, nil }

// Run implements source.Source.
func (r *registry) Run(ctx context.Context, out source.Sink) error {
	ports := []*modelpb.Port{{Name: "grpc", Number: 9000, Protocol: modelpb.Protocol_PROTOCOL_GRPC}}
	r.table.PutService(&modelpb.Service{Name: probeService(r.cluster), Ports: ports})
	for i := range r.endpoints {
		if i%replicas == 0 {
			r.table.PutService(&modelpb.Service{Name: r.service(i), Ports: ports})
		}
		r.put(r.service(i), i, 9000)
	}
	whole, err := r.table.Whole()
	if err != nil {
		return err
	}
	if err := out.Replace(whole); err != nil {
		return err
	}
	r.sink = out
	close(r.started)
	<-ctx.Done()
	return nil
}

func (r *registry) service(endpoint int) string {
	return fmt.Sprintf("service-%d.team-%d", endpoint/replicas, r.cluster/len(places))
}

// address is also the endpoint's id. Nothing connects to it.
func (r *registry) address(endpoint int) string {
	n := r.cluster*r.endpoints + endpoint + 1
	return netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)}).String()
}

func (r *registry) put(service string, endpoint int, port uint32) {
	address := r.address(endpoint)
	r.table.PutEndpoint(service, address, map[string]uint32{"grpc": port},
		&modelpb.Endpoint{Address: address, State: modelpb.EndpointState_ENDPOINT_STATE_READY, Weight: 1})
}

// change removes a random endpoint, or adds the one that the last call removed.
func (r *registry) change() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.removed < 0 {
		r.removed = r.random.IntN(r.endpoints)
		r.table.DeleteEndpoint(r.service(r.removed), r.address(r.removed))
	} else {
		r.put(r.service(r.removed), r.removed, 9000)
		r.removed = -1
	}
	return r.publish()
}

// mark moves the probe service's only endpoint to the next port, and returns that port.
func (r *registry) mark() (uint32, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.marked++
	r.put(probeService(r.cluster), 0, r.marked)
	return r.marked, r.publish()
}

func (r *registry) publish() error {
	changes, err := r.table.Changes()
	if err != nil {
		return err
	}
	return r.sink.Apply(changes)
}
