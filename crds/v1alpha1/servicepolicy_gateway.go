package v1alpha1

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// GatewayRoutes says which requests from outside the gateways send to a service.
type GatewayRoutes struct {
	// hosts are the public names of the service, in lower case and without a port, such as shop.example.com.
	// +listType=set
	Hosts []string `json:"hosts"`
	// paths limits the service to these paths of each host, and to all below them: /orders includes /orders/7, but not /orders7. Of the
	// paths of several services, the longest applies. The service gets the whole path. Empty means /.
	// +optional
	// +listType=set
	Paths []string `json:"paths,omitempty"`
	// port is the name of the service's port that gets the requests, such as http.
	Port string `json:"port"`
	// lanesFrom lists the ranges of addresses whose requests may choose a lane, such as 203.0.113.0/24. Gateways remove the header
	// x-pentad-lane from all other requests.
	// +optional
	// +listType=set
	LanesFrom []string `json:"lanesFrom,omitempty"`
	// allowEscapedSlashes lets paths contain %2F, which the service gets unchanged. Otherwise gateways refuse such requests. Guards treat
	// them as writes, and access rules with paths or methods don't allow them.
	// +optional
	AllowEscapedSlashes bool `json:"allowEscapedSlashes,omitempty"`
	// allowUnderscores passes on headers with _ in their names. Otherwise gateways remove them. They always remove those that a server
	// might take for the user's key or for a header of a proxy, such as x_forwarded_for.
	// +optional
	AllowUnderscores bool `json:"allowUnderscores,omitempty"`
}

// AllPaths returns the paths, or their default.
func (g *GatewayRoutes) AllPaths() []string {
	if len(g.Paths) == 0 {
		return []string{"/"}
	}
	return g.Paths
}

const (
	// MaxGatewayHosts and MaxGatewayPaths are the longest lists in spec.gateway of a ServicePolicy.
	MaxGatewayHosts = 32
	MaxGatewayPaths = 64
	// MaxGatewayRoutes is the most pairs of a host and a path in all ServicePolicies. Gateways get them in one resource.
	MaxGatewayRoutes = 4096
	// maxLaneRanges is the longest list in spec.gateway.lanesFrom.
	maxLaneRanges = 16
	// maxPath is the longest path, in bytes.
	maxPath = 256
)

// urlPathForm matches the paths that stay the same when a gateway normalizes them (RFC 3986, section 6.2.2), except for dot segments.
var urlPathForm = regexp.MustCompile(`^(/[A-Za-z0-9._~:@-]+)+$`)

func normalPath(path string) bool {
	return len(path) <= maxPath && urlPathForm.MatchString(path) && !strings.Contains(path+"/", "/./") && !strings.Contains(path+"/", "/../")
}

func validateGateway(path *field.Path, gateway *GatewayRoutes) field.ErrorList {
	if gateway == nil {
		return nil
	}
	errs := validateLabel(path.Child("port"), gateway.Port, "http")
	if len(gateway.Hosts) == 0 {
		errs = append(errs, field.Required(path.Child("hosts"), "must have a public name, such as shop.example.com"))
	}
	errs = append(errs, validateSet(path.Child("hosts"), gateway.Hosts, MaxGatewayHosts,
		func(host string) bool { return len(validation.IsDNS1123Subdomain(host)) == 0 },
		"must be a DNS name in lower case, without scheme, port or *, as in shop.example.com")...)
	errs = append(errs, validateSet(path.Child("lanesFrom"), gateway.LanesFrom, maxLaneRanges, func(text string) bool {
		prefix, err := netip.ParsePrefix(text)
		return err == nil && prefix == prefix.Masked() && !prefix.Addr().Is4In6()
	}, "must be a range of addresses, as in 203.0.113.0/24 or 2001:db8::/32")...)
	return append(errs, validateSet(path.Child("paths"), gateway.Paths, MaxGatewayPaths,
		func(path string) bool { return path == "/" || normalPath(path) },
		fmt.Sprintf("must be / or a path as in /api/orders: at most %d letters, digits and ._~:@-/, without / or * at the end", maxPath))...)
}

// validateSet checks a list of different texts.
func validateSet(path *field.Path, list []string, most int, valid func(string) bool, want string) (errs field.ErrorList) {
	if len(list) > most {
		return field.ErrorList{field.TooMany(path, len(list), most)}
	}
	for i, text := range list {
		if !valid(text) {
			errs = append(errs, field.Invalid(path.Index(i), text, want))
		} else if slices.Contains(list[:i], text) {
			errs = append(errs, field.Duplicate(path.Index(i), text))
		}
	}
	return errs
}

// validateGatewayReferences checks that each pair of a host and a path leads to one service.
func validateGatewayReferences(path *field.Path, policy *ServicePolicy, lookup Lookup) (errs field.ErrorList) {
	ours := policy.Spec.Gateway
	if ours == nil {
		return nil
	}
	routes := len(ours.Hosts) * len(ours.AllPaths())
	for other := range lookup.Policies() {
		theirs := other.Spec.Gateway
		if theirs == nil || other.Name == policy.Name {
			continue
		}
		routes += len(theirs.Hosts) * len(theirs.AllPaths())
		host := slices.IndexFunc(ours.Hosts, func(host string) bool { return slices.Contains(theirs.Hosts, host) })
		below := slices.IndexFunc(ours.AllPaths(), func(path string) bool { return slices.Contains(theirs.AllPaths(), path) })
		if host >= 0 && below >= 0 {
			errs = append(errs, duplicate(path.Child("hosts").Index(host), ours.Hosts[host],
				fmt.Sprintf("service policy %q has the path %s of this host: choose other paths, or remove it there", other.Name, ours.AllPaths()[below])))
		}
	}
	if routes > MaxGatewayRoutes {
		errs = append(errs, field.Forbidden(path, fmt.Sprintf(
			"all policies would have %d pairs of a host and a path, but may have at most %d: use shorter paths that include others", routes, MaxGatewayRoutes)))
	}
	return errs
}
