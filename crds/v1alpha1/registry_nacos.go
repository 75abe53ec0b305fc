package v1alpha1

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// NacosRegistry has the settings of a Registry of the type Nacos.
type NacosRegistry struct {
	// namespace is the id of a namespace, not its display name. The default is public.
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// group is the group of the services. The default is DEFAULT_GROUP.
	// +optional
	Group string `json:"group,omitempty"`
	// contextPath is the path of the HTTP API. The default is /nacos.
	// +optional
	ContextPath string `json:"contextPath,omitempty"`
	// grpcPortOffset is added to the port of each address to get the port of gRPC. The default is 1000.
	// +optional
	GRPCPortOffset int32 `json:"grpcPortOffset,omitempty"`
	// persistent exports persistent instances, which never expire. Nacos doesn't allow them in a service with ephemeral instances.
	// +optional
	Persistent bool `json:"persistent,omitempty"`
}

// WithDefaults returns the settings with their defaults. The receiver may be nil.
func (r *NacosRegistry) WithDefaults() NacosRegistry {
	var s NacosRegistry
	if r != nil {
		s = *r
	}
	s.Namespace = cmp.Or(s.Namespace, "public")
	s.Group = cmp.Or(s.Group, "DEFAULT_GROUP")
	s.ContextPath = cmp.Or(s.ContextPath, "/nacos")
	s.GRPCPortOffset = cmp.Or(s.GRPCPortOffset, 1000)
	return s
}

// Nacos has these limits in its class ParamCheckRule.
var (
	nacosNamespace = regexp.MustCompile(`^[\w-]{1,64}$`)
	nacosGroup     = regexp.MustCompile(`^[\w.:-]{1,128}$`)
)

// validate returns an error for each wrong field. The receiver is nil if the spec has no such section.
func (r *NacosRegistry) validate(path *field.Path, spec *RegistrySpec) field.ErrorList {
	s := r.WithDefaults()
	errs := validateAPIPath(path.Child("contextPath"), s.ContextPath, "/nacos")
	if !nacosNamespace.MatchString(s.Namespace) {
		errs = append(errs, field.Invalid(path.Child("namespace"), s.Namespace, "must be the id of a namespace: at most 64 letters, digits, - and _"))
	}
	if !nacosGroup.MatchString(s.Group) {
		errs = append(errs, field.Invalid(path.Child("group"), s.Group, "must have at most 128 letters, digits and the characters - _ . :"))
	}
	for _, address := range spec.Addresses {
		port := portOfServer(address)
		if grpc := int64(port) + int64(s.GRPCPortOffset); port != 0 && (grpc < 1 || grpc > 65535) {
			errs = append(errs, field.Invalid(path.Child("grpcPortOffset"), s.GRPCPortOffset,
				fmt.Sprintf("gives the address %s the gRPC port %d, which must be from 1 to 65535", address, grpc)))
		}
	}
	if s.Persistent && spec.Export == nil {
		errs = append(errs, field.Invalid(path.Child("persistent"), true, "applies only to exported instances: remove it, or add spec.export"))
	}
	return errs
}

var apiPath = regexp.MustCompile(`^(/[\w-][\w.-]*)*/?$`)

// validateAPIPath checks the path under which a registry serves its HTTP API.
func validateAPIPath(path *field.Path, value, example string) field.ErrorList {
	if len(value) > 200 || !strings.HasPrefix(value, "/") || !apiPath.MatchString(value) {
		return field.ErrorList{field.Invalid(path, value, "must be a path of at most 200 characters, such as "+example)}
	}
	return nil
}
