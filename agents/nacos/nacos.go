// Package nacos is the adapter for Nacos 2 and 3. See DESIGN.md.
package nacos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/remote"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/planted"
)

const (
	pageSize = 1000
	// maxServices limits the services of a group.
	maxServices = 200_000
	// parallel limits the requests that a watch or a comparison has in flight.
	parallel = 8
)

// faults are the bugs that tests plant.
type faults struct {
	// callWeightZero calls an instance with the weight 0 ready.
	callWeightZero planted.Fault
	// trustProtection believes the health of instances under the protection threshold.
	trustProtection planted.Fault
	// firstPageOnly takes the first page of services as the whole list.
	firstPageOnly planted.Fault
	// overwriteOthers skips the check for another program's instance at the same address.
	overwriteOthers planted.Fault
}

// Adapter returns the adapter of the type Nacos.
func Adapter() registry.Adapter { return adapter(faults{}) }

func adapter(f faults) registry.Adapter {
	return registry.Adapter{
		Type:  v1alpha1.RegistryNacos,
		Grace: 30 * time.Second,
		Open: func(conn registry.Connection) (registry.Client, error) {
			if conn.Credentials.Token != "" {
				return nil, errors.New("the credentials have a token, but Nacos takes only a username and a password")
			}
			c := &client{
				conn: conn, settings: conn.Spec.Nacos.WithDefaults(), faults: f, pageSize: pageSize,
				servers: remote.NewServers(conn.Spec.Addresses), http: remote.NewHTTP(conn),
				loginTurn: semaphore.NewWeighted(1), sessionTurn: semaphore.NewWeighted(1),
				sessions: map[string]*session{}, views: map[string]view{}, attempts: registrations{pace: conn.Pace, open: map[entryID]attempt{}},
			}
			c.open, c.shut = context.WithCancel(context.Background())
			return c, nil
		},
	}
}

type client struct {
	conn     registry.Connection
	settings v1alpha1.NacosRegistry
	faults   faults
	pageSize int
	servers  *remote.Servers
	http     *remote.HTTP
	// open ends when the client is closed.
	open context.Context
	shut context.CancelFunc

	// loginTurn guards login, and sessionTurn guards sessions. They are held during requests, so a caller must be able to stop waiting.
	loginTurn, sessionTurn *semaphore.Weighted
	login                  login
	// sessions has the sessions for queries, by address. A watch has its own session.
	sessions map[string]*session

	// v3 says that the last write used version 3 of the HTTP API.
	v3       atomic.Bool
	attempts registrations

	mu sync.Mutex
	// views has the recent views of the services that the sink writes.
	views      map[string]view
	viewsSince time.Time
}

// Close ends all connections.
func (c *client) Close() {
	c.shut()
	_ = c.sessionTurn.Acquire(context.Background(), 1)
	defer c.sessionTurn.Release(1)
	for _, s := range c.sessions {
		s.close()
	}
	c.http.Close()
}

// Read returns the instances of one service.
func (c *client) Read(ctx context.Context, service string) (instances []registry.Instance, err error) {
	err = c.query(ctx, func(s *session) error {
		instances, err = c.read(ctx, s, service)
		return err
	})
	return instances, err
}

// query runs request with the session of a server that answers.
func (c *client) query(ctx context.Context, request func(*session) error) error {
	return c.servers.Try(ctx, func(address string) error {
		s, err := c.session(ctx, address)
		if err != nil {
			return err
		}
		return request(s)
	})
}

func (c *client) session(ctx context.Context, address string) (*session, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.open, cancel)()
	if err := c.sessionTurn.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer c.sessionTurn.Release(1)
	if c.open.Err() != nil {
		return nil, net.ErrClosed
	}
	if s := c.sessions[address]; s != nil {
		if s.ctx.Err() == nil {
			return s, nil
		}
		s.close()
	}
	s, err := c.connect(ctx, address, func(*message) error { return nil })
	if err == nil {
		c.sessions[address] = s
	}
	return s, err
}

// naming sends a request about the namespace and the group.
func (c *client) naming(ctx context.Context, s *session, kind string, fields object) (m *message, err error) {
	body := object{"module": "naming", "namespace": c.settings.Namespace, "groupName": c.settings.Group}
	maps.Copy(body, fields)
	err = c.withToken(ctx, s.address, func(token string) error {
		m, err = s.request(ctx, kind, token, body)
		return err
	})
	return m, err
}

func (c *client) read(ctx context.Context, s *session, service string) ([]registry.Instance, error) {
	return c.instancesOf(c.naming(ctx, s, "ServiceQueryRequest", object{"serviceName": service, "cluster": "", "healthyOnly": false, "udpPort": 0}))
}

// instancesOf returns the instances in the response to a query or a subscription.
func (c *client) instancesOf(m *message, err error) ([]registry.Instance, error) {
	switch {
	case hasCode(err, codeInvalid): // The server lists a name that its own checks refuse. That must not stop the other services.
		return []registry.Instance{{ID: "all", Err: err}}, nil
	case err != nil:
		return nil, err
	}
	return m.instances(c.faults)
}

// list returns the names of the services. Pages shift when services come and go, so the list may be incomplete even after three tries.
func (c *client) list(ctx context.Context, s *session) (names map[string]bool, complete bool, err error) {
	for try := 0; try < 3 && !complete && err == nil; try++ {
		names, complete, err = c.listOnce(ctx, s)
	}
	return names, complete, err
}

func (c *client) listOnce(ctx context.Context, s *session) (names map[string]bool, complete bool, err error) {
	names = map[string]bool{}
	total, steady := 0, true
	for page := 1; page == 1 || (page-1)*c.pageSize < total; page++ {
		m, err := c.naming(ctx, s, "ServiceListRequest", object{"serviceName": "", "pageNo": page, "pageSize": c.pageSize})
		switch {
		case err != nil:
			return nil, false, err
		case m.Count == nil:
			return nil, false, fmt.Errorf("%s sent a list of services without the field count", s.grpcAddress)
		case *m.Count > maxServices || len(names)+len(m.ServiceNames) > maxServices:
			return nil, false, fmt.Errorf("the group %s has more than %d services, which is the limit", c.settings.Group, maxServices)
		}
		steady = steady && (page == 1 || *m.Count == total)
		total = *m.Count
		for _, name := range m.ServiceNames {
			names[name] = true
		}
		if c.faults.firstPageOnly.Active() {
			return names, true, nil
		}
	}
	return names, steady && len(names) == total, nil
}
