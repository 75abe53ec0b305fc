package render

import (
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/unitization/route"
)

// headerKeyless is how a gateway's front marks a preflight or a declared read that has no key. A request with a bad key doesn't get it.
const headerKeyless = "x-pentad-keyless"

//go:embed gatewaykeys.lua
var keysScript string

// keyless returns the route of a gateway for requests with headerKeyless, if any. It leaves out cells without shards, so a switchover or a
// drain moves these requests too. Other data planes have no such route: they can't tell a read without a key from a forgotten shard.
func (t *unitTable) keyless() []*routev3.Route {
	if t.view.Class != ClassGateway || t.service.Units.Shards == 1 {
		return nil
	}
	active := map[string]bool{}
	for _, r := range t.service.Units.Ranges {
		for _, cell := range r.Cells {
			active[cell] = true
		}
	}
	to := t.view.nearest(slices.DeleteFunc(slices.Clone(t.cells), func(c cellRendering) bool { return !active[c.cell.Name] }), t.port)
	if to == nil {
		return nil
	}
	r := t.route(anyPath(), presence(headerKeyless, true), way{cluster: t.clusterOf(to.cell)})
	r.RequestHeadersToRemove = append(r.RequestHeadersToRemove, headerKeyless)
	return []*routev3.Route{r}
}

// preflight matches the same requests as route.Preflight.
func preflight() *routev3.RouteMatch {
	overriding, body := matching(":path", route.OverridingTarget), matching("content-length", "0?")
	overriding.InvertMatch, body.TreatMissingHeaderAsEmpty = true, true
	match := also(anyPath(), exactly(":method", "OPTIONS"), matching(":path", "[!-~]*"), overriding, body)
	present, absent := route.PreflightHeaders()
	for i, name := range append(present, absent...) {
		match.Headers = append(match.Headers, presence(name, i < len(present)))
	}
	return match
}

// formFields returns the fields that keysScript needs in the Lua table of a Unitization whose keys aren't decimal.
func formFields(key *v1alpha1.ShardingKey) string {
	if key.Form == "" {
		return ""
	}
	return fmt.Sprintf(", form = %s, spelling = %s", luaString(string(key.Form)), luaString(inJSON(route.Form(key.Form).Description())))
}

// readTables returns the Lua tables with which keysScript finds preflights and reads. The reads of a service are one string, because LuaJIT
// limits the number of tables in a script.
func readTables(services []catalog.Public) string {
	var out strings.Builder
	list := func(name string, headers []string) {
		fmt.Fprintf(&out, "local %s = {\"%s\"}\n", name, strings.Join(headers, `", "`))
	}
	present, absent := route.PreflightHeaders()
	list("preflight_has", present)
	list("preflight_lacks", absent)
	list("override_headers", route.OverrideHeaders())
	out.WriteString("local reads = {\n")
	for _, s := range services {
		if s.Spec == nil || s.Spec.Key == nil {
			continue
		}
		for _, binding := range s.Spec.Services {
			if binding.Name == s.Service && len(binding.Reads) > 0 {
				fmt.Fprintf(&out, "[%s] = %s,\n", luaString(s.Service), luaString(readPatterns(binding.Reads)))
			}
		}
	}
	out.WriteString("}\n")
	return out.String()
}

// luaMagic matches the characters that have a meaning in Lua's patterns (reference manual 5.1, section 5.4.1).
var luaMagic = regexp.MustCompile(`[\^$()%.\[\]*+?-]`)

// readPatterns returns the kind of each read and a Lua pattern for its paths, all separated by spaces. A kind is a method, websocket or rpc.
func readPatterns(reads []string) string {
	var words []string
	stars := strings.NewReplacer("%*%*", ".*", "%*", "[^/]+")
	for _, entry := range reads {
		kind, path := "rpc", entry
		if read, ok := route.ParseHTTPRead(entry); ok {
			kind, path = strings.Replace(read.Method, route.WebSocket, "websocket", 1), read.Path
		} else if _, err := route.CompileMethods([]string{entry}); err != nil || strings.ContainsFunc(entry, func(c rune) bool { return c <= ' ' }) {
			continue
		}
		words = append(words, kind, "^"+stars.Replace(luaMagic.ReplaceAllString(path, "%$0"))+"$")
	}
	return strings.Join(words, " ")
}
