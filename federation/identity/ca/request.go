package ca

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/federation/identity"
)

// Request describes the certificate to issue.
type Request struct {
	ID identity.ID
	// Organizations become the user's groups in the API, which grants rights by them.
	Organizations []string
	// Cluster is set for a pod: the certificate is then revoked with the pod's cluster.
	Cluster string
	// Hosts holds DNS names and IP addresses, for clients that verify them.
	Hosts    []string
	Validity time.Duration
}

// segment is one part of a SPIFFE ID's path.
var segment = regexp.MustCompile(`^[a-zA-Z0-9._-]+$`)

// Validate returns an error for every invalid field. A certificate with such a field would be useless.
func (r Request) Validate() error {
	errs := []error{ValidateDomain(r.ID.TrustDomain), validateName(r.ID)}
	for _, host := range r.Hosts {
		errs = append(errs, validateHost(host))
	}
	if r.Validity <= 0 {
		errs = append(errs, fmt.Errorf("validity: %s must be above 0", r.Validity))
	}
	return errors.Join(errs...)
}

// ValidateDomain returns an error if a trust domain isn't a DNS name. The DNS names of relays end with it.
func ValidateDomain(domain string) error {
	if len(validation.IsDNS1123Subdomain(domain)) > 0 {
		return fmt.Errorf("domain: %q must be a DNS name in lower case, such as pentad.example, and can never be changed", domain)
	}
	return nil
}

// onlyCommonName reports whether an operator's name, such as an email address, doesn't fit into a SPIFFE ID. The API reads only the CN.
func onlyCommonName(id identity.ID) bool {
	return id.Role == identity.RoleOperator && !segment.MatchString(id.Name) && identity.ValidateUsername(id.Name) == nil
}

// Names reports whether a certificate has the requested identity.
func (r Request) Names(cert *x509.Certificate) bool {
	if onlyCommonName(r.ID) {
		return len(cert.URIs) == 0 && cert.Subject.CommonName == r.ID.Name
	}
	id, err := identity.FromCertificate(cert)
	return err == nil && id == r.ID
}

func validateName(id identity.ID) error {
	if onlyCommonName(id) {
		return nil
	}
	parts := strings.Split(id.Name, "/")
	for _, part := range parts {
		if !segment.MatchString(part) || part == "." || part == ".." {
			return fmt.Errorf("name: %q must consist of letters, digits, '.', '_' and '-', with '/' only between the parts of a name",
				id.Name)
		}
	}
	switch {
	case id.Role == identity.RoleRelay && len(parts) != 2:
		return fmt.Errorf("name: %q must be CLUSTER/RELAY for a relay, such as hz-a-vm/relay-1, with the names in its configuration",
			id.Name)
	case id.Cluster() != "" && len(validation.IsDNS1123Label(id.Cluster())) > 0:
		return fmt.Errorf("name: %q cannot be the name of a cluster: use lower case letters, digits and '-', such as hz-a-vm",
			id.Cluster())
	case id.Role == identity.RoleRelay:
	case id.Role == identity.RoleWorkload:
		return validateWorkload(id.Name, parts)
	case len(parts) != 1:
		return fmt.Errorf("name: %q must have no '/' for role %s", id.Name, id.Role)
	}
	return nil
}

// validateWorkload checks the form of names that grant rights. For example, the workload "cell/rz01.hz-a" may hold
// that cell's permits.
func validateWorkload(name string, parts []string) error {
	of, special := map[string]string{"cell": "UNIT", "store": "STORE"}[parts[0]]
	if !special {
		return nil
	}
	if len(parts) == 2 {
		if thing, center, ok := strings.Cut(parts[1], "."); ok &&
			len(validation.IsDNS1123Label(thing)) == 0 && len(validation.IsDNS1123Label(center)) == 0 {
			return nil
		}
	}
	return fmt.Errorf("name: %q must be %s/%s.CENTER, such as %s/orders.hz-a", name, parts[0], of, parts[0])
}

// RelayHost returns the DNS name that all relays of a cluster share. So a client can switch to another relay and
// verify the same name.
func RelayHost(cluster, domain string) string { return cluster + ".relays." + domain }

func validateHost(host string) error {
	if ip, err := netip.ParseAddr(host); err == nil {
		if ip.IsUnspecified() || ip.IsMulticast() || ip.Zone() != "" {
			return fmt.Errorf("host: %q must be an address to which others can connect, without a zone", host)
		}
		return nil
	}
	if len(validation.IsDNS1123Subdomain(host)) > 0 || strings.Trim(host, "0123456789.") == "" {
		return fmt.Errorf("host: %q must be an IP address or a DNS name in lower case, without a port", host)
	}
	return nil
}
