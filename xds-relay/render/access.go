package render

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	rbacfilterv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/route"
)

// The instances of a service check who calls them. This file renders their rules, and accesstls.go the TLS of both sides.

const (
	// TypeFilter is the type of the access rules for an Envoy: the configuration of one filter (ECDS).
	TypeFilter = "type.googleapis.com/envoy.config.core.v3.TypedExtensionConfig"
	// accessPrefix and the name of a service are the name of its access rules. The names of its other routes contain no slash.
	accessPrefix = "access/"
	// filterAccess is the filter with the rules in a gRPC server or a network gateway.
	filterAccess = "pentad.access"
	// hostWithTLS is the name of the virtual host in a gRPC server's rules while callers use TLS.
	hostWithTLS = "mutual-tls"
)

// accessRules renders what the instances of a service request: a filter for Envoy, routes for a gRPC server, and nothing for other
// classes. The revoked workloads match no rule.
func (v View) accessRules(service string, access *v1alpha1.Access, revoked []string) ([]Resource, error) {
	if v.Class != ClassEnvoy && v.Class != ClassGRPC {
		return nil, nil
	}
	// Package bootstrap knows these prefixes, by which Envoy names its counters and its verdict on a request.
	config := &rbacfilterv3.RBAC{RulesStatPrefix: "access.", ShadowRulesStatPrefix: "access."}
	// Every mode refuses a forged headerCaller.
	config.Rules = v.allowed([]v1alpha1.AccessRule{{Callers: []string{v1alpha1.Anyone}}}, nil)
	switch {
	case access.Mode == v1alpha1.AccessOpen, access.Mode == v1alpha1.AccessReport && v.Class == ClassGRPC:
	case access.Mode == v1alpha1.AccessReport:
		config.ShadowRules = v.allowed(access.Allow, revoked)
	default:
		config.Rules = v.allowed(access.Allow, revoked)
	}
	name := accessPrefix + service
	if v.Class == ClassEnvoy {
		r, err := accessFilter(name, config)
		return []Resource{r}, err
	}
	packed, packErr := pack(&rbacfilterv3.RBACPerRoute{Rbac: &rbacfilterv3.RBAC{Rules: config.Rules}})
	routes := serverRoutes(name)
	host := routes.GetVirtualHosts()[0]
	host.Routes[0].TypedPerFilterConfig = map[string]*anypb.Any{filterAccess: packed}
	if access.Mode != v1alpha1.AccessOpen {
		host.Name = hostWithTLS
	}
	r, err := encode(TypeRoute, name, routes)
	return []Resource{r}, errors.Join(packErr, err)
}

func accessFilter(name string, config *rbacfilterv3.RBAC) (Resource, error) {
	packed, err := pack(config)
	if err != nil {
		return Resource{}, err
	}
	return encode(TypeFilter, name, &corev3.TypedExtensionConfig{Name: name, TypedConfig: packed})
}

// noRules refuses every call. Package bootstrap knows the name of its policy, and tells callers the reason.
func noRules() *rbacfilterv3.RBAC {
	return &rbacfilterv3.RBAC{Rules: &rbacv3.RBAC{Action: rbacv3.RBAC_DENY, Policies: map[string]*rbacv3.Policy{"no-rules": {
		Principals:  []*rbacv3.Principal{{Identifier: &rbacv3.Principal_Any{Any: true}}},
		Permissions: []*rbacv3.Permission{{Rule: &rbacv3.Permission_Any{Any: true}}},
	}}}}
}

// allowed converts the rules. The result refuses every call that none of them allows.
func (v View) allowed(rules []v1alpha1.AccessRule, revoked []string) *rbacv3.RBAC {
	all := &rbacv3.RBAC{Action: rbacv3.RBAC_ALLOW, Policies: map[string]*rbacv3.Policy{}}
	for i, rule := range rules {
		if v.Class == ClassGRPC && len(rule.Methods) > 0 && !slices.Contains(rule.Methods, "POST") {
			continue
		}
		all.Policies["allow-"+strconv.Itoa(i)] = &rbacv3.Policy{
			Principals: v.callers(rule.Callers, revoked), Permissions: []*rbacv3.Permission{v.requests(rule)},
		}
	}
	return all
}

// callers matches the calls of these callers: direct ones by their certificate, and those that the cluster's gateway forwards by
// headerCaller. No other call with this header matches, so applications can rely on it.
func (v View) callers(names, revoked []string) []*rbacv3.Principal {
	direct := negated(withHeader(presence(headerCaller, true)))
	all := []*rbacv3.Principal{allOf(direct, oneOf(names, revoked, v.certified))}
	if v.gateway != "" {
		all = append(all, allOf(v.certified(v.gateway), oneOf(names, revoked, v.forwarded)))
	}
	return all
}

