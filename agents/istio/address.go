package istio

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net/netip"

	"k8s.io/client-go/tools/cache"
)

// addressRange has the virtual addresses of services. It is reserved (RFC 1112), and follows the range that Istio allocates from.
var addressRange = netip.MustParsePrefix("240.241.0.0/16")

// addressAttempts is enough to find a free address while less than nine tenths of the range are taken.
const addressAttempts = 256

// address returns the virtual address of a service: the one in its entries, unless another service has taken it. A new one is a hash of the
// name, so a service that returns usually gets its old address.
func address(at cache.ObjectName, existing []*entry, taken func(address string) bool) (string, error) {
	for _, e := range existing {
		if a := e.Spec.Addresses; len(a) > 0 && !taken(a[0]) {
			return a[0], nil
		}
	}
	octets := addressRange.Addr().As4()
	for attempt := range addressAttempts {
		binary.BigEndian.PutUint16(octets[2:], uint16(hash(fmt.Sprintf("%s %d", at, attempt))))
		if a := netip.AddrFrom4(octets).String(); !taken(a) {
			return a, nil
		}
	}
	return "", fmt.Errorf("no free address was found in %s: select fewer namespaces in spec.serviceEntries of the Cluster", addressRange)
}

func hash(text string) uint64 {
	sum := sha256.Sum256([]byte(text))
	return binary.BigEndian.Uint64(sum[:])
}
