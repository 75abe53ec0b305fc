package outbound

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"
)

var errNeverConnects = errors.New("this dialer never connects")

// offline resolves every name to ip, and opens no socket.
func offline(ip string) *Network {
	return &Network{
		Lookup: func(context.Context, string, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr(ip)}, nil
		},
		Connect: func(context.Context, string, string) (net.Conn, error) { return nil, errNeverConnects },
	}
}

func TestRestrictedAddressesAreDialedOnlyIfAllowed(t *testing.T) {
	allowed, err := ParseAllowList([]string{"127.0.0.2/32", "169.254.7.0/24"})
	if err != nil {
		t.Fatal(err)
	}
	for ip, want := range map[string]bool{
		"192.0.2.1": true, "2001:db8::1": true, "127.0.0.2": true, "::ffff:127.0.0.2": true, "169.254.7.1": true,
		"127.0.0.1": false, "::1": false, "::ffff:127.0.0.1": false, "0.0.0.0": false, "::": false, "fe80::1%eth0": false,
		"169.254.169.254": false, "100.100.100.200": false, "fd00:ec2::254": false,
	} {
		_, err := offline(ip).Dial(t.Context(), "xds.invalid:1", allowed)
		if got := errors.Is(err, errNeverConnects); got != want {
			t.Errorf("%s: got %v, want that it is dialed: %v", ip, err, want)
		}
	}
}
