package bootstrap

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// maxSocketPath is the length of the longest path at which a sidecar listens.
const maxSocketPath = 103

// Config describes the data plane and the addresses of its relays.
type Config struct {
	// Node names this data plane. The name must be unique. It is only for logs and traces, and gives no rights.
	Node string
	// Workload is the workload of the data plane, often the service that it serves. It may be empty.
	Workload string
	// Region and Center say where the data plane runs.
	Region, Center string
	// Relays are the two or more relays of the center, nearest first. They are either IP addresses of one family with ports, or one
	// host name with a port that has an address for each relay.
	Relays []string
	// Fallback are the relays of another center in the same network, in the same form as Relays. A gRPC client uses them if it needs a
	// service while none of Relays answers (gRFC A71). It may be empty.
	Fallback []string
	// SingleRelay allows only one relay. While that is down, its data planes get no updates.
	SingleRelay bool
	// Certificates are the files of the data plane's identity. With nil, connections use plaintext.
	Certificates *Certificates
	// Sidecar is the absolute path of a sidecar's socket, or its loopback address. It replaces Relays and Certificates, which the sidecar
	// has. A gRPC library can't get them from there, and needs Certificates too for services with access rules.
	Sidecar string
	// Access is the service of a gRPC server, or of the application behind an Envoy, that checks its callers by the service's access
	// rules. It may be empty.
	Access string
}

// Certificates are PEM files, which are read again when they change.
type Certificates struct {
	// Certificate and Key belong to the data plane. CA verifies the relays' certificates.
	Certificate, Key, CA string
}

// Validate returns all mistakes, each with the field and its value.
func (c Config) Validate() error {
	errs := c.mistakes()
	if c.Sidecar != "" && c.Certificates != nil {
		errs = append(errs, field.Forbidden(field.NewPath("certificates"), "must not be set together with sidecar, which has the certificate"))
	}
	return errs.ToAggregate()
}

// mistakes returns the mistakes that count for every kind of data plane.
func (c Config) mistakes() field.ErrorList {
	errs := c.validateAccess()
	if c.Node == "" {
		errs = append(errs, field.Required(field.NewPath("node"), "a name unlike that of any other data plane"))
	}
	errs = append(errs, label(field.NewPath("region"), c.Region)...)
	errs = append(errs, label(field.NewPath("center"), c.Center)...)
	if c.Certificates != nil {
		path := field.NewPath("certificates")
		for _, f := range []struct{ name, value string }{
			{"certificate", c.Certificates.Certificate}, {"key", c.Certificates.Key}, {"ca", c.Certificates.CA},
		} {
			if f.value == "" {
				errs = append(errs, field.Required(path.Child(f.name), "the name of a PEM file; all three or no certificates"))
			}
		}
	}
	_, serverErrs := c.server()
	_, fallbackErrs := c.fallback()
	return slices.Concat(errs, serverErrs, fallbackErrs)
}

// fallback returns the URI of the relays in Fallback, which is empty if there are none.
func (c Config) fallback() (string, field.ErrorList) {
	path := field.NewPath("fallback")
	switch {
	case len(c.Fallback) == 0:
		return "", nil
	case c.Sidecar != "":
		return "", field.ErrorList{field.Forbidden(path, "must not be set together with sidecar: add these relays to the sidecar's relays")}
	}
	for i, relay := range c.Fallback {
		if slices.Contains(c.Relays, relay) {
			return "", field.ErrorList{field.Invalid(path.Index(i), relay, "is also in relays: must be a relay of another center")}
		}
	}
	return serverURI(path, c.Fallback, true)
}

