package dev

import (
	"fmt"
	"net"
	"os"
	"slices"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/agents/dns"
	"pentad.dev/pentad/agents/httpapi"
	"pentad.dev/pentad/agents/instances"
	"pentad.dev/pentad/process"
)

const (
	dnsListener = "dns"
	// lookupDomain is the second zone of the DNS server.
	lookupDomain = "pentad.internal"
	// registeredService is the service whose instances the user may register over HTTP.
	registeredService = "hello.demo"
)

// layLookups lets an agent serve DNS, and HTTP at a Unix socket. It returns the listener for DNS. Only one agent does so, because it needs a
// copy of the catalog for it.
func (s *Site) layLookups(name string, config *agents.Config) (Listener, error) {
	at, listeners, err := s.listen(name, dnsListener)
	if err != nil {
		return Listener{}, err
	}
	s.lookups = config
	config.Listen.DNS, config.DNS = at[dnsListener], &dns.Settings{Networks: []string{"127.0.0.0/8"}, Domain: lookupDomain}
	if socket := s.path("agent.sock"); process.SocketPath("listen.socket", socket) == nil {
		config.Listen.Socket = socket
		config.HTTP = httpapi.Settings{
			Address: loopback, Services: []instances.Service{{Name: registeredService, Users: []uint32{uint32(os.Geteuid())}}},
		}
	}
	return listeners[0], nil
}

// lookupDirections says where DNS and the socket are, each with a command to try.
func (s *Site) lookupDirections() string {
	if s.lookups == nil {
		return ""
	}
	service := s.plainService()
	host, port, _ := net.SplitHostPort(s.lookups.Listen.DNS)
	text := fmt.Sprintf("  DNS         dig @%s -p %s SRV %s.%s\n", host, port, service, lookupDomain)
	if s.lookups.Listen.Socket == "" {
		return text + "  HTTP        is off, because the path of the data folder is too long for a Unix socket\n"
	}
	return text + fmt.Sprintf("  HTTP        curl --unix-socket %s http://agent/v1/services/%s\n", shellWord(s.lookups.Listen.Socket), service)
}

// plainService returns the name of a service that is not bound to units.
func (s *Site) plainService() string {
	for _, service := range s.estate.Services {
		if !slices.ContainsFunc(s.estate.Unitizations, func(u Unitization) bool { return slices.Contains(u.Services, service.Name) }) {
			return service.Name
		}
	}
	return registeredService
}
