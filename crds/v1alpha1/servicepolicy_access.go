package v1alpha1

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Access says who may call a service. Callers are known by their certificates. The instances of the service check them, if their
// bootstrap names the service with --access.
type Access struct {
	// mode is Enforce, Report or Open. Empty means Enforce. A running service goes from Open through Report to Enforce.
	// +optional
	Mode AccessMode `json:"mode,omitempty"`
	// allow lists the calls that are allowed. A call must match one rule. Empty allows none.
	// +optional
	// +listType=atomic
	Allow []AccessRule `json:"allow,omitempty"`
	// servers are the identities of the service's instances, in the same form as callers. Callers refuse to send calls to others. Empty
	// means every workload of the estate.
	// +optional
	// +listType=set
	Servers []string `json:"servers,omitempty"`
}

// AccessMode says how far the access rules of a service apply.
//
// +enum
type AccessMode string

const (
	// AccessEnforce makes callers use mutual TLS, and instances refuse the calls that no rule allows.
	AccessEnforce AccessMode = "Enforce"
	// AccessReport makes callers use mutual TLS. Instances take every call, and Envoy logs those that no rule allows.
	AccessReport AccessMode = "Report"
	// AccessOpen leaves calls without TLS, and instances take every call.
	AccessOpen AccessMode = "Open"
)

// AccessRule allows the calls that match all its fields.
type AccessRule struct {
	// callers are identities, such as workload/checkout. A * stands for one part of the name, as in workload/pod/*/shop/web, and ** at
	// the end for one or more. The word anyone includes callers without a certificate.
	// +listType=set
	Callers []string `json:"callers"`
	// paths limits the rule to these paths and all below them: /orders includes /orders/7, but not /orders7. For gRPC, /shop.Orders is a
	// service and /shop.Orders/Get a method. Empty means all.
	// +optional
	// +listType=set
	Paths []string `json:"paths,omitempty"`
	// methods limits the rule to these methods of HTTP, such as GET. Every gRPC call has the method POST. Empty means all.
	// +optional
	// +listType=set
	Methods []string `json:"methods,omitempty"`
}

// Anyone is the entry of AccessRule.Callers that matches every caller, also without a certificate.
const Anyone = "anyone"

// MutualTLS reports whether calls to the service use mutual TLS. p may be nil.
func (p *ServicePolicySpec) MutualTLS() bool {
	return p != nil && p.Access != nil && p.Access.Mode != AccessOpen
}

const (
	// MaxAccessRules is the most rules in spec.access of a ServicePolicy.
	MaxAccessRules = 64
	// MaxAccessEntries is the most callers, and the most paths, in all rules together.
	MaxAccessEntries = 256
	// MaxAccessServers is the most entries in spec.access.servers.
	MaxAccessServers = 16
	// maxIdentity is the longest entry in callers and servers, in bytes.
	maxIdentity = 512
)

// identityForm matches the names of workloads, with the characters of a SPIFFE ID and wildcards.
var identityForm = regexp.MustCompile(`^workload(/([A-Za-z0-9._-]+|\*))*/([A-Za-z0-9._-]+|\*\*?)$`)

func validIdentity(name string) bool {
	return len(name) <= maxIdentity && identityForm.MatchString(name) && !strings.Contains(name+"/", "/./") && !strings.Contains(name+"/", "/../")
}

func validateAccess(path *field.Path, access *Access) (errs field.ErrorList) {
	if access == nil {
		return nil
	}
	if access.Mode != "" {
		errs = validateEnum(path.Child("mode"), access.Mode, AccessEnforce, AccessReport, AccessOpen)
	}
	identity := fmt.Sprintf("must be a workload as in workload/checkout, workload/pod/*/shop/web or workload/cell/**, of at most %d bytes: "+
		"* is one whole part of the name, and ** may be the last", maxIdentity)
	errs = append(errs, validateSet(path.Child("servers"), access.Servers, MaxAccessServers, validIdentity, identity)...)
	path = path.Child("allow")
	if len(access.Allow) > MaxAccessRules {
		return append(errs, field.TooMany(path, len(access.Allow), MaxAccessRules))
	}
	var callers, paths int
	for _, rule := range access.Allow {
		callers, paths = callers+len(rule.Callers), paths+len(rule.Paths)
	}
	if max(callers, paths) > MaxAccessEntries {
		return append(errs, field.Forbidden(path, fmt.Sprintf(
			"has %d callers and %d paths, but may have at most %d of each: use wildcards, or shorter paths that include others", callers, paths, MaxAccessEntries)))
	}
	methods := []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"}
	for i, rule := range access.Allow {
		path := path.Index(i)
		if len(rule.Callers) == 0 {
			errs = append(errs, field.Required(path.Child("callers"), "must have a workload, such as workload/checkout, or the word "+Anyone))
		}
		errs = slices.Concat(errs,
			validateSet(path.Child("callers"), rule.Callers, MaxAccessEntries,
				func(name string) bool { return name == Anyone || validIdentity(name) }, identity+"; or the word "+Anyone),
			validateSet(path.Child("paths"), rule.Paths, MaxAccessEntries, normalPath, fmt.Sprintf(
				"must be a path as in /api/orders or /shop.Orders/Get: at most %d letters, digits and ._~:@-/, without / or * at the end; "+
					"leave paths out to allow all", maxPath)),
			validateSet(path.Child("methods"), rule.Methods, len(methods),
				func(method string) bool { return slices.Contains(methods, method) }, "must be one of "+strings.Join(methods, ", ")))
	}
	return errs
}