// server returns the URI of the relays or of the sidecar.
func (c Config) server() (string, field.ErrorList) {
	if c.Sidecar == "" {
		return serverURI(field.NewPath("relays"), c.Relays, c.SingleRelay)
	}
	var errs field.ErrorList
	if len(c.Relays) > 0 || c.SingleRelay {
		errs = append(errs, field.Forbidden(field.NewPath("relays"), "must not be set together with sidecar, which connects to the relays"))
	}
	if strings.HasPrefix(c.Sidecar, "/") {
		if len(c.Sidecar) > maxSocketPath {
			errs = append(errs, field.Invalid(field.NewPath("sidecar"), c.Sidecar, fmt.Sprintf("the path of a socket must have at most %d bytes", maxSocketPath)))
		}
		return (&url.URL{Scheme: "unix", Path: c.Sidecar}).String(), errs
	}
	at, err := netip.ParseAddrPort(c.Sidecar)
	if err != nil || !at.Addr().IsLoopback() || at.Port() == 0 {
		errs = append(errs, field.Invalid(field.NewPath("sidecar"), c.Sidecar,
			"must be the absolute path of the sidecar's socket, or a loopback address with a port, as in 127.0.0.1:15010"))
	}
	return "dns:///" + c.Sidecar, errs
}

func label(path *field.Path, value string) field.ErrorList {
	if value == "" {
		return field.ErrorList{field.Required(path, "the name of a "+path.String())}
	}
	var errs field.ErrorList
	for _, why := range validation.IsDNS1123Label(value) {
		errs = append(errs, field.Invalid(path, value, why))
	}
	return errs
}

// serverURI returns the URI that contains all relays.
func serverURI(path *field.Path, relays []string, single bool) (string, field.ErrorList) {
	if len(relays) == 0 {
		return "", field.ErrorList{field.Required(path, "host:port of the center's relays")}
	}
	var errs field.ErrorList
	var ips []netip.AddrPort
	var host string
	for i, relay := range relays {
		at := path.Index(i)
		name, port, err := splitHostPort(relay)
		if err != nil {
			errs = append(errs, field.Invalid(at, relay, err.Error()))
			continue
		}
		ip, err := netip.ParseAddr(name)
		switch {
		case err != nil && name != "" && strings.Trim(name, "0123456789.") == "":
			errs = append(errs, field.Invalid(at, relay, "an IPv4 address must be four numbers from 0 to 255, without leading zeros"))
		case err != nil && len(validation.IsDNS1123Subdomain(name)) > 0:
			errs = append(errs, field.Invalid(at, relay,
				fmt.Sprintf("%q must be an IP address or a DNS name in lower case", name)))
		case err != nil:
			host = relay
		case ip.IsUnspecified() || ip.IsMulticast() || ip.Zone() != "":
			errs = append(errs, field.Invalid(at, relay, "must be an address that a relay listens on, without a zone"))
		case slices.Contains(ips, netip.AddrPortFrom(ip.Unmap(), port)):
			errs = append(errs, field.Duplicate(at, relay))
		default:
			ips = append(ips, netip.AddrPortFrom(ip.Unmap(), port))
		}
	}
	switch {
	case len(errs) > 0:
		return "", errs
	case host != "" && len(relays) > 1:
		return "", field.ErrorList{field.Invalid(path, relays,
			"must be IP addresses only, or one host name with an address for each relay: one URI names all relays")}
	case host != "":
		return "dns:///" + host, nil
	case len(ips) == 1 && !single:
		return "", field.ErrorList{field.Invalid(path, relays,
			"must name two relays or more: with one, data planes get no updates while it is down")}
	}
	return addressURI(path, relays, ips)
}

func addressURI(path *field.Path, relays []string, ips []netip.AddrPort) (string, field.ErrorList) {
	texts := make([]string, len(ips))
	for i, ip := range ips {
		if ip.Addr().Is4() != ips[0].Addr().Is4() {
			return "", field.ErrorList{field.Invalid(path, relays, "must be addresses of one family: one URI names all relays")}
		}
		texts[i] = ip.String()
	}
	scheme := "ipv6:"
	if ips[0].Addr().Is4() {
		scheme = "ipv4:"
	}
	return scheme + strings.Join(texts, ","), nil
}

func splitHostPort(s string) (string, uint16, error) {
	if strings.Contains(s, ",") {
		return "", 0, fmt.Errorf("must be one host:port: name each relay separately")
	}
	host, text, err := net.SplitHostPort(s)
	if err != nil {
		return "", 0, fmt.Errorf("must be host:port")
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return "", 0, fmt.Errorf("port %q must be 1 to 65535", text)
	}
	return host, uint16(port), nil
}
