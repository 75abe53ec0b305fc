// Package writertest has a catalog that tests of sinks change directly.
package writertest

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

// Catalog is a real catalog without servers. It implements writer.Catalog. Any goroutine may call its methods.
//
// The name of a cluster says where it is: a1-vm is in the center a1, which is in the region a.
type Catalog struct {
	t testing.TB

	mu        sync.Mutex
	catalog   *catalog.Catalog
	state     mirror.State
	followers map[*follower]bool
}

type follower struct {
	changed map[string]bool
	wake    chan struct{}
}

// From returns where a cluster is.
func From(cluster string) tiers.From {
	center, _, _ := strings.Cut(cluster, "-")
	return tiers.From{Region: center[:1], Center: center}
}

// NewCatalog returns a fresh catalog in which these clusters are declared. A cluster is not heard until its first Apply or Export.
func NewCatalog(t testing.TB, clusters ...string) *Catalog {
	c := &Catalog{t: t, catalog: catalog.New(), state: mirror.Fresh, followers: map[*follower]bool{}}
	for _, cluster := range clusters {
		from := From(cluster)
		c.Declare("Center", from.Center, fmt.Sprintf(`{"region": %q}`, from.Region))
		c.Declare("Cluster", cluster, fmt.Sprintf(`{"center": %q}`, from.Center))
	}
	return c
}

// Declare adds an object to the intent. spec is in JSON.
func (c *Catalog) Declare(kind, name, spec string) {
	c.Apply(feed.IntentID, feed.Batch{Records: []*feed.Record{{Kind: kind, Key: name, Value: fmt.Appendf(nil, `{"spec": %s}`, spec)}}})
}

// BindToUnits binds a service to units.
func (c *Catalog) BindToUnits(service string) {
	c.Declare("Unitization", "users", fmt.Sprintf(`{"shards": 1, "services": [{"name": %q, "type": "Sharded"}]}`, service))
}

// Apply applies a batch of a feed.
func (c *Catalog) Apply(id feed.ID, b feed.Batch) {
	c.change(func() []string {
		changed := c.catalog.Apply(id, b)
		if rejected := c.catalog.Rejected(); len(rejected) > 0 {
			c.t.Errorf("the catalog has rejected records: %v", rejected)
		}
		return changed
	})
}

// Service is what a source says about a service with the port http.
type Service struct {
	Name, Native    string
	Origin, Aliases []string
	// AppProtocol belongs to the port, and Dubbo to the slice.
	AppProtocol, Dubbo string
	// Without endpoints, the source withdraws the service.
	Endpoints []*modelpb.Endpoint
}

// Endpoints returns ready endpoints at addresses such as 10.0.0.1:80.
func Endpoints(addresses ...string) (all []*modelpb.Endpoint) {
	for _, text := range addresses {
		at := netip.MustParseAddrPort(text)
		all = append(all, &modelpb.Endpoint{Address: at.Addr().String(), Ports: []uint32{uint32(at.Port())}})
	}
	return all
}

// Export sets services in one step. from is <cluster>/<source>.
func (c *Catalog) Export(from string, services ...Service) {
	var b feed.Batch
	for _, s := range services {
		service, slice := &feed.Record{Kind: model.KindService, Key: s.Name}, &feed.Record{Kind: model.KindEndpointSlice, Key: model.SliceKey(s.Name, "0")}
		if len(s.Endpoints) > 0 {
			service.Value = c.encode(&modelpb.Service{
				Name: s.Name, Ports: []*modelpb.Port{{Name: "http", Number: 80, AppProtocol: s.AppProtocol}},
				Details: &modelpb.ServiceDetails{NativeName: s.Native, Aliases: s.Aliases},
			})
			slice.Value = c.encode(&modelpb.EndpointSlice{Service: s.Name, PortNames: []string{"http"}, Endpoints: s.Endpoints, Origin: s.Origin, Dubbo: s.Dubbo})
		}
		b.Records = append(b.Records, service, slice)
	}
	c.Apply(feed.ID(from), b)
}

func (c *Catalog) encode(m proto.Message) []byte {
	value, err := model.Encode(m)
	if err != nil {
		c.t.Error(err)
	}
	return value
}

// SetSilent sets whether a cluster is silent.
func (c *Catalog) SetSilent(cluster string, silent bool) {
	c.change(func() []string { return c.catalog.SetSilent(cluster, silent) })
}

// SetState sets the state of the copy.
func (c *Catalog) SetState(state mirror.State) {
	c.change(func() []string { c.state = state; return nil })
}

func (c *Catalog) change(f func() (changed []string)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	changed := f()
	for follower := range c.followers {
		for _, name := range changed {
			follower.changed[name] = true
		}
		select {
		case follower.wake <- struct{}{}:
		default:
		}
	}
}

// Follow implements writer.Catalog.
func (c *Catalog) Follow(ctx context.Context, take func(mirror.Update)) {
	f := &follower{changed: map[string]bool{}, wake: make(chan struct{}, 1)}
	c.change(func() []string { c.followers[f] = true; return nil })
	defer c.change(func() []string { delete(c.followers, f); return nil })
	for whole := true; ; {
		select {
		case <-ctx.Done():
			return
		case <-f.wake:
		}
		u := mirror.Update{Whole: whole, Services: map[string]*catalog.Service{}}
		if c.Read(func(cat *catalog.Catalog) {
			if u.State = c.state; whole {
				u.Services = cat.Snapshot()
			}
			for name := range f.changed {
				u.Services[name], _ = cat.Service(name)
			}
			clear(f.changed)
		}) {
			take(u)
			whole = false
		}
	}
}

// Read implements writer.Catalog.
func (c *Catalog) Read(f func(*catalog.Catalog)) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state == mirror.NotReady {
		return false
	}
	f(c.catalog)
	return true
}
