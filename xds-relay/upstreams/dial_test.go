package upstreams

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"

	"pentad.dev/pentad/federation/identity"
)

var errNeverConnects = errors.New("this dialer never connects")

// offline resolves every name to ip, and opens no socket.
func offline(ip string) *network {
	return &network{
		lookup: func(context.Context, string, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr(ip)}, nil
		},
		connect: func(context.Context, string, string) (net.Conn, error) { return nil, errNeverConnects },
	}
}

func TestRestrictedAddressesAreDialedOnlyIfAllowed(t *testing.T) {
	allowed := must(parseAllowList([]string{"127.0.0.2/32", "169.254.7.0/24"}))
	for ip, want := range map[string]bool{
		"192.0.2.1": true, "2001:db8::1": true, "127.0.0.2": true, "::ffff:127.0.0.2": true, "169.254.7.1": true,
		"127.0.0.1": false, "::1": false, "::ffff:127.0.0.1": false, "0.0.0.0": false, "::": false, "fe80::1%eth0": false,
		"169.254.169.254": false, "100.100.100.200": false, "fd00:ec2::254": false,
	} {
		_, err := offline(ip).dial(t.Context(), "xds.invalid:1", allowed)
		if got := errors.Is(err, errNeverConnects); got != want {
			t.Errorf("%s: got %v, want that it is dialed: %v", ip, err, want)
		}
	}
}

func TestANameThatLeadsToARestrictedAddressIsReported(t *testing.T) {
	r := newRig(t, SotW, Delta)
	r.config.Servers[0].Address, r.config.network = "xds.invalid:1", offline("127.0.0.2")
	r.startRelay()
	r.connect("red/1").watch()
	r.reports("add 127.0.0.2/32 to allow")
}

func TestACertificateForAnotherNameIsRefused(t *testing.T) {
	r := newRig(t, SotW, Delta)
	r.config.Servers[0].TLS.ServerName = "other.invalid"
	r.startUpstream()
	r.startRelay()
	r.connect("red/1").watch()
	r.reports("wanted to match other.invalid")
}

func TestAnUnknownAuthorityIsRefusedUntilItsFileIsReplaced(t *testing.T) {
	r := newRig(t, SotW, Delta)
	right, wrong := r.issue(identity.RoleWorkload, "client"), newRig(t, SotW, SotW).config.Servers[0].TLS.CA
	r.config.Servers[0].TLS = TLS{CA: wrong, Cert: right.Cert, Key: right.Key}
	r.upstream.Set("red", cluster("old_a", "1"))
	r.startUpstream()
	r.startRelay()
	c := r.connect("red/1").watch("old_a")
	r.reports("unknown authority")
	must(c, os.Rename(right.CA, wrong)).gets("old_a=1")
}

func TestAMissingFileIsFoundAtTheStart(t *testing.T) {
	config := newRig(t, SotW, SotW).config
	config.Servers[0].TLS.CA += ".missing"
	if _, err := New(config); err == nil || !strings.Contains(err.Error(), "upstreams[0].tls.ca") {
		t.Errorf("got %v, want an error that names the field", err)
	}
}
