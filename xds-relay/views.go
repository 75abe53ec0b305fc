package relay

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/xds-relay/internal/sample"
	"pentad.dev/pentad/xds-relay/render"
	"pentad.dev/pentad/xds-relay/serve"
)

// resourcesID is the id of the feeds of rendered resources, which never leave the process.
const resourcesID feed.ID = "resources"

// class is a class of data planes that get the same resources.
type class struct {
	view render.View
	// takes reports whether a data plane belongs to the class, judging by its first request. It is nil for the default class.
	takes func(serve.Node) bool
	// listeners returns the listeners of a data plane that has its own. It is nil for classes whose data planes request them by name.
	listeners func(serve.Node) ([]string, error)
	// demand is nil for classes whose data planes get all services.
	demand *serve.Demand
}

// classes returns the classes that a relay in this place and cluster serves, with the default first. A data plane that belongs to no other
// class gets the default, so the resources of this must suit the least capable one. To serve another class, add it here.
func classes(at process.Place, cluster string) []class {
	return []class{
		{view: render.View{Class: render.ClassGRPC, Region: at.Region, Center: at.Center, Cluster: cluster, Lazy: true}},
		{
			view:      render.View{Class: render.ClassEnvoy, Region: at.Region, Center: at.Center, Cluster: cluster},
			takes:     func(n serve.Node) bool { return n.Agent == "envoy" },
			listeners: func(n serve.Node) ([]string, error) { return render.ClassEnvoy.Listeners(n.Metadata) },
			demand: &serve.Demand{
				Service: render.UsedService, Clusters: render.Targets, Marker: render.MarkerPrefix, CallsKind: render.KindCalls,
				Start: func(n serve.Node, listeners []string) *serve.Start {
					return (*serve.Start)(render.StartOf(n.Metadata, n.Release, listeners))
				},
			},
		},
		{
			view:  render.View{Class: render.ClassMOSN, Region: at.Region, Center: at.Center},
			takes: func(n serve.Node) bool { return n.Agent == serve.MOSN },
		},
		{
			view:      render.View{Class: render.ClassGateway, Region: at.Region, Center: at.Center},
			takes:     func(n serve.Node) bool { return n.Agent == "gateway" },
			listeners: func(n serve.Node) ([]string, error) { return render.ClassGateway.Listeners(n.Metadata) },
		},
		{
			view:      render.View{Class: render.ClassNetworkGateway, Region: at.Region, Center: at.Center, Cluster: cluster},
			takes:     func(n serve.Node) bool { return n.Agent == render.ClassNetworkGateway.String() },
			listeners: func(n serve.Node) ([]string, error) { return render.NetworkListeners(n.Metadata, cluster) },
		},
	}
}

// maxForeign limits the views for data planes of other centers. Each costs about as much as the default view.
const maxForeign = 8

// rendition is a view with its resources. Only the pipeline uses the renderer.
type rendition struct {
	class
	renderer  *render.Renderer
	resources *feed.Log
	// open returns the view for streams. The first call renders it. It is nil for the default view, which is always rendered.
	open func() (*serve.View, error)
	// missed contains the services that have changed while the view is rendered for the first time. Afterwards it is nil.
	missed map[string]bool
}

func newRendition(c class, options feed.Options) (*rendition, error) {
	view := c.view
	view.Samples, options.MaxValue = true, sample.MaxWhole
	renderer, err := render.New(view)
	if err != nil {
		return nil, err
	}
	return &rendition{class: c, renderer: renderer, resources: feed.NewLog(resourcesID, feed.Filter{}, options)}, nil
}

// choose returns the view for a data plane, or nil for the default. Data planes of other centers come here if their own relays are down,
// and must still prefer the endpoints of their own center. A view is rendered from the time at which the first data plane needs it.
func (p *pipeline) choose(n serve.Node) (*serve.View, error) {
	own := p.classes[1+slices.IndexFunc(p.classes[1:], func(c class) bool { return c.takes(n) })]
	wanted := own
	if n.Center != own.view.Center {
		p.catalog.Read(func(c *catalog.Catalog) {
			if region, ok := c.Region(n.Center); ok {
				wanted.view.Region, wanted.view.Center = region, n.Center
				if wanted.view.Class != render.ClassNetworkGateway {
					wanted.view.Cluster = "" // the routes of this cluster are not for them
				}
			}
		})
	}
	r, err := p.rendition(wanted)
	if errors.Is(err, errTooManyViews) {
		r, err = p.rendition(own) // its calls work, but take longer ways
	}
	if err != nil || r.open == nil {
		return nil, err
	}
	return r.open()
}

