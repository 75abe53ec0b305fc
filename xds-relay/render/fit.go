package render

import (
	"errors"
	"fmt"
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/internal/foundation/reason"
)

// A service that can't be rendered keeps its old routes, and would miss the next move of its shards. So routes that are too large leave
// out parts until they fit. They never leave out which cell owns a shard.

// maxBytes limits routes and endpoints. The rest of a record is left for the type URL and the first line of a bare form.
const maxBytes = feed.MaxValue - 1024

var (
	errTooManyRoutes = fmt.Errorf("more than %d routes", maxRefined)
	errTooManyBytes  = errors.New("more than 1 MiB of routes")
)

func tooLarge(err error) bool {
	return errors.Is(err, errTooManyRoutes) || errors.Is(err, errTooManyBytes)
}

// encodeRoutes is like encode, but fails with errTooManyBytes before it takes memory for a result that is too large.
func encodeRoutes(typeURL, name string, m proto.Message, needs ...Name) (Resource, error) {
	if proto.Size(m) > maxBytes {
		return Resource{}, errTooManyBytes
	}
	return encode(typeURL, name, m, needs...)
}

// omission is a set of parts that routes leave out. Callers miss those with the lower bits less.
type omission uint8

const (
	// omitMarked refuses the calls of a load test.
	omitMarked omission = 1 << iota
	// omitFreeze sends the writes of frozen shards to their cell, as a data plane with older routes does.
	omitFreeze
	omitLanes
	omitShift
	omitRules
	omitPolicy

	omitAll = omitPolicy<<1 - 1
)

func (o omission) has(part omission) bool { return o&part != 0 }

// routeJob has all that the routes of one port depend on.
type routeJob struct {
	view    View
	service *catalog.Service
	port    int
	cells   []cellRendering
	pools   pools
	// dubbo asks for the routes of Envoy's generic_proxy.
	dubbo bool
}

// routes renders the routes of each port. They depend on ports, policy, shift and pools. With units, they also depend on the ownership map,
// and on how well the view can reach each cell.
func routes(s *catalog.Service, cells []cellRendering, all pools, v View) (_ []Resource, found troubles, _ error) {
	b := builder{}
	if all.leftOut > 0 {
		found.reduced = fmt.Sprintf("the %d lanes after %q get no calls, because a service may have %d", all.leftOut, all.lanes[maxLanes-1], maxLanes)
	}
	for i := range s.Ports {
		for _, job := range (routeJob{view: v, service: s, port: i, cells: cells, pools: all}).forms() {
			resource, now, err := job.fit()
			b.add(resource, err)
			found.add(now)
		}
	}
	resources, err := b.done(s)
	return resources, found, err
}

// forms returns a job for each resource with routes that the port has.
func (j routeJob) forms() []routeJob {
	if class := j.view.Class; !class.isEnvoy() || class == ClassGateway || !mayBeRPC(j.service.Ports[j.port]) {
		return []routeJob{j}
	}
	dubbo := j
	dubbo.dubbo = true
	return []routeJob{dubbo, j}
}

// fit leaves out one part after another until the routes fit. Then it takes back the parts that weren't in the way.
func (j routeJob) fit() (Resource, troubles, error) {
	resource, found, err := j.render(0)
	if !tooLarge(err) {
		return resource, found, err
	}
	cause := fmt.Sprintf("port %s would have %v%s", j.service.Ports[j.port].GetName(), err, when(j.dubbo, " for Dubbo"))
	var without omission
	var parts []omission
	for part := omitMarked; part <= omitPolicy && tooLarge(err); part <<= 1 {
		if j.effect(part) != "" {
			without, parts = without|part, append(parts, part)
			resource, found, err = j.render(without)
		}
	}
	if tooLarge(err) && j.service.Units != nil { // CheckSize prevents this, but an older server may have admitted the Unitization
		s, units := *j.service, *j.service.Units
		units.Refused = fmt.Sprintf("%s: use fewer than %d cells in Unitization %s", cause, len(units.Cells), units.Unitization)
		s.Units, j.service = &units, &s
		return j.render(omitAll)
	}
	if err != nil {
		return resource, found, err
	}
	effects := j.effect(parts[len(parts)-1])
	for _, part := range slices.Backward(parts[:len(parts)-1]) {
		if with, now, err := j.render(without &^ part); err == nil {
			resource, found, without = with, now, without&^part
		} else {
			effects += ", and " + j.effect(part)
		}
	}
	found.add(troubles{reduced: fmt.Sprintf("%s, because %s: use fewer lanes, routes or subsets%s", effects, cause,
		when(j.service.Units != nil, ", fewer reads, or longer ranges of shards"))})

	found.loadTestRefused = without.has(omitMarked)
	if without.has(omitShift) {
		found.ignoredShift = j.service.Shift.Name
	}
	return resource, found, nil
}

// effect says what happens without a part. It is empty if the routes have no such part.
func (j routeJob) effect(part omission) string {
	switch s := j.service; {
	case part == omitMarked && j.view.hasTwins(s) && !j.dubbo:
		return reason.LoadTestRefusedText
	case part == omitFreeze && s.Units != nil && slices.ContainsFunc(s.Units.Ranges, func(r catalog.Range) bool { return r.Frozen }):
		return "only guards and stores refuse the writes of frozen shards"
	case part == omitLanes && len(j.pools.lanes) > 0:
		return "lanes get no calls"
	case part == omitShift && s.Shift != nil:
		return reason.ShiftIgnoredText(s.Shift.Name)
	case part == omitRules && (s.Routes != nil || s.Policy != nil && len(s.Policy.Routes) > 0):
		return "the routes of the policy and of the Gateway API are ignored"
	case part == omitPolicy && s.Policy != nil:
		return "the policy's weights of subsets and centers, retries, hashHeader and importance are ignored"
	}
	return ""
}

// render renders the routes without some parts.
func (j routeJob) render(without omission) (Resource, troubles, error) {
	s := *j.service
	if without.has(omitMarked) && s.Marked == catalog.MarkedApart {
		s.Marked = catalog.MarkedRefused
	}
	if without.has(omitLanes) {
		j.pools.lanes = nil
	}
	if without.has(omitShift) {
		s.Shift = nil
	}
	if without.has(omitRules) {
		s.Routes = nil
	}
	s.Policy, j.service = without.from(s.Policy), &s
	var found troubles
	config := plainRoutes(&s, s.Ports[j.port])
	if j.view.hasUnits(&s) {
		var err error
		if config, err = unitRoutes(j, without); err != nil {
			return Resource{}, found, err
		}
		found.refused = s.Units.Refused
	}
	f := &refiner{view: j.view, service: &s, port: s.Ports[j.port], pools: j.pools, importances: map[*routev3.Route]int32{}}
	finish := f.httpRoutes
	if j.dubbo {
		finish = f.dubboRoutes
	}
	resource, err := finish(config)
	found.reduced = f.reduced
	return resource, found, err
}

// from returns what is left of a policy.
func (o omission) from(policy *v1alpha1.ServicePolicySpec) *v1alpha1.ServicePolicySpec {
	if policy == nil {
		return nil
	}
	rest := *policy
	if o.has(omitRules) {
		rest.Routes = nil
	}
	if o.has(omitPolicy) {
		rest.Split, rest.Weights, rest.Retries, rest.HashHeader, rest.Importance = nil, nil, nil, "", 0
	}
	return &rest
}
