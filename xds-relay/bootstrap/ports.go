package bootstrap

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// maxPorts limits the ports of a proxy that each lead to one service.
const maxPorts = 255

// port is an address of a proxy that leads to one port of a service.
type port struct {
	protocol string
	at       netip.AddrPort
	// target is SERVICE:PORT-NAME, the name of the routes and of the cluster.
	target string
}

// name returns the name of the port's listener.
func (p port) name() string { return p.protocol + "/" + p.at.String() + "/" + p.target }

// ports parses the ports of one proxy, and collects the mistakes.
type ports struct {
	host  netip.Addr
	taken []netip.AddrPort
	count int
	errs  field.ErrorList
}

// parse reads the ports for a protocol, each in the form PORT=SERVICE:PORT-NAME.
func (ps *ports) parse(protocol string, texts []string) []port {
	path := field.NewPath(protocol)
	if ps.count += len(texts); len(texts) > 0 && ps.count > maxPorts {
		ps.errs = append(ps.errs, field.Invalid(path, ps.count, fmt.Sprintf("a proxy may have at most %d ports for all protocols", maxPorts)))
		return nil
	}
	var out []port
	for i, text := range texts {
		digits, target, _ := strings.Cut(text, "=")
		number, err := strconv.ParseUint(digits, 10, 16)
		service, name, _ := strings.Cut(target, ":")
		at := netip.AddrPortFrom(ps.host, uint16(number))
		refuse := func(why string) { ps.errs = append(ps.errs, field.Invalid(path.Index(i), text, why)) }
		switch {
		case err != nil || number == 0:
			refuse("must begin with a port from 1 to 65535, as in 15432=ledger:postgres")
		case len(validation.IsDNS1123Subdomain(service)) > 0 || len(validation.IsDNS1123Label(name)) > 0:
			refuse("must name a service and the name of its port, as in 15432=ledger:postgres")
		case slices.Contains(ps.taken, at):
			refuse(fmt.Sprintf("port %d is taken by another listener of this proxy", number))
		}
		ps.taken, out = append(ps.taken, at), append(out, port{protocol, at, target})
	}
	return out
}
