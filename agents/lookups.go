package agents

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/agents/dns"
	"pentad.dev/pentad/agents/httpapi"
	"pentad.dev/pentad/agents/instances"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/tiers"
	"pentad.dev/pentad/process"
)

// Names of the listeners for programs without a data plane.
const (
	dnsListener    = "dns"
	httpListener   = "http"
	socketListener = "socket"
)

// lookups are the parts that serve programs without a data plane. Each is nil unless the configuration asks for it.
type lookups struct {
	dns       *dns.Server
	http      *httpapi.Server
	instances *instances.Source
}

// validateLookups returns an error that lists every wrong field for DNS and HTTP.
func (c *Config) validateLookups() error {
	errs := []error{c.HTTP.Validate(c.Listen.Socket != "", c.Listen.HTTP != "")}
	if c.Listen.DNS != "" || c.DNS != nil {
		errs = append(errs, process.Address("listen.dns", c.Listen.DNS), c.DNS.Validate())
	}
	if c.Listen.HTTP != "" {
		errs = append(errs, process.Address("listen.http", c.Listen.HTTP))
	}
	if c.Listen.Socket != "" {
		errs = append(errs, process.SocketPath("listen.socket", c.Listen.Socket))
	}
	if at := slices.IndexFunc(c.Sources, func(s Source) bool { return s.Name == instances.Name }); at >= 0 && len(c.HTTP.Services) > 0 {
		errs = append(errs, fmt.Errorf("sources[%d].name: %q is the source of http.services: choose another name", at, instances.Name))
	}
	return errors.Join(errs...)
}

// listen opens the listeners at these addresses, and those for DNS and HTTP.
func (p *Process) listen(addresses map[string]string) (err error) {
	at := p.config.Listen
	for name, address := range map[string]string{dnsListener: at.DNS, httpListener: at.HTTP, socketListener: at.Socket} {
		if address != "" {
			addresses[name] = address
		}
	}
	if p.listeners, err = process.Listen(addresses); err != nil || at.DNS == "" {
		return err
	}
	both, err := dns.NewListener(p.listeners[dnsListener])
	if err == nil {
		p.listeners[dnsListener] = both
	}
	return err
}

// addInstances adds the source of the instances that programs register over HTTP.
func (p *Process) addInstances(sources map[string]source.Source) {
	if len(p.config.HTTP.Services) == 0 {
		return
	}
	config := instances.Config{Services: p.config.HTTP.Services, Log: p.log.With("source", instances.Name)}
	if p.replica == nil { // a replica's files would lack what was registered at another replica since
		config.Dir = p.config.DataDir
	}
	p.lookups.instances = instances.New(config)
	sources[instances.Name] = p.lookups.instances
}

// addLookups creates the servers for DNS and HTTP.
func (p *Process) addLookups(metrics prometheus.Registerer) {
	from := tiers.From{Region: p.config.Region, Center: p.config.Center}
	if listener, ok := p.listeners[dnsListener].(*dns.Listener); ok {
		p.lookups.dns = dns.NewServer(dns.ServerConfig{
			Settings: p.config.DNS, From: from, Catalog: p.mirror, Listener: listener, Log: p.log, Metrics: metrics,
		})
	}
	if socket, listener := p.listeners[socketListener], p.listeners[httpListener]; socket != nil || listener != nil {
		p.lookups.http = httpapi.New(httpapi.Config{
			Settings: p.config.HTTP, From: from, Catalog: p.mirror, Instances: p.lookups.instances, Socket: socket, Listener: listener,
			Identity: p.identity, Log: p.log, Metrics: metrics,
		})
	}
}

// start runs the servers in a group.
func (l lookups) start(ctx context.Context, group *errgroup.Group) {
	if l.dns != nil {
		group.Go(func() error { return l.dns.Run(ctx) })
	}
	if l.http != nil {
		group.Go(func() error { return l.http.Run(ctx) })
	}
}
