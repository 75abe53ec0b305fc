package dev

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/tooling/kind"
	"pentad.dev/pentad/process"
)

// ListenKind is the value of Config.Listen for the address at which kind's containers reach this machine.
const ListenKind = "kind"

const joinListener = "join"

// checkListen refuses a value of Config.Listen at which the servers can't both listen and be reached.
func checkListen(value string) error {
	if value == "" || value == ListenKind {
		return nil
	}
	if ip, err := netip.ParseAddr(value); err != nil || ip.Unmap().IsUnspecified() || ip.IsMulticast() || ip.Zone() != "" {
		return process.Usagef("--listen: %.100q must be %s, or the one IP address at which clusters reach this machine", value, ListenKind)
	}
	listener, err := net.Listen("tcp", net.JoinHostPort(value, "0"))
	if err != nil {
		return process.Usagef("--listen: %s must be an address of this machine (`ip address` lists them): %w", value, err)
	}
	return listener.Close()
}

// findHost returns the addresses that a value of Config.Listen stands for.
func findHost(ctx context.Context, value string) (kind.Host, error) {
	if value != ListenKind {
		return kind.Host{Listen: value, Advertise: value}, nil
	}
	host, err := kind.Driver{}.Host(ctx)
	if err != nil {
		return host, process.Usagef("%w; or name an address of this machine that containers reach with --listen", err)
	}
	return host, nil
}

// listenServer is listen for a server. Only the two ports that clusters need ever leave loopback: gRPC, which asks for a certificate,
// and join, which asks for a token.
func (s *Site) listenServer(center string) (map[string]string, []Listener, error) {
	names := []string{raftListener, grpcListener, apiListener, adminListener}
	if s.cfg.signing {
		names = append(names, joinListener)
	}
	at, listeners, err := s.listen(ServerName(center), names...)
	for i, l := range listeners {
		if l.Name == grpcListener || l.Name == joinListener {
			at[l.Name] = withHost(l.Address, s.host.Listen)
			listeners[i].Address = at[l.Name]
		}
	}
	return at, listeners, err
}

// withHost replaces the host of an address, unless host is empty.
func withHost(address, host string) string {
	if host == "" {
		return address
	}
	_, port, _ := net.SplitHostPort(address)
	return net.JoinHostPort(host, port)
}

// laySigning lets a server sign for the agents and relays that join at an address.
func (s *Site) laySigning(config *server.Config, join string) error {
	files, err := s.certs.issueSigner(ServerName(config.Name))
	config.Signing = &server.Signing{Cert: files.Cert, Key: files.Key}
	config.Listen.Join = join
	config.Advertise = server.Advertise{GRPC: withHost(config.Listen.GRPC, s.host.Advertise), Join: withHost(join, s.host.Advertise)}
	return err
}

// announced returns an error until the estate lists its servers at the addresses of this run, which manifests take from that list.
func (s *Site) announced(ctx context.Context) error {
	c, err := s.Client(declareWithin)
	if err != nil {
		return err
	}
	defer c.Close()
	members, err := c.Members(ctx)
	if err != nil {
		return err
	}
	for _, m := range members.Members {
		ours := slices.Contains(s.supervisor.Names(RoleServer), ServerName(m.Name))
		if ours && m.Wanted != "removed" && !strings.HasPrefix(m.GRPC, net.JoinHostPort(s.host.Advertise, "")) {
			return fmt.Errorf("server %s has not announced its address yet", m.Name)
		}
	}
	return nil
}
