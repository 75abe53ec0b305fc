// Package zookeeper is the adapter for registries in ZooKeeper, with the layouts of Dubbo and Spring Cloud. See DESIGN.md.
package zookeeper

import (
	"context"
	"sync"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/remote"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/planted"
)

// faults are the bugs that tests plant.
type faults struct {
	// missingIsEmpty takes a missing root, or a missing node of providers, for an empty one.
	missingIsEmpty planted.Fault
	// trustWatches never reads all nodes again.
	trustWatches planted.Fault
	// keepSession lets the library reconnect with its old session.
	keepSession planted.Fault
	// ephemeral writes nodes that end with the session.
	ephemeral planted.Fault
}

// Adapter returns the adapter for ZooKeeper.
func Adapter() registry.Adapter { return adapter(faults{}) }

func adapter(f faults) registry.Adapter {
	return registry.Adapter{
		Type:  v1alpha1.RegistryZooKeeper,
		Grace: time.Minute,
		Open: func(conn registry.Connection) (registry.Client, error) {
			c := &client{conn: conn, faults: f, servers: remote.NewServers(conn.Spec.Addresses), turn: make(chan struct{}, 1), shared: map[string]*session{}}
			c.life, c.end = context.WithCancel(context.Background())
			settings := conn.Spec.ZooKeeper.WithDefaults()
			switch settings.Layout {
			case v1alpha1.ZooKeeperDubboApplications:
				c.layout = &dubboApplications{applications{settings.ServicesRoot}, settings.DubboRoot, settings.Protocol}
				return c, nil
			case v1alpha1.ZooKeeperSpringCloud:
				l := &applications{settings.ServicesRoot}
				c.layout = l
				return &springWriter{client: c, applications: l}, nil
			default:
				l := &interfaces{root: settings.DubboRoot, protocol: settings.Protocol, faults: f}
				c.layout = l
				return &dubboWriter{client: c, interfaces: l}, nil
			}
		},
	}
}

// layout says where a registry has its instances.
type layout interface {
	// follow tells a watch which nodes to start with.
	follow(w *watch)
	// read returns the instances of one service.
	read(s *session, service string) ([]registry.Instance, error)
}

type client struct {
	conn    registry.Connection
	layout  layout
	faults  faults
	servers *remote.Servers
	// life ends with Close, which then waits for the sessions. mu keeps new sessions from starting meanwhile.
	mu       sync.Mutex
	life     context.Context
	end      context.CancelFunc
	sessions sync.WaitGroup

	// turn is a lock for shared. A caller can stop waiting for it.
	turn chan struct{}
	// shared has the sessions for all calls except Watch, by address.
	shared map[string]*session
}

// Close implements registry.Client.
func (c *client) Close() {
	c.mu.Lock()
	c.end()
	c.mu.Unlock()
	c.sessions.Wait()
}

// Read implements registry.Client.
func (c *client) Read(ctx context.Context, service string) (instances []registry.Instance, err error) {
	err = c.do(ctx, func(s *session) error {
		if err := s.sync(); err != nil {
			return err
		}
		instances, err = c.layout.read(s, service)
		return err
	})
	return instances, err
}

// do calls f with a session at one server after another, until a server answers. It prefers the servers that Watch doesn't use (rule 12).
// The library can't cancel a request, so the session ends if ctx ends during the call.
func (c *client) do(ctx context.Context, f func(*session) error) error {
	return c.servers.Try(ctx, func(address string) error {
		s, err := c.sharedSession(ctx, address)
		if err != nil {
			return err
		}
		defer context.AfterFunc(ctx, func() { s.end(nil) })()
		return f(s)
	})
}

func (c *client) sharedSession(ctx context.Context, address string) (s *session, err error) {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if s = c.shared[address]; s == nil || s.ctx.Err() != nil {
		s, err = c.open(ctx, address, nil)
		c.shared[address] = s
	}
	return s, err
}
