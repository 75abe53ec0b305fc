// Package upstreams requests resources from existing xDS servers, and caches them for the data planes of a relay. See DESIGN.md.
package upstreams

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
)

// The values of Server.Protocol.
const (
	SotW  = "sotw"
	Delta = "delta"
)

// maxServers limits the upstreams of a relay, and maxItems each list in one. maxText limits patterns, keys and names, in bytes.
const maxServers, maxItems, maxText = 16, 64, 1024

// Servers is the field upstreams of a relay's configuration. A workload belongs to the first server with a rule that matches it.
type Servers []Server

// Server is an xDS server that adds resources to those of Pentad.
type Server struct {
	// Name identifies the server in the status, in metrics and in the log.
	Name string `json:"name"`
	// Address is the host:port of its aggregated discovery service.
	Address string `json:"address"`
	// Allow lists the ranges of loopback, link-local and metadata addresses to which Address may lead.
	Allow []string `json:"allow,omitempty"`
	// Protocol is SotW, the default, or Delta. Data planes may use either.
	Protocol string `json:"protocol,omitempty"`
	TLS      TLS    `json:"tls"`
	// Prefix begins the names of all its resources.
	Prefix string `json:"prefix"`
	// Keys says which workloads get its resources. The first rule that matches gives the key.
	Keys   []Rule `json:"keys"`
	Limits Limits `json:"limits,omitzero"`
}

// TLS says how the relay and a server recognize each other. The files are read for each connection.
type TLS struct {
	// CA is a PEM file with the authorities of the server's certificate.
	CA string `json:"ca"`
	// ServerName must be in the server's certificate. The default is the host of the address.
	ServerName string `json:"serverName,omitempty"`
	// Cert and Key are the PEM files that the relay shows. The default is its own certificate.
	Cert string `json:"cert,omitempty"`
	Key  string `json:"key,omitempty"`
}

// Rule gives workloads a key. Those with the same key get the same resources.
type Rule struct {
	// Workload is a regular expression for the whole name in a certificate: the part after "workload/".
	Workload string `json:"workload"`
	// Key is the node id that the server sees. $1 to $9 are the groups in Workload. The default is $0, the whole name.
	Key string `json:"key,omitempty"`
}

// Limits bounds what the relay keeps for one server. Zero means the default.
type Limits struct {
	// Keys is the number of keys. A key counts once for each class of data planes that uses it.
	Keys int `json:"keys,omitempty"`
	// Names is the number of names that one key requests, and also the number that it stores.
	Names int `json:"names,omitempty"`
	// Bytes is the size of one key's resources.
	Bytes int `json:"bytes,omitempty"`
}

func (l Limits) withDefaults() Limits {
	return Limits{Keys: cmp.Or(l.Keys, 64), Names: cmp.Or(l.Names, 10_000), Bytes: cmp.Or(l.Bytes, 8<<20)}
}

