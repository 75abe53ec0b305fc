package conformance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Recorder is a source.Sink that validates records as the agent does, and remembers each removal. It outlives a source, so a new one gets
// the content from Last. The zero value is ready for use.
type Recorder struct {
	mu       sync.Mutex
	records  map[[2]string][]byte
	services map[string]*modelpb.Service
	// slices are by service and key.
	slices   map[string]map[string]*modelpb.EndpointSlice
	replaced int
	removals []Removal
	problem  error
}

var _ source.Sink = (*Recorder)(nil)

// Endpoint is an endpoint with the origin of its slice.
type Endpoint struct {
	*modelpb.Endpoint
	Origin []string
}

// Removal says when an endpoint left the feed.
type Removal struct {
	Service, Address string
	At               time.Time
}

// Replace implements source.Sink.
func (r *Recorder) Replace(whole []feed.Change) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	var deletions []feed.Change
	for key := range r.records {
		deletions = append(deletions, feed.Change{Kind: key[0], Key: key[1]})
	}
	if slices.ContainsFunc(whole, func(c feed.Change) bool { return c.Value == nil }) {
		return errors.New("the whole content has a deletion")
	}
	r.replaced++
	return r.apply(append(deletions, whole...))
}

// Apply implements source.Sink.
func (r *Recorder) Apply(changes []feed.Change) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.replaced == 0 {
		return errors.New("the source sent changes before the whole content")
	}
	return r.apply(changes)
}

func (r *Recorder) apply(changes []feed.Change) error {
	if r.records == nil {
		r.records, r.services, r.slices = map[[2]string][]byte{}, map[string]*modelpb.Service{}, map[string]map[string]*modelpb.EndpointSlice{}
	}
	before := map[string]map[string]Endpoint{}
	for _, c := range changes {
		service := c.Key
		if c.Kind == model.KindEndpointSlice {
			service, _, _ = model.SplitSliceKey(c.Key)
		}
		if before[service] == nil {
			before[service] = r.endpoints(service)
		}
		if err := r.store(service, c); err != nil {
			return err
		}
	}
	for service, was := range before {
		now, listed := r.endpoints(service), 0
		for _, slice := range r.slices[service] {
			listed += len(slice.GetEndpoints())
		}
		if listed != len(now) || r.services[service] == nil && listed > 0 {
			return fmt.Errorf("the service %s has %d endpoints at %d addresses, and the record %v", service, listed, len(now), r.services[service])
		}
		for address := range was {
			if _, stays := now[address]; !stays {
				r.removals = append(r.removals, Removal{service, address, time.Now()})
			}
		}
	}
	return nil
}

func (r *Recorder) store(service string, c feed.Change) (err error) {
	if c.Value == nil {
		delete(r.records, [2]string{c.Kind, c.Key})
		delete(r.services, c.Key)
		delete(r.slices[service], c.Key)
		return nil
	}
	r.records[[2]string{c.Kind, c.Key}] = c.Value
	if c.Kind == model.KindService {
		r.services[service], err = model.DecodeService(c.Key, c.Value)
		return err
	}
	if r.slices[service] == nil {
		r.slices[service] = map[string]*modelpb.EndpointSlice{}
	}
	r.slices[service][c.Key], err = model.DecodeEndpointSlice(c.Key, c.Value)
	return err
}

// Last implements source.Sink.
func (r *Recorder) Last(context.Context) (records []*feed.Record, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, value := range r.records {
		records = append(records, &feed.Record{Kind: key[0], Key: key[1], Value: value})
	}
	return records, nil
}

// Delivered implements source.Sink.
func (r *Recorder) Delivered() func() bool { return func() bool { return true } }

// Problem implements source.Sink.
func (r *Recorder) Problem(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.problem = err
}

// LastProblem returns the last argument of Problem.
func (r *Recorder) LastProblem() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.problem
}

// Replaced returns the number of calls of Replace.
func (r *Recorder) Replaced() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.replaced
}

// Services returns the names of all services, sorted.
func (r *Recorder) Services() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.services))
}

// Service returns the record of a service, or nil.
func (r *Recorder) Service(name string) *modelpb.Service {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.services[name]
}

// Endpoints returns the endpoints of a service by host:port.
func (r *Recorder) Endpoints(service string) map[string]Endpoint {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.endpoints(service)
}

func (r *Recorder) endpoints(service string) map[string]Endpoint {
	all := map[string]Endpoint{}
	for _, slice := range r.slices[service] {
		for _, e := range slice.GetEndpoints() {
			all[net.JoinHostPort(e.GetAddress(), strconv.Itoa(int(e.GetPorts()[0])))] = Endpoint{e, slice.GetOrigin()}
		}
	}
	return all
}

// Removals returns all removals so far, the oldest first.
func (r *Recorder) Removals() []Removal {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.removals)
}
