// Package port reserves TCP ports of 127.0.0.1 for listeners that open later, or that close and open again.
//
// A reservation is a bound socket that never listens, so connections are refused while there is no listener. The socket is bound without
// SO_REUSEADDR, which fails if any other socket has the port. So the kernel gives a port to only one Pool, also across processes. The
// option is set after the bind. That admits a listener that asks for the port by its number and has the option too, as those of Go, Envoy
// and databases do. See socket(7).
//
// Only Linux admits such a listener: macOS wants SO_REUSEPORT on both sockets (in_pcbbind in XNU). So a portable reservation only checks
// that the TCP port is free, and holds a UDP port as its marker. That keeps other Pools away, but not other programs.
package port

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strconv"
	"strings"
	"syscall"

	"pentad.dev/pentad/internal/foundation/system"
)

const (
	first = 10_000
	last  = 60_000
	// fewest is the smallest useful size of the range below the ephemeral ports. If that range is smaller, other ports are used as well.
	fewest = 2_000
	// markerOffset is the distance from a port to its marker. The same number won't do, because a DNS server needs it for UDP too.
	// Ports and markers both stay below 32768, and so below the usual ephemeral ports.
	markerOffset = 11_000
)

var host = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// Address returns the host:port of a port.
func Address(number int) string { return netip.AddrPortFrom(host, uint16(number)).String() }

// Pool holds reservations until Close, or until the process ends. The zero value is ready to use. It is not safe for concurrent use.
type Pool struct {
	// from and to are the range of Next, and next is the port that it tries first.
	from, to, next int
	releases       []func()
}

// Next reserves a port that no socket on this machine uses.
//
// The port is below the range from which the kernel takes source ports, so no connection takes it after the reservation has ended. The
// ports of a Pool follow each other from a random start. Two sets of stored ports then rarely overlap, although nothing reserves them
// while their owner is stopped.
func (p *Pool) Next() (int, error) {
	if p.to == 0 {
		p.from, p.to = belowEphemeral()
		p.next = p.from + rand.IntN(p.to-p.from)
	}
	for range p.to - p.from {
		number := p.next
		if p.next++; p.next == p.to {
			p.next = p.from
		}
		if err := p.reserve(number, false); !errors.Is(err, syscall.EADDRINUSE) {
			return number, err
		}
	}
	return 0, fmt.Errorf("all ports of %s from %d to %d are in use: stop some of the processes that use them", host, p.from, p.to-1)
}

// Keep reserves a port that Next returned in an earlier run. Connections that remain from that run don't matter. If a process listens
// there, the error is syscall.EADDRINUSE.
func (p *Pool) Keep(number int) error { return p.reserve(number, true) }

// Close ends all reservations.
func (p *Pool) Close() {
	for _, release := range p.releases {
		release()
	}
	p.releases = nil
}

// reserve binds a socket. With shared, other sockets that don't listen may have the port already.
func (p *Pool) reserve(number int, shared bool) error {
	release, err := bind(syscall.SOCK_STREAM, number, shared)
	if err == nil && !system.Linux {
		release()
		release, err = bind(syscall.SOCK_DGRAM, number+markerOffset, false)
		if err != nil && shared {
			return nil // as on Linux, another reservation doesn't take a stored port away
		}
	}
	if err != nil {
		return fmt.Errorf("reserve %s: %w", Address(number), err)
	}

	p.releases = append(p.releases, release)
	return nil
}

// belowEphemeral returns the range below the kernel's ephemeral ports, if that is large enough. The range ends before to.
func belowEphemeral() (from, to int) {
	if !system.Linux {
		return first, first + markerOffset
	}

	data, _ := system.ReadProc("sys/net/ipv4/ip_local_port_range")
	if fields := strings.Fields(string(data)); len(fields) == 2 {
		if low, err := strconv.Atoi(fields[0]); err == nil && low >= first+fewest {
			return first, low
		}
	}
	return first, last
}