var errTooManyViews = errors.New("too many views for other centers")

// rendition returns the rendition of a class, which it adds if necessary.
func (p *pipeline) rendition(c class) (*rendition, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	home, foreign := p.classes[0].view.Center, 0
	for _, r := range p.renditions {
		if r.view == c.view {
			return r, nil
		}
		if r.view.Center != home {
			foreign++
		}
	}
	if c.view.Center != home && foreign >= maxForeign {
		return nil, errTooManyViews
	}
	r, err := newRendition(c, feed.Options{Log: p.log})
	if err != nil {
		return nil, err
	}
	if p.reports.Load() {
		r.renderer.StartReports()
	}
	r.missed = map[string]bool{}
	r.open = sync.OnceValues(func() (*serve.View, error) {
		view := p.served(r)
		if c.view.Center != home {
			view.Class += " in " + c.view.Center
		}
		p.log.Info("rendering a view for its first data plane", "view", view.Class)
		return &view, p.catchUp(r)
	})
	p.renditions = append(p.renditions, r)
	return r, nil
}

// catchUp renders a new view. It holds no lock meanwhile, because the changes for other views must not wait.
func (p *pipeline) catchUp(r *rendition) error {
	var services catalog.Snapshot
	p.catalog.Read(func(c *catalog.Catalog) { services = c.Snapshot() })
	err := r.begin(services)
	if err != nil {
		return err
	}
	p.catalog.Read(func(c *catalog.Catalog) {
		p.mu.Lock()
		defer p.mu.Unlock()
		missed := slices.Sorted(maps.Keys(r.missed))
		r.missed = nil
		err = r.update(discovery.Update{Catalog: c, Changed: missed}, p.reports.Load())
	})
	return err
}

// begin renders all services.
func (r *rendition) begin(services render.Services) error {
	incarnation := feed.NextIncarnation(time.Now().UnixMilli(), 0, r.resources.Highest().Incarnation, rand.Uint64())
	_, err := r.renderer.Begin(services, incarnation, r.resources)
	return err
}

// update renders the changes of the catalog, and everything the first time.
// With reports, it makes sure that clusters ask for load reports.
func (r *rendition) update(u discovery.Update, reports bool) (err error) {
	if r.missed == nil && reports && r.renderer.StartReports() {
		u.Changed = slices.Compact(slices.Sorted(slices.Values(slices.Concat(u.Catalog.Names(), u.Changed))))
	}
	switch {
	case r.missed != nil:
		for _, name := range u.Changed {
			r.missed[name] = true
		}
	case u.First:
		err = r.begin(u.Catalog)
	default: // the front of gateways may change although no service does
		_, err = r.renderer.Update(u.Catalog, u.Changed, r.resources)
	}
	return err
}

// served returns the resources in the form that package serve needs.
func (p *pipeline) served(r *rendition) serve.View {
	return serve.View{
		Class: r.view.Class.String(), Listeners: r.listeners, Resources: r.resources, Since: render.Since,
		Clusters: render.Clusters, Demand: r.demand,
		Bare: func(kind string, value []byte) (serve.Bare, bool) {
			bare, ok := render.BareOf(kind, value)
			return serve.Bare(bare), ok
		},
		OnDemand: body(func(typeURL, name string) (render.Resource, bool) { return render.OnDemand(typeURL, name, r.view) }),
		Need:     p.needOf(r),
		Follows:  r.view.ListenerBasis,
		Derive: func(listener string, routes []byte) ([]byte, bool) {
			resource, err := r.view.DerivedListener(listener, routes)
			return resource.Body, err == nil
		},
		Absent: body(func(typeURL, name string) (render.Resource, bool) { return render.Absent(typeURL, name, r.view) }),
	}
}

func body(f func(typeURL, name string) (render.Resource, bool)) func(typeURL, name string) ([]byte, bool) {
	return func(typeURL, name string) ([]byte, bool) {
		resource, ok := f(typeURL, name)
		return resource.Body, ok
	}
}
