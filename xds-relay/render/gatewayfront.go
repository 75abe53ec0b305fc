package render

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
)

// frontName names the scope and the routes of the front. No service has this name.
const frontName = "_front"

// headerWantedLane keeps the lane that a request from outside asks for, until the front has checked the caller's address.
const headerWantedLane = "pentad-wanted-lane"

//go:embed gatewayfront.lua
var frontScript string

// Front renders the routes with which gateways find the service and the shard of a request, and their scope. They depend only on what
// is declared and on the load test, so a switchover doesn't change them.
func Front(services []catalog.Public) ([]Resource, error) {
	verify, verifyErr := pack(&jwtv3.PerRouteConfig{RequirementSpecifier: &jwtv3.PerRouteConfig_RequirementName{RequirementName: tokenRule}})
	byHost, keyed := map[string][]*routev3.Route{}, map[string]*v1alpha1.UnitizationSpec{}
	for _, s := range services {
		// The script reads the route's name, and replaces the route. The response is sent only if the script fails.
		name, filters := s.Service, map[string]*anypb.Any{}
		if err := enablePolicyFilters(&filters, s.Policy); err != nil {
			return nil, err
		}
		if s.Spec != nil && s.Spec.Key != nil {
			name, keyed[s.Unitization] = name+" "+s.Unitization, s.Spec
			if slices.ContainsFunc(s.Spec.KeySources, func(source v1alpha1.KeySource) bool { return source.Claim != "" }) {
				filters[filterTokens] = verify
			}
		}
		for _, path := range s.Policy.Gateway.AllPaths() {
			r := &routev3.Route{Name: name, Match: below(path), Action: respond(500, ""), TypedPerFilterConfig: filters, Metadata: allowedSpellings(s)}
			for _, host := range s.Policy.Gateway.Hosts {
				byHost[host] = append(byHost[host], r)
			}
		}
	}
	tables := keyTables(keyed) + laneTable(services) + readTables(services) + markTables(services)
	script, scriptErr := pack(&luav3.LuaPerRoute{Override: &luav3.LuaPerRoute_SourceCode{SourceCode: inline(tables + keysScript + markScript + frontScript)}})
	config := &routev3.RouteConfiguration{
		Name: frontName, IgnorePortInHostMatching: true, TypedPerFilterConfig: map[string]*anypb.Any{filterFront: script},
	}
	unknown := &routev3.Route{Match: anyPath(), Action: respond(404, "pentad: no service has this host and path\n")}
	for _, host := range append(slices.Sorted(maps.Keys(byHost)), "*") {
		routes := byHost[host]
		slices.SortStableFunc(routes, func(a, b *routev3.Route) int {
			return cmp.Compare(len(b.GetMatch().GetPathSeparatedPrefix()), len(a.GetMatch().GetPathSeparatedPrefix()))
		})
		config.VirtualHosts = append(config.VirtualHosts, &routev3.VirtualHost{Name: host, Domains: []string{host}, Routes: append(routes, unknown)})
	}
	b := builder{err: errors.Join(verifyErr, scriptErr)}
	b.add(encode(TypeRoute, frontName, config))
	b.add(scope(frontName, frontName))
	return b.resources, b.err
}

// below matches a path and all below it.
func below(path string) *routev3.RouteMatch {
	if path == "/" {
		return anyPath()
	}
	return &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_PathSeparatedPrefix{PathSeparatedPrefix: path}}
}

func respond(status uint32, body string) *routev3.Route_DirectResponse {
	action := &routev3.DirectResponseAction{Status: status}
	if body != "" {
		action.Body = inline(body)
	}
	return &routev3.Route_DirectResponse{DirectResponse: action}
}

func inline(text string) *corev3.DataSource {
	return &corev3.DataSource{Specifier: &corev3.DataSource_InlineString{InlineString: text}}
}

// keyTables returns the Lua table from which frontScript takes the rules of each Unitization.
func keyTables(specs map[string]*v1alpha1.UnitizationSpec) string {
	var out strings.Builder
	out.WriteString("local unitizations = {\n")
	for _, name := range slices.Sorted(maps.Keys(specs)) {
		spec := specs[name]
		fmt.Fprintf(&out, "[%s] = {shards = %d, skip = %d, sources = {\n", luaString(name), spec.Shards, spec.Key.SkipDigits)
		var titles []string
		source := func(kind, name string) {
			if name == "" {
				return
			}
			titles = append(titles, "the "+kind+" "+inJSON(name))
			fmt.Fprintf(&out, "  {kind = %s, name = %s, title = %s", luaString(kind), luaString(name), luaString(titles[len(titles)-1]))
			if kind == "path" {
				out.WriteString(", before = {")
				for _, segment := range strings.Split(strings.TrimSuffix(name, v1alpha1.KeySegment), "/")[1:] {
					out.WriteString(luaString(strings.ToLower(segment)) + ",")
				}
				out.WriteString("}")
			}
			out.WriteString("},\n")
		}
		source("header", spec.Key.Header)
		for _, s := range spec.KeySources {
			source("cookie", s.Cookie)
			source("query", s.Query)
			source("path", s.Path)
			source("claim", s.Claim)
		}
		fmt.Fprintf(&out, "}, missing = %s, overrides = {", luaString("the request needs the key of its user in "+strings.Join(titles, " or ")))
		for _, o := range spec.Overrides {
			fmt.Fprintf(&out, "[%s]=%d,", luaString(o.Key), o.Shard)
		}
		out.WriteString("}" + formFields(spec.Key) + reservedField(spec.ReservedKeys) + "},\n")
	}
	out.WriteString("}\n")
	return out.String()
}

// laneTable returns the Lua table with the ranges of addresses that may choose a lane, by service. A range is its version of IP, a colon,
// and its bits.
func laneTable(services []catalog.Public) string {
	var out strings.Builder
	out.WriteString("local lanes_from = {\n")
	for _, s := range services {
		if len(s.Policy.Gateway.LanesFrom) == 0 {
			continue
		}
		fmt.Fprintf(&out, "[%s] = {", luaString(s.Service))
		for _, text := range s.Policy.Gateway.LanesFrom {
			if from, err := netip.ParsePrefix(text); err == nil {
				bits := []byte("6:")
				if from.Addr().Is4() {
					bits = []byte("4:")
				}
				for _, b := range from.Addr().AsSlice() {
					bits = fmt.Appendf(bits, "%08b", b)
				}
				fmt.Fprintf(&out, `"%s",`, bits[:2+from.Bits()])
			}
		}
		out.WriteString("},\n")
	}
	out.WriteString("}\n")
	return out.String()
}

// inJSON escapes a text for a string in JSON.
func inJSON(text string) string {
	quoted, _ := json.Marshal(text) // strings can always be encoded
	return string(quoted[1 : len(quoted)-1])
}

// luaString returns a Lua literal for any bytes. Lua 5.1 has decimal escapes (reference manual, section 2.1).
func luaString(text string) string {
	out := []byte{'"'}
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			out = fmt.Appendf(out, `\%03d`, c)
		} else {
			out = append(out, c)
		}
	}
	return string(append(out, '"'))
}