// oneOf matches these entries of callers. Of the revoked workloads, it names only those that it would match otherwise.
func oneOf(names, revoked []string, is func(entry string) *rbacv3.Principal) *rbacv3.Principal {
	if slices.Contains(names, v1alpha1.Anyone) {
		return &rbacv3.Principal{Identifier: &rbacv3.Principal_Any{Any: true}}
	}
	var all []*rbacv3.Principal
	for _, name := range names {
		ids := []*rbacv3.Principal{is(name)}
		for _, other := range revoked {
			if includes(name, other) {
				ids = append(ids, negated(is(other)))
			}
		}
		all = append(all, allOf(ids...))
	}
	return &rbacv3.Principal{Identifier: &rbacv3.Principal_OrIds{OrIds: &rbacv3.Principal_Set{Ids: all}}}
}

func (v View) certified(entry string) *rbacv3.Principal {
	return &rbacv3.Principal{Identifier: &rbacv3.Principal_Authenticated_{Authenticated: &rbacv3.Principal_Authenticated{PrincipalName: v.identity(entry)}}}
}

func (v View) forwarded(entry string) *rbacv3.Principal {
	return withHeader(&routev3.HeaderMatcher{Name: headerCaller, HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{StringMatch: v.identity(entry)}})
}

func withHeader(h *routev3.HeaderMatcher) *rbacv3.Principal {
	return &rbacv3.Principal{Identifier: &rbacv3.Principal_Header{Header: h}}
}

func negated(id *rbacv3.Principal) *rbacv3.Principal {
	return &rbacv3.Principal{Identifier: &rbacv3.Principal_NotId{NotId: id}}
}

func allOf(ids ...*rbacv3.Principal) *rbacv3.Principal {
	if len(ids) == 1 {
		return ids[0]
	}
	return &rbacv3.Principal{Identifier: &rbacv3.Principal_AndIds{AndIds: &rbacv3.Principal_Set{Ids: ids}}}
}

// includes reports whether an entry of callers stands for a workload.
func includes(entry, workload string) bool {
	parts := strings.Split(workload, "/")
	entry, below := strings.CutSuffix(entry, "/**")
	want := strings.Split(entry, "/")
	if below && len(parts) > len(want) {
		parts = parts[:len(want)]
	} else if below {
		return false
	}
	return slices.EqualFunc(want, parts, func(want, part string) bool { return want == "*" || want == part })
}

// identity matches the SPIFFE IDs for which an entry of callers or servers stands.
func (v View) identity(entry string) *matcherv3.StringMatcher {
	id := "spiffe://" + v.TrustDomain + "/" + entry
	if !strings.Contains(id, "*") {
		return equalTo(id)
	}
	if above, ok := strings.CutSuffix(id, "**"); ok && !strings.Contains(above, "*") {
		return beginningWith(above)
	}
	// These classes of ASCII characters compile to less than [^/] and a dot do.
	pattern := strings.NewReplacer(`\*\*`, `[!-~]+`, `\*`, `[!-.0-~]+`).Replace(regexp.QuoteMeta(id))
	return &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_SafeRegex{SafeRegex: &matcherv3.RegexMatcher{Regex: pattern}}}
}

func beginningWith(prefix string) *matcherv3.StringMatcher {
	return &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Prefix{Prefix: prefix}}
}

// requests matches the paths and methods of a rule.
func (v View) requests(rule v1alpha1.AccessRule) *rbacv3.Permission {
	header := func(h *routev3.HeaderMatcher) *rbacv3.Permission {
		return &rbacv3.Permission{Rule: &rbacv3.Permission_Header{Header: h}}
	}
	either := func(rules []*rbacv3.Permission) *rbacv3.Permission {
		return &rbacv3.Permission{Rule: &rbacv3.Permission_OrRules{OrRules: &rbacv3.Permission_Set{Rules: rules}}}
	}
	var all, paths, methods []*rbacv3.Permission
	for _, path := range rule.Paths {
		for _, match := range []*matcherv3.StringMatcher{equalTo(path), beginningWith(path + "/")} {
			paths = append(paths, &rbacv3.Permission{Rule: &rbacv3.Permission_UrlPath{
				UrlPath: &matcherv3.PathMatcher{Rule: &matcherv3.PathMatcher_Path{Path: match}},
			}})
		}
	}
	if len(paths) > 0 {
		all = append(all, either(paths))
	}
	if v.Class.isEnvoy() && len(rule.Paths)+len(rule.Methods) > 0 {
		// The application might take these requests for others, with another path or method.
		var odd []*rbacv3.Permission
		for _, name := range route.OverrideHeaders() {
			odd = append(odd, header(presence(name, true)))
		}
		for _, method := range rule.Methods {
			methods = append(methods, header(exactly(":method", method)))
		}
		if len(methods) > 0 {
			all, odd = append(all, either(methods)), append(odd, header(matching(":path", route.OverridingTarget)))
		}
		all = append(all, header(matching(":path", route.PlainTarget)), &rbacv3.Permission{Rule: &rbacv3.Permission_NotRule{NotRule: either(odd)}})
	}
	if len(all) == 0 {
		return &rbacv3.Permission{Rule: &rbacv3.Permission_Any{Any: true}}
	}
	return &rbacv3.Permission{Rule: &rbacv3.Permission_AndRules{AndRules: &rbacv3.Permission_Set{Rules: all}}}
}
