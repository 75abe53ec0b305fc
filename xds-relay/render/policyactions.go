package render

import (
	"cmp"
	_ "embed"
	"errors"
	"slices"
	"strings"
	"time"

	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	delayv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/common/fault/v3"
	faultv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/fault/v3"
	ratev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/tiers"
)

// Names of the filters that an Envoy has for policies. They are switched off, unless the first route of a request has a
// configuration for them.
const (
	filterRate     = "pentad.rate"
	filterDeadline = "pentad.deadline"
)

//go:embed deadline.lua
var deadlineScript string

// policyFilters returns these filters.
func policyFilters() ([]*hcmv3.HttpFilter, error) {
	rate, rateErr := filter(filterRate, &ratev3.LocalRateLimit{StatPrefix: "rate"})
	// Routes name the script. With a copy in each, every service would have an interpreter of its own.
	deadline, deadlineErr := filter(filterDeadline, &luav3.Lua{
		SourceCodes: map[string]*corev3.DataSource{filterDeadline: inline(deadlineScript)}, ClearRouteCache: wrapperspb.Bool(false),
	})
	if err := errors.Join(rateErr, deadlineErr); err != nil {
		return nil, err
	}
	rate.Disabled, deadline.Disabled = true, true
	return []*hcmv3.HttpFilter{rate, deadline}, nil
}

// enablePolicyFilters switches on the filters that a policy needs, for a route of a gateway's front. Envoy chooses the filters of a
// request before the front has chosen the service's own route.
func enablePolicyFilters(configs *map[string]*anypb.Any, policy *v1alpha1.ServicePolicySpec) (err error) {
	on := &routev3.FilterConfig{Config: &anypb.Any{}}
	if policy.Limits != nil && policy.Limits.CallsPerSecond > 0 {
		err = configure(configs, filterRate, on)
	}
	if policy.Timeouts != nil && policy.Timeouts.Request != nil || slices.ContainsFunc(policy.Routes, func(r v1alpha1.Route) bool { return r.Timeout != nil }) {
		err = errors.Join(err, configure(configs, filterDeadline, on))
	}
	return err
}

// proxyPolicy adds the rate limit to the routes of a port, and lets those with a timeout pass it on. gRPC clients do the latter by themselves.
func (f *refiner) proxyPolicy(host *routev3.VirtualHost) (err error) {
	for _, r := range host.GetRoutes() {
		if limit := r.GetRoute().GetMaxStreamDuration().GetMaxStreamDuration(); limit != nil && !refuses(r) {
			err = errors.Join(err, configure(&r.TypedPerFilterConfig, filterDeadline, &luav3.LuaPerRoute{
				Override: &luav3.LuaPerRoute_Name{Name: filterDeadline},
				FilterContext: &structpb.Struct{Fields: map[string]*structpb.Value{
					"ms": structpb.NewNumberValue(float64(max(1, limit.AsDuration().Milliseconds()))),
				}},
			}))
		}
	}
	policy := f.service.Policy
	if policy == nil || policy.Limits == nil || policy.Limits.CallsPerSecond == 0 {
		return err
	}
	rate := policy.Limits.CallsPerSecond
	limit := &ratev3.LocalRateLimit{
		StatPrefix: "rate",
		TokenBucket: &typev3.TokenBucket{
			MaxTokens: uint32(cmp.Or(policy.Limits.Burst, rate)), TokensPerFill: wrapperspb.UInt32(uint32(rate)), FillInterval: durationpb.New(time.Second),
		},
		FilterEnabled: &corev3.RuntimeFractionalPercent{DefaultValue: percent(100)}, FilterEnforced: &corev3.RuntimeFractionalPercent{DefaultValue: percent(100)},
		RateLimitedAsResourceExhausted: true,
	}
	if f.service.Marked != catalog.MarkedIgnored {
		f.view.limitMarkedApart(limit)
	}
	return errors.Join(err, configure(&host.TypedPerFilterConfig, filterRate, limit))
}

// configure adds the configuration of a filter to those of a route or a virtual host.
func configure(configs *map[string]*anypb.Any, filter string, config proto.Message) (err error) {
	if *configs == nil {
		*configs = map[string]*anypb.Any{}
	}
	(*configs)[filter], err = pack(config)
	return err
}

