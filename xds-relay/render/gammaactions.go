package render

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
)

// act makes a route do what a rule says, apart from the change of the path. gRPC clients have no filters.
func (f *refiner) act(route *routev3.Route, r catalog.Rule, lane string) error {
	envoy := f.view.Class == ClassEnvoy
	if envoy {
		route.RequestHeadersToAdd, route.RequestHeadersToRemove = addedHeaders(r.GetRequestHeaders()), r.GetRequestHeaders().GetRemove()
		route.ResponseHeadersToAdd, route.ResponseHeadersToRemove = addedHeaders(r.GetResponseHeaders()), r.GetResponseHeaders().GetRemove()
	}
	if envoy && r.GetRedirect() != nil {
		route.Action = &routev3.Route_Redirect{Redirect: redirect(r.GetRedirect(), f.port.GetNumber())}
		return nil
	}
	// gRPC callers need UNAVAILABLE for an invalid backend, and only 503 becomes that.
	invalid := int32(503)
	if envoy && !r.GRPC {
		invalid = 500
	}
	targets, hashHeader, err := f.gammaTargets(r, lane)
	if err != nil {
		return err
	}
	if len(targets) == 0 || r.GetRedirect() != nil {
		return f.fail(route, invalid, "the rule that matches the request has no valid backend: see the status of its route")
	}
	action := route.GetRoute()
	f.view.sendTo(action, targets, hashHeader)
	if only := targets[0]; len(targets) == 1 { // the action has only its name
		route.RequestHeadersToAdd = slices.Concat(only.RequestHeadersToAdd, route.RequestHeadersToAdd)
		route.RequestHeadersToRemove = slices.Concat(only.RequestHeadersToRemove, route.RequestHeadersToRemove)
		route.ResponseHeadersToAdd = slices.Concat(only.ResponseHeadersToAdd, route.ResponseHeadersToAdd)
		route.ResponseHeadersToRemove = slices.Concat(only.ResponseHeadersToRemove, route.ResponseHeadersToRemove)
	}
	if invalid == 500 && targets[len(targets)-1].GetName() == nowhere {
		action.ClusterNotFoundResponseCode = routev3.RouteAction_INTERNAL_SERVER_ERROR
	}
	if r.TimeoutMs != nil {
		f.view.limitDuration(action, time.Duration(r.GetTimeoutMs())*time.Millisecond)
	}
	if envoy {
		f.proxyAction(action, r, lane)
	}
	return nil
}

// proxyAction adds what only an Envoy does with the calls that it sends on. Like those of policies, mirrors copy no calls for lanes.
func (f *refiner) proxyAction(action *routev3.RouteAction, r catalog.Rule, lane string) {
	if limit := r.GetAttemptTimeoutMs(); limit > 0 {
		action.RetryPolicy = proto.CloneOf(cmp.Or(action.RetryPolicy, f.retries))
		action.RetryPolicy.PerTryTimeout = durationpb.New(time.Duration(limit) * time.Millisecond)
	}
	if host := r.GetRewrite().GetHostname(); host != "" {
		action.HostRewriteSpecifier = &routev3.RouteAction_HostRewriteLiteral{HostRewriteLiteral: host}
	}
	for _, m := range r.GetMirrors() {
		to := f.backend(m.GetService(), m.GetPort())
		if to == nil || lane != "" || m.GetPerMillion() == 0 {
			continue
		}
		f.mirror(action, destination{port: to.port}, &v1alpha1.Mirror{Service: m.GetService()})
		action.RequestMirrorPolicies[len(action.RequestMirrorPolicies)-1].RuntimeFraction.DefaultValue = &typev3.FractionalPercent{
			Numerator: m.GetPerMillion(), Denominator: typev3.FractionalPercent_MILLION,
		}
	}
}

