//go:build linux

package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"slices"
	"sync"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	discoveryv3 "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/xds-relay/render"
)

func probeService(cluster int) string  { return fmt.Sprintf("probe-%d", cluster) }
func probeResource(cluster int) string { return probeService(cluster) + ":grpc" }

// probe holds what the relays have sent over xDS about one cluster's probe service.
type probe struct {
	mu      sync.Mutex
	ports   []uint32      // by relay
	changed chan struct{} // closed and replaced when ports changes
}

func (p *probe) record(relay int, port uint32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ports[relay] = port
	close(p.changed)
	p.changed = make(chan struct{})
}

// await returns when all relays have sent this port or a later one.
func (p *probe) await(ctx context.Context, port uint32) error {
	for {
		p.mu.Lock()
		least, changed := slices.Min(p.ports), p.changed
		p.mu.Unlock()
		if least >= port {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("a change has not reached all relays: %w", context.Cause(ctx))
		}
	}
}

// subscribe is a data plane that follows all probe services at one relay, until its stream breaks.
func (e *estate) subscribe(ctx context.Context, relay int, config *tls.Config) error {
	conn, err := peering.Dial(e.relayAddresses[relay], config, nil)
	if err != nil {
		return err
	}
	defer conn.Close()
	stream, err := discoveryv3.NewAggregatedDiscoveryServiceClient(conn).DeltaAggregatedResources(ctx)
	if err != nil {
		return err
	}
	request := &discoveryv3.DeltaDiscoveryRequest{Node: &corev3.Node{Id: "probe"}, TypeUrl: render.TypeEndpoint}
	for name := range e.probes {
		request.ResourceNamesSubscribe = append(request.ResourceNamesSubscribe, name)
	}
	for {
		if err := stream.Send(request); err != nil {
			return err
		}
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		for _, resource := range response.GetResources() {
			var assignment endpointv3.ClusterLoadAssignment
			if err := resource.GetResource().UnmarshalTo(&assignment); err != nil {
				return err
			}
			for _, locality := range assignment.GetEndpoints() {
				for _, endpoint := range locality.GetLbEndpoints() {
					e.probes[resource.GetName()].record(relay, endpoint.GetEndpoint().GetAddress().GetSocketAddress().GetPortValue())
				}
			}
		}
		request = &discoveryv3.DeltaDiscoveryRequest{TypeUrl: render.TypeEndpoint, ResponseNonce: response.GetNonce()}
	}
}

// delays makes n changes at a fixed interval, in one cluster after the other. It returns the seconds until the last relay sent each,
// sorted. A delay counts from when the change was due, so a stalled benchmark hides nothing.
func (e *estate) delays(ctx context.Context, n int, interval time.Duration) ([]float64, error) {
	var group errgroup.Group
	seconds, began := make([]float64, n), time.Now()
	for i := range n {
		due, cluster := began.Add(time.Duration(i)*interval), i%e.clusters
		backoff.Sleep(ctx, time.Until(due))
		group.Go(func() error {
			port, err := e.registries[cluster].mark()
			if err == nil {
				err = e.probes[probeResource(cluster)].await(ctx, port)
			}
			seconds[i] = time.Since(due).Seconds()
			return err
		})
	}
	err := group.Wait()
	slices.Sort(seconds)
	return seconds, err
}

// probeAll makes a change in every cluster, and returns when all relays have sent them all.
func (e *estate) probeAll(ctx context.Context) error {
	_, err := e.delays(ctx, e.clusters, 0)
	return err
}
