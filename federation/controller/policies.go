package controller

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/survey"
)

// policyFacts holds everything that the conditions of policies follow from.
type policyFacts struct {
	// Stored objects are immutable, so their pointers identify their versions.
	policies    []*v1alpha1.ServicePolicy
	units       []*v1alpha1.Unitization
	unreachable map[string]Unreachable
	// serving is nil if the condition Served isn't reported.
	serving *survey.Serving
}

func (f policyFacts) equal(o policyFacts) bool {
	return slices.Equal(f.policies, o.policies) && slices.Equal(f.units, o.units) && maps.Equal(f.unreachable, o.unreachable) &&
		reflect.DeepEqual(f.serving, o.serving)
}

// policyObserver observes policies again only after their facts have changed, because an estate may have thousands.
type policyObserver struct {
	planes   v1alpha1.DataPlanes
	reporter *reporter
	last     policyFacts
	open     []observation
}

// observe returns the observations of policies that the reporter still needs.
func (p *policyObserver) observe(now time.Time, lookup v1alpha1.Lookup, unreachable map[string]Unreachable, serving *survey.Serving) []observation {
	policies := slices.AppendSeq(make([]*v1alpha1.ServicePolicy, 0, len(p.last.policies)), lookup.Policies())
	all := p.open
	if facts := (policyFacts{policies, slices.Collect(lookup.Unitizations()), unreachable, serving}); !facts.equal(p.last) {
		p.last, all = facts, append(reachability(lookup, unreachable), reviews(lookup, p.planes)...)
		if serving != nil {
			all = append(all, servedPolicies(lookup, *serving)...)
		}
	}
	p.open = nil
	for _, o := range all {
		if p.reporter.Needs(now, o) {
			p.open = append(p.open, o)
		}
	}
	return p.open
}