func percent(n int32) *typev3.FractionalPercent {
	return &typev3.FractionalPercent{Numerator: uint32(n), Denominator: typev3.FractionalPercent_HUNDRED}
}

// limitDuration replaces the limit of a whole call. 0 removes it.
func (v View) limitDuration(action *routev3.RouteAction, limit time.Duration) {
	if limit == 0 {
		action.Timeout, action.MaxStreamDuration = durationpb.New(0), nil
		return
	}
	if setDuration(action, limit); v.Class.isEnvoy() {
		action.Timeout = durationpb.New(0) // as in envoyRoutes
	}
}

// retry adds the retries of a policy to an action (for gRPC: gRFC A44).
func (f *refiner) retry(action *routev3.RouteAction, r *v1alpha1.Retries) {
	if r == nil || r.Count == 0 {
		return
	}
	var conditions []string
	var statuses []uint32
	for _, failure := range r.Failures() {
		switch failure {
		case v1alpha1.FailureUnavailable:
			conditions, statuses = append(conditions, "unavailable"), append(statuses, 502, 503)
			if f.retries != nil {
				conditions = append(conditions, "reset")
			}
		case v1alpha1.FailureResourceExhausted:
			conditions, statuses = append(conditions, "resource-exhausted"), append(statuses, 429)
		case v1alpha1.FailureInternal:
			conditions, statuses = append(conditions, "internal"), append(statuses, 500)
		}
	}
	if f.retries == nil { // xDS gives gRPC clients no budget, so they may at most double the load
		action.RetryPolicy = &routev3.RetryPolicy{RetryOn: strings.Join(conditions, ","), NumRetries: wrapperspb.UInt32(1)}
		return
	}
	policy := proto.CloneOf(f.retries)
	policy.RetryOn += ",retriable-status-codes," + strings.Join(conditions, ",")
	policy.NumRetries, policy.RetriableStatusCodes = wrapperspb.UInt32(uint32(r.Count)), statuses
	policy.RetryBackOff = nil // Envoy's default of 25 ms, as in gRPC
	action.RetryPolicy = policy
}

// mirror lets an Envoy send copies of calls. Their host ends with -shadow.
func (f *refiner) mirror(action *routev3.RouteAction, to destination, m *v1alpha1.Mirror) {
	if m == nil || !f.view.Class.isEnvoy() {
		return
	}
	// With this header, a network gateway would take the copy for a call to the service itself.
	copies := &routev3.RouteAction_RequestMirrorPolicy{
		RuntimeFraction:         &corev3.RuntimeFractionalPercent{DefaultValue: percent(m.Percent)},
		RequestHeadersMutations: []*mutationv3.HeaderMutation{{Action: &mutationv3.HeaderMutation_Remove{Remove: headerService}}},
	}
	switch lane := (pool{Choice: tiers.Choice{Lane: m.Lane}, mirror: true}); {
	case m.Service != "" && f.view.Class == ClassEnvoy:
		copies.Cluster = portName(m.Service, to.port)
	case m.Lane != "" && f.reach(lane, to) != tiers.ReachNone:
		copies.Cluster = lane.cluster(to)
		copies.RequestHeadersMutations = append(copies.RequestHeadersMutations, addHeader(v1alpha1.HeaderLane, m.Lane, overwrite))
	default:
		return
	}
	action.RequestMirrorPolicies = append(action.RequestMirrorPolicies, copies)
}

// injectFault adds a fault to a route (for gRPC: gRFC A33).
func injectFault(route *routev3.Route, f *v1alpha1.Fault) error {
	if f == nil {
		return nil
	}
	fault := &faultv3.HTTPFault{}
	if f.Delay != nil {
		fault.Delay = &delayv3.FaultDelay{
			FaultDelaySecifier: &delayv3.FaultDelay_FixedDelay{FixedDelay: durationpb.New(f.Delay.Duration)}, Percentage: percent(f.Percent),
		}
	}
	if f.Status != 0 {
		fault.Abort = &faultv3.FaultAbort{ErrorType: &faultv3.FaultAbort_HttpStatus{HttpStatus: uint32(f.Status)}, Percentage: percent(f.Percent)}
	}
	return configure(&route.TypedPerFilterConfig, filterFault, fault)
}
