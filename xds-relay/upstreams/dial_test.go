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
	"pentad.dev/pentad/process/outbound"
)

var errNeverConnects = errors.New("this dialer never connects")

// offline resolves every name to ip, and opens no socket.
func offline(ip string) *outbound.Network {
	return &outbound.Network{
		Lookup: func(context.Context, string, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr(ip)}, nil
		},
		Connect: func(context.Context, string, string) (net.Conn, error) { return nil, errNeverConnects },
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
