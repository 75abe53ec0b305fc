package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Gaps returns a sentence for each view that can't follow all of a policy. It names the fields, and says what the view does instead. units
// says whether the service is bound to units.
func Gaps(policy *v1alpha1.ServicePolicySpec, units bool) []string {
	limits := cmp.Or(policy.Limits, &v1alpha1.Limits{})
	inRoutes := func(field string, uses func(v1alpha1.Route) bool) string {
		if i := slices.IndexFunc(policy.Routes, uses); i >= 0 {
			return fmt.Sprintf("routes[%d].%s", i, field)
		}
		return ""
	}
	mirror := inRoutes("mirror", func(r v1alpha1.Route) bool { return r.Mirror != nil })
	splits := len(policy.Split) > 1 || len(policy.Weights) > 1 || slices.ContainsFunc(policy.Routes, func(r v1alpha1.Route) bool { return len(r.Split) > 1 })
	raisesImportance := policy.Importance > v1alpha1.MostImportant ||
		slices.ContainsFunc(policy.Routes, func(r v1alpha1.Route) bool { return r.Importance > v1alpha1.MostImportant })
	// MOSN, Dubbo and TCP get only the usual cluster of a port, whose endpoints follow the split.
	unrouted := []string{
		when(len(policy.Weights) > 0, "weights"), when(len(policy.Routes) > 0, "routes"), when(policy.HashHeader != "", "hashHeader"),
		when(policy.Retries != nil, "retries"), when(policy.Outliers != nil, "outliers"), when(policy.Importance != 0, "importance"),
		when(policy.Capacity != nil, "the weights and drops of TrafficShifts"),
	}
	evenly := when(len(policy.Split) > 1, "divides calls evenly among the instances of all subsets with a weight above 0")
	var all []string
	add := func(view string, gaps ...string) {
		if text := join(", and ", gaps...); text != "" {
			all = append(all, view+": "+text)
		}
	}
	if units {
		add("every view, because the service has units",
			ignores(when(len(policy.Weights) > 0, "weights"), inRoutes("match.path.regex with its route", func(r v1alpha1.Route) bool {
				return r.Match.Path != nil && r.Match.Path.Regex != ""
			})),
			when(hasRetries(policy), "repeats only declared reads"), when(mirror != "", "mirrors only declared reads"))
	}
	add(ClassGRPC.String(),
		ignores(mirror, when(limits.Connections > 0, "limits.connections"), when(limits.CallsPerSecond > 0, "limits.callsPerSecond")),
		when(mostRetries(policy) > 1 || hasRetries(policy) && limits.RetryPercent > 0, "has no budget of retries, so it repeats a call at most once"),
		when(raisesImportance, "drops calls by their importance, but can't write it into their header for guards"),
		when(policy.HashHeader != "", "ignores hashHeader in Node and in the C core 1.51"),
		when(policy.HashHeader != "" && splits, "chooses subset and center for each call, and only the instance by hashHeader"))
	add(ClassGateway.String(), ignores(inRoutes("mirror.service", func(r v1alpha1.Route) bool { return r.Mirror != nil && r.Mirror.Service != "" })))
	add(ClassEnvoy.String()+" for Dubbo and TCP",
		ignores(join(", ", unrouted...), when(limits.Calls > 0, "limits.calls"), when(limits.CallsPerSecond > 0, "limits.callsPerSecond")), evenly)
	add(ClassMOSN.String(), ignores(join(", ", unrouted...), when(policy.Limits != nil, "limits"),
		when(policy.EndpointsPerCaller > 0, "endpointsPerCaller")), evenly)
	return append(all, accessGaps(policy)...)
}

// when returns a text if a condition holds, and otherwise an empty one.
func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

// join joins the texts that aren't empty.
func join(separator string, texts ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return text == "" }), separator)
}

func ignores(fields ...string) string {
	list := join(", ", fields...)
	return when(list != "", "ignores "+list)
}