var (
	namePattern = regexp.MustCompile(`^[a-z][a-z0-9-]{0,62}$`)
	// The name of a service contains none of the characters that end a prefix, so no resource of a service has such a prefix.
	prefixPattern = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9.-]{0,62}[/_|]$`)
	// ownPrefixes begin the names of Pentad's listeners.
	ownPrefixes = []string{"dubbo/", "gateway/", "grpc/", "http/", "tcp/"}
	reference   = regexp.MustCompile(`\$[0-9]?`)
)

// Validate returns an error for each wrong field.
func (all Servers) Validate() error {
	if len(all) > maxServers {
		return fmt.Errorf("upstreams: has %d servers, but may have at most %d", len(all), maxServers)
	}
	var errs []error
	for i, s := range all {
		wrong := s.validate()
		if slices.ContainsFunc(all[:i], func(other Server) bool { return other.Name == s.Name }) {
			wrong = append(wrong, fmt.Errorf("name: %q is the name of an earlier upstream: choose another", s.Name))
		}
		for _, err := range wrong {
			if err != nil {
				errs = append(errs, fmt.Errorf("upstreams[%d].%w", i, err))
			}
		}
	}
	return errors.Join(errs...)
}

func (s Server) validate() []error {
	errs := []error{s.validateAddress(), process.Required("tls.ca", s.TLS.CA)}
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(namePattern.MatchString(s.Name), "name: %q must be a lower case letter and up to 62 more letters, digits and '-'", s.Name)
	check(s.Protocol == "" || s.Protocol == SotW || s.Protocol == Delta, "protocol: %q must be %s or %s", s.Protocol, SotW, Delta)
	check((s.TLS.Cert == "") == (s.TLS.Key == ""), "tls: cert is %q and key is %q: set both, or neither for the relay's own certificate",
		s.TLS.Cert, s.TLS.Key)
	check(prefixPattern.MatchString(s.Prefix),
		"prefix: %q must be a letter, up to 62 more letters, digits, '.' and '-', and then '_', '/' or '|', such as legacy_", s.Prefix)
	check(!slices.Contains(ownPrefixes, s.Prefix), "prefix: %q begins the names of Pentad's own listeners: choose another", s.Prefix)
	check(len(s.Keys) > 0 && len(s.Keys) <= maxItems, "keys: has %d rules, but must have 1 to %d, such as {workload: orders}", len(s.Keys), maxItems)
	for i, r := range s.Keys {
		_, err := r.compile()
		check(err == nil, "keys[%d].%w", i, err)
	}
	limit := func(field string, value, most int) {
		check(value >= 0 && value <= most, "limits.%s: %d must be from 1 to %d, or left out", field, value, most)
	}
	limit("keys", s.Limits.Keys, 1000)
	limit("names", s.Limits.Names, 50_000)
	limit("bytes", s.Limits.Bytes, 256<<20)
	return errs
}

func (s Server) validateAddress() error {
	allowed, err := outbound.ParseAllowList(s.Allow)
	if err != nil {
		return err
	}
	host, port, _ := net.SplitHostPort(s.Address)
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || host == "" {
		return fmt.Errorf("address: %q must be host:port, with a port from 1 to 65535", s.Address)
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		if err := allowed.Check(ip); err != nil {
			return fmt.Errorf("address: %w", err)
		}
	}
	return nil
}

// rule is a compiled Rule.
type rule struct {
	workload *regexp.Regexp
	key      string
}

func (r Rule) compile() (rule, error) {
	if r.Workload == "" || len(r.Workload) > maxText {
		return rule{}, fmt.Errorf("workload: %.64q must have 1 to %d bytes; '.+' matches every workload", r.Workload, maxText)
	}
	// The pattern must also be valid alone, or "a)|(b" would escape the anchors.
	_, alone := regexp.Compile(r.Workload)
	whole, err := regexp.Compile(`^(?:` + r.Workload + `)$`)
	if err := cmp.Or(alone, err); err != nil {
		return rule{}, fmt.Errorf("workload: %q must be a regular expression: %w", r.Workload, err)
	}
	if len(r.Key) > maxText {
		return rule{}, fmt.Errorf("key: %.64q must have at most %d bytes", r.Key, maxText)
	}
	for _, found := range reference.FindAllString(r.Key, -1) {
		if found == "$" || int(found[1]-'0') > whole.NumSubexp() {
			return rule{}, fmt.Errorf("key: %q must have a digit from 0 to %d after each '$', for the groups in workload", r.Key, min(whole.NumSubexp(), 9))
		}
	}
	return rule{whole, cmp.Or(r.Key, "$0")}, nil
}

// keyOf returns the key for a SPIFFE id, or an empty string if no rule gives it one.
func keyOf(rules []rule, id string) string {
	_, path, _ := strings.Cut(strings.TrimPrefix(id, "spiffe://"), "/")
	name, ok := strings.CutPrefix(path, "workload/")
	if !ok {
		return ""
	}
	for _, r := range rules {
		if groups := r.workload.FindStringSubmatch(name); groups != nil {
			return reference.ReplaceAllStringFunc(r.key, func(found string) string { return groups[found[1]-'0'] })
		}
	}
	return ""
}
