package relay

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/unitization/permit/permitpb"
)

// pipeline renders the catalog as resources for each class of data planes.
type pipeline struct {
	catalog *discovery.Reader
	classes []class // the default first
	log     *slog.Logger
	// feeds contains the intent. With nil, guards learn of no load test.
	feeds *feed.Set

	mu sync.Mutex // guards the fields below, which the status page reads, too
	// renditions contains the resources of the default view, and then of the others that data planes have needed.
	renditions []*rendition
	// published contains the routing rules of the given version. news is closed when they change.
	published *permitpb.RulesResponse
	version   uint64
	news      chan struct{}

	// latest is published, for permits, which must not wait for mu.
	latest atomic.Pointer[permitpb.RulesResponse]
	// shown is the revision of the intent in the resources. later, which has room for one value, gets one when it changes.
	shown atomic.Uint64
	later chan struct{}
	// reports is true once the estate's level allows load reports, and tracks once it allows tracks in them.
	reports, tracks atomic.Bool
	// omissions is true from load.OmissionsLevel.
	omissions atomic.Bool
}

func newPipeline(reader *discovery.Reader, served []class, log *slog.Logger) (*pipeline, error) {
	usual, err := newRendition(served[0], feed.Options{Log: log})
	if err != nil {
		return nil, err
	}
	return &pipeline{
		catalog: reader, classes: served, log: log, renditions: []*rendition{usual}, news: make(chan struct{}), later: make(chan struct{}, 1),
	}, nil
}

func (p *pipeline) run(ctx context.Context) error { return p.catalog.Run(ctx, p.update) }

// update renders the changes of the catalog for every view.
func (p *pipeline) update(u discovery.Update) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.renditions {
		if err := r.update(u, p.reports.Load()); err != nil {
			return err
		}
	}
	if u.First {
		p.log.Info("the resources are complete, serving them", "services", len(u.Catalog.Names()))
	}
	newIntent := p.shown.Swap(u.Revision) != u.Revision
	if newIntent {
		poke(p.later)
	}
	p.publish(u.Catalog, newIntent)
	return nil
}

// poke puts a value into a channel that has room for one, unless it has one already.
func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// rendered returns the revision of the intent in the resources, and 0 before there are any. Permits report it as telemetry. Data
// planes may lag behind it.
func (p *pipeline) rendered() uint64 { return p.shown.Load() }

// rules returns the routing rules that clients and guards need, and a channel that is closed when they change. Nil means that they
// are not known yet, which differs from empty rules. The response is shared and never changes.
func (p *pipeline) rules() (*permitpb.RulesResponse, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.published, p.news
}

// publish publishes the routing rules if they have changed.
func (p *pipeline) publish(c *catalog.Catalog, newIntent bool) {
	version := c.RulesVersion()
	if p.published != nil && version == p.version && (!newIntent || c.Marking() == nil) { // the version ignores Stores
		return
	}
	p.version = version
	declared := c.Rules()
	now := rulesOf(declared)
	p.addLoadTest(now, declared, c.Marking())
	if p.published != nil && proto.Equal(now, p.published) {
		return
	}
	p.published = now
	p.latest.Store(now)
	close(p.news)
	p.news = make(chan struct{})
}

func rulesOf(declared []catalog.Rules) *permitpb.RulesResponse {
	out := &permitpb.RulesResponse{}
	for _, d := range declared {
		r := &permitpb.Rules{Unitization: d.Unitization, Shards: uint32(d.Spec.Shards)}
		r.HoldMs = uint32(d.Spec.HoldTimeout().Milliseconds())
		r.StorelessUnits = storelessUnits(d.Spec)
		if key := d.Spec.Key; key != nil {
			r.Header, r.SkipDigits, r.KeyForm = key.Header, uint32(key.SkipDigits), string(key.Form)
			switch key.Function {
			case v1alpha1.KeyLastDigits:
				r.Function = permitpb.KeyFunction_KEY_FUNCTION_LAST_DIGITS
			case v1alpha1.KeyModulo:
				r.Function = permitpb.KeyFunction_KEY_FUNCTION_MODULO
			case v1alpha1.KeyCRC32:
				r.Function = permitpb.KeyFunction_KEY_FUNCTION_CRC32
			}
		}
		if reserved := d.Spec.ReservedKeys; reserved != nil {
			r.ReservedPrefix, r.ReservedLength = reserved.Prefix, uint32(reserved.Length)
		}
		for _, o := range d.Spec.Overrides {
			if r.Overrides == nil {
				r.Overrides = map[string]uint32{}
			}
			r.Overrides[o.Key] = uint32(o.Shard)
		}
		for _, s := range d.Services {
			service := &permitpb.Service{Name: s.Name}
			for _, read := range s.Reads {
				if v1alpha1.IsHTTPRead(read) {
					service.HttpReads = append(service.HttpReads, read)
				} else {
					service.Reads = append(service.Reads, read)
				}
			}
			r.Services = append(r.Services, service)
		}
		out.Rules = append(out.Rules, r)
	}
	return out
}

// report adds the state of the pipeline to the status page.
func (p *pipeline) report(s *Status) {
	s.Silent = p.catalog.Silent()
	p.catalog.Read(func(c *catalog.Catalog) { s.Withdrawn = slices.Sorted(slices.Values(c.Withdrawn())) })
	for _, problem := range p.problems() {
		if problem.Service != "" {
			problem.Message = "service " + problem.Service + ": " + problem.Message
		}
		if !slices.Contains(s.Problems, problem.Message) { // most concern every class
			s.Problems = append(s.Problems, problem.Message)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s.Resources = p.renditions[0].resources.Report()
	s.Rendered = p.rendered()
}
