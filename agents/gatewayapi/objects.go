package gatewayapi

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// The types of this file have the fields of gateway.networking.k8s.io/v1 that the agent reads. An HTTPRoute and a GRPCRoute differ only in
// their matches, and in what a GRPCRoute lacks.

// kind is a kind of routes.
type kind struct {
	name     string
	resource schema.GroupVersionResource
}

var (
	version   = schema.GroupVersion{Group: "gateway.networking.k8s.io", Version: "v1"}
	httpRoute = kind{"HTTPRoute", version.WithResource("httproutes")}
	grpcRoute = kind{"GRPCRoute", version.WithResource("grpcroutes")}
)

// reference names a parent or a backend. The API server has set the defaults of group and kind.
type reference struct {
	Group       string `json:"group"`
	Kind        string `json:"kind"`
	Namespace   string `json:"namespace,omitempty"`
	Name        string `json:"name"`
	SectionName string `json:"sectionName,omitempty"`
	Port        uint32 `json:"port,omitempty"`
}

// isService reports whether a reference names a Service or a ServiceImport. Some manifests call the group of Services "core".
func (r reference) isService() bool {
	return r.Kind == "Service" && (r.Group == "" || r.Group == "core") || r.Kind == "ServiceImport" && r.Group == "multicluster.x-k8s.io"
}

// service returns the estate's name of the service that a route in a namespace refers to, or "" if it refers to something else.
func (r reference) service(namespace string) string {
	if !r.isService() {
		return ""
	}
	return r.Name + "." + cmp.Or(r.Namespace, namespace)
}

// outside reports whether a reference leaves a namespace.
func (r reference) outside(namespace string) bool {
	return r.Namespace != "" && r.Namespace != namespace
}

type rule struct {
	Matches     []match   `json:"matches"`
	Filters     []filter  `json:"filters"`
	BackendRefs []backend `json:"backendRefs"`
	Timeouts    struct {
		Request        *metav1.Duration `json:"request"`
		BackendRequest metav1.Duration  `json:"backendRequest"`
	} `json:"timeouts"`
	Retry              any `json:"retry"`
	SessionPersistence any `json:"sessionPersistence"`
}

type match struct {
	Path struct {
		Type  string `json:"type"`
		Value string `json:"value"`
	} `json:"path"`
	// Method is a string in an HTTPRoute, and an object with type, service and method in a GRPCRoute.
	Method      any          `json:"method"`
	Headers     []valueMatch `json:"headers"`
	QueryParams []valueMatch `json:"queryParams"`
}

type valueMatch struct {
	Type  string `json:"type"`
	Name  string `json:"name"`
	Value string `json:"value"`
}

type backend struct {
	reference
	Weight  *uint32  `json:"weight"`
	Filters []filter `json:"filters"`
}

type filter struct {
	Type                   string       `json:"type"`
	RequestHeaderModifier  headerFilter `json:"requestHeaderModifier"`
	ResponseHeaderModifier headerFilter `json:"responseHeaderModifier"`
	RequestRedirect        urlFilter    `json:"requestRedirect"`
	URLRewrite             urlFilter    `json:"urlRewrite"`
	RequestMirror          mirrorFilter `json:"requestMirror"`
	ExtensionRef           reference    `json:"extensionRef"`
}

type headerFilter struct {
	Set    []valueMatch `json:"set"`
	Add    []valueMatch `json:"add"`
	Remove []string     `json:"remove"`
}

type urlFilter struct {
	Scheme     string `json:"scheme"`
	Hostname   string `json:"hostname"`
	Port       uint32 `json:"port"`
	StatusCode uint32 `json:"statusCode"`
	Path       *struct {
		Type               string `json:"type"`
		ReplaceFullPath    string `json:"replaceFullPath"`
		ReplacePrefixMatch string `json:"replacePrefixMatch"`
	} `json:"path"`
}

type mirrorFilter struct {
	BackendRef reference `json:"backendRef"`
	Percent    *uint32   `json:"percent"`
	Fraction   *struct {
		Numerator   uint32 `json:"numerator"`
		Denominator uint32 `json:"denominator"`
	} `json:"fraction"`
}

// parentStatus is an entry of status.parents.
type parentStatus struct {
	ParentRef      reference          `json:"parentRef"`
	ControllerName string             `json:"controllerName"`
	Conditions     []metav1.Condition `json:"conditions"`
}
