package dns

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

const (
	// clusterset is the zone of the Multi-Cluster Services API (KEP-1645). Its services are below svc.
	clusterset = "clusterset.local"

	defaultTTL  = 5 * time.Second
	maxTTL      = time.Hour
	maxNetworks = 256
	// maxDomain leaves room for the names of services and endpoints within the 253 characters of a name.
	maxDomain = 100
)

// Settings are the section dns of a configuration file.
type Settings struct {
	// Networks are the address ranges of the callers that get answers, such as 10.1.0.0/16.
	Networks []string `json:"networks"`
	// Domain is a second zone with the same services, as SERVICE.DOMAIN. It may be empty.
	Domain string `json:"domain,omitempty"`
	// TTL is how long callers may cache an answer, also a negative one. The default is 5s.
	TTL *metav1.Duration `json:"ttl,omitempty"`
}

// Validate returns an error that lists every wrong field. It accepts a nil receiver, which lacks the required fields.
func (s *Settings) Validate() error {
	if s == nil {
		s = &Settings{}
	}
	_, err := s.networks()
	errs := []error{err}
	within := func(name, zone string) bool { return strings.HasSuffix("."+name, "."+zone) }
	switch {
	case s.Domain == "":
	case len(s.Domain) > maxDomain || len(validation.IsDNS1123Subdomain(s.Domain)) > 0 || !validName(s.Domain+"."):
		errs = append(errs, fmt.Errorf("dns.domain: %q must be a domain in lower case without a final dot, such as pentad.internal, of at most %d characters",
			s.Domain, maxDomain))
	case within(s.Domain, clusterset) || within(clusterset, s.Domain):
		errs = append(errs, fmt.Errorf("dns.domain: %q overlaps with %s, which is always served: choose another domain", s.Domain, clusterset))
	}
	if ttl := s.ttl(); ttl < 0 || ttl > maxTTL || ttl%time.Second != 0 {
		errs = append(errs, fmt.Errorf("dns.ttl: %s must be whole seconds between 0s and %s", ttl, maxTTL))
	}
	return errors.Join(errs...)
}

func (s *Settings) ttl() time.Duration {
	if s.TTL == nil {
		return defaultTTL
	}
	return s.TTL.Duration
}

func (s *Settings) networks() ([]netip.Prefix, error) {
	if len(s.Networks) == 0 || len(s.Networks) > maxNetworks {
		return nil, fmt.Errorf("dns.networks: has %d ranges, but must list 1 to %d ranges of callers, such as 10.1.0.0/16", len(s.Networks), maxNetworks)
	}
	var networks []netip.Prefix
	var errs []error
	for i, text := range s.Networks {
		network, err := netip.ParsePrefix(text)
		if err != nil || network != network.Masked() || network.Addr().Is4In6() {
			errs = append(errs, fmt.Errorf("dns.networks[%d]: %q must be a range that begins with its first address, such as 10.1.0.0/16 or fd00::/8", i, text))
		}
		networks = append(networks, network)
	}
	return networks, errors.Join(errs...)
}