// fail makes a route answer all calls with a status of HTTP. gRPC clients need the fault filter for that, as in refuseAll.
func (f *refiner) fail(route *routev3.Route, status int32, why string) error {
	if f.view.Class == ClassEnvoy {
		route.Action = &routev3.Route_DirectResponse{DirectResponse: &routev3.DirectResponseAction{Status: uint32(status), Body: inline("pentad: " + why + "\n")}}
		return nil
	}
	route.Action = &routev3.Route_Route{Route: &routev3.RouteAction{ClusterSpecifier: &routev3.RouteAction_Cluster{Cluster: nowhere}}}
	return injectFault(route, &v1alpha1.Fault{Percent: 100, Status: status})
}

// addedHeaders returns the headers that are set or added. Envoy would read a single % in a value as the start of a command.
func addedHeaders(c *modelpb.HeaderChanges) (all []*corev3.HeaderValueOption) {
	add := func(headers []*modelpb.Header, how corev3.HeaderValueOption_HeaderAppendAction) {
		for _, h := range headers {
			all = append(all, addHeader(h.GetName(), strings.ReplaceAll(h.GetValue(), "%", "%%"), how).GetAppend())
		}
	}
	add(c.GetSet(), overwrite)
	add(c.GetAdd(), corev3.HeaderValueOption_APPEND_IF_EXISTS_OR_ADD)
	return all
}

// redirect converts a redirect filter. called is the port that the caller used. The new URL gets the filter's port. If the filter sets only
// a scheme, the URL gets the scheme's default port. If it sets neither, the URL keeps the called port.
func redirect(r *modelpb.RouteRedirect, called uint32) *routev3.RedirectAction {
	action := &routev3.RedirectAction{HostRedirect: r.GetHostname(), ResponseCode: map[uint32]routev3.RedirectAction_RedirectResponseCode{
		301: routev3.RedirectAction_MOVED_PERMANENTLY, 302: routev3.RedirectAction_FOUND, 303: routev3.RedirectAction_SEE_OTHER,
		307: routev3.RedirectAction_TEMPORARY_REDIRECT, 308: routev3.RedirectAction_PERMANENT_REDIRECT,
	}[r.GetStatus()]}
	usual := uint32(80)
	if r.GetScheme() == "https" {
		usual = 443
	}
	port := cmp.Or(r.GetPort(), called)
	if r.GetScheme() != "" {
		action.SchemeRewriteSpecifier, port = &routev3.RedirectAction_SchemeRedirect{SchemeRedirect: r.GetScheme()}, cmp.Or(r.GetPort(), usual)
	}
	// Envoy keeps the port in the request's host, unless it replaces the host or the port is 80.
	if port != usual || r.GetHostname() == "" && called != 80 {
		action.PortRedirect = port
	}
	return action
}

// changePath lets a route of an Envoy change the path of its calls or redirects. A prefix has two routes: one for the path itself, and one for
// the paths below it. The prefix "/" has one, which matches an empty text.
func changePath(route *routev3.Route, change *modelpb.PathChange) {
	prefix := change.GetValue()
	if match := route.GetMatch(); match.GetPath() == "" {
		if prefix = strings.TrimSuffix(prefix, "/"); match.GetPrefix() != "" {
			prefix += "/"
		}
	}
	switch action, redirect := route.GetRoute(), route.GetRedirect(); {
	case action != nil && change.GetPrefix():
		action.PrefixRewrite = prefix
	case action != nil:
		action.RegexRewrite = &matcherv3.RegexMatchAndSubstitute{Pattern: &matcherv3.RegexMatcher{Regex: "^.+$"}, Substitution: change.GetValue()}
	case redirect != nil && !change.GetPrefix():
		redirect.PathRewriteSpecifier = &routev3.RedirectAction_PathRedirect{PathRedirect: change.GetValue()}
	case redirect != nil && prefix != "":
		redirect.PathRewriteSpecifier = &routev3.RedirectAction_PrefixRewrite{PrefixRewrite: prefix}
	}
}
