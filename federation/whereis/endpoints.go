package whereis

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

const (
	// DefaultLimit is how many services or endpoints a page has, unless the request says otherwise.
	DefaultLimit = 500
	// MaxLimit is the largest page.
	MaxLimit = 5000
)

// endpoint is an endpoint in a cluster, with its state and the reason for it.
type endpoint struct {
	of *member
	catalog.Endpoint
	unit  string
	names []string // of its ports
	ports []uint16
	// refused says why the cluster may not publish it. Empty: it may.
	refused string
	// ambiguous is true if a pod of another cluster may have its address.
	ambiguous bool
	// withoutCell is true if its unit has no cell in its cluster.
	withoutCell bool
	// inside is the Registry whose cutover moves calls away from it.
	inside string
	state  string
	why    string
	// own says that the reason is its own, and not that of all endpoints in its cluster.
	own bool
}

// endpointsOf judges the endpoints of one export.
func (s *service) endpointsOf(m *member, export catalog.Export) (all []*endpoint) {
	var served map[string]string
	if s.merged != nil {
		served = export.ServedAs(s.merged.Ports)
	}
	for _, slice := range export.Slices {
		names, none := make([]string, len(slice.PortNames())), true
		for i, name := range slice.PortNames() {
			names[i] = cmp.Or(served[name], name)
			none = none && served[name] == ""
		}
		for e, ports := range slice.Whole() {
			one := &endpoint{
				of: m, Endpoint: e, unit: slice.UnitOf(e.Details), names: names, ports: ports, ambiguous: export.Ambiguous(e.Address),
			}
			if export.Bounds != nil {
				one.refused = export.Bounds.Unused(s.name, e.Address)
			}
			one.withoutCell = s.lacksCell(one.unit, m.Cluster)
			s.mark(one)
			one.judge(none && s.merged != nil)
			all = append(all, one)
		}
	}
	return all
}

// lacksCell reports whether the service is bound to units, and an endpoint's unit has no cell in its cluster.
func (s *service) lacksCell(unit, cluster string) bool {
	if unit == "" || s.merged == nil || s.merged.Units == nil {
		return false
	}
	return s.merged.Units.Refused == "" && !s.merged.Units.HasCell(unit, cluster)
}

// judge decides the state. Without a port, other clusters declare all its ports differently.
func (e *endpoint) judge(withoutPort bool) {
	e.own = true
	switch {
	case e.of.out, e.of.Liveness == answers.Expired:
		e.state, e.why, e.own = answers.Unused, e.of.brief, false
	case e.refused != "":
		e.state, e.why = answers.Unused, e.refused
	case e.ambiguous:
		e.state, e.why = answers.Unused, "a pod of another cluster may have its address, so only callers in its own cluster use it"
	case withoutPort:
		e.state, e.why = answers.Unused, "other clusters declare its ports differently, so it serves none"
	case e.withoutCell:
		e.state, e.why = answers.Unused, "its unit "+e.unit+" has no cell in its cluster"
	case e.State == modelpb.EndpointState_ENDPOINT_STATE_DRAINING:
		e.state, e.why = answers.Draining, "it finishes its calls, and gets no new ones"
	case e.State == modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY:
		e.state, e.why = answers.NotReady, "its registry or its health check says that it isn't ready"
	case tiers.CanaryOf(e.Endpoint) != "":
		e.state, e.why = answers.InCanary, "a rollout decides its share of the calls: see `pentad app show "+tiers.CanaryOf(e.Endpoint)+"`"
	case tiers.Lane(e.Endpoint) != "":
		e.state, e.why = answers.InLane, "it gets only the calls for the lane "+tiers.Lane(e.Endpoint)
	case e.of.brief != "":
		e.state, e.why, e.own = answers.Demoted, e.of.brief, false
	case e.Lost:
		e.state, e.why, e.own = answers.Demoted, "its registry doesn't answer", false
	default:
		e.state, e.own = answers.Ready, false
	}
}

// position is where an endpoint is in the order of pages.
type position struct {
	rank    int // 0: it has a reason of its own
	cluster string
	address netip.Addr
	ports   string
}

func (e *endpoint) position() position {
	p := position{rank: 1, cluster: e.of.Cluster, address: e.Address}
	if e.own {
		p.rank = 0
	}
	for i, port := range e.ports {
		if i > 0 {
			p.ports += ","
		}
		p.ports += strconv.Itoa(int(port))
	}
	return p
}

func (p position) compare(o position) int {
	return cmp.Or(cmp.Compare(p.rank, o.rank), cmp.Compare(p.cluster, o.cluster), p.address.Compare(o.address), cmp.Compare(p.ports, o.ports))
}

func (p position) String() string {
	return fmt.Sprintf("%d/%s/%s/%s", p.rank, p.cluster, p.address, p.ports)
}

func parsePosition(text string) (p position, err error) {
	parts := strings.Split(text, "/")
	if len(parts) != 4 || parts[0] != "0" && parts[0] != "1" {
		return p, fmt.Errorf("continue: %q is not what the page before gave", text)
	}
	p.rank, p.cluster, p.ports = int(parts[0][0]-'0'), parts[1], parts[3]
	if p.address, err = netip.ParseAddr(parts[2]); err != nil {
		return p, fmt.Errorf("continue: %q is not what the page before gave", text)
	}
	return p, nil
}

// unite makes one endpoint of those that several sources or slices of a cluster name. The state that asks for fewer calls holds.
// It returns them in the order of pages.
func unite(all []*endpoint) []*endpoint {
	type ordered struct {
		*endpoint
		at position
	}
	sorted := make([]ordered, len(all))
	for i, e := range all {
		sorted[i] = ordered{e, e.position()}
	}
	place := func(a, b ordered) int {
		a.at.rank, b.at.rank = 0, 0
		return a.at.compare(b.at)
	}
	slices.SortFunc(sorted, func(a, b ordered) int {
		if order := place(a, b); order != 0 {
			return order
		}
		return cmp.Compare(worse(b.state), worse(a.state))
	})
	sorted = slices.CompactFunc(sorted, func(a, b ordered) bool { return place(a, b) == 0 })
	slices.SortStableFunc(sorted, func(a, b ordered) int { return cmp.Compare(a.at.rank, b.at.rank) })
	all = all[:0]
	for _, o := range sorted {
		all = append(all, o.endpoint)
	}
	return all
}

// worse orders states by how few calls they ask for.
func worse(state string) int {
	return slices.Index([]string{answers.Ready, answers.Demoted, answers.InCanary, answers.InLane, answers.NotReady, answers.Draining, answers.Unused}, state)
}

// Page selects a part of a service's endpoints.
type Page struct {
	after *position
	limit int
}

// ParsePage reads the parameters of a request: the size of the page, and where the page before has ended. Empty ones have defaults.
func ParsePage(limit, after string) (Page, error) {
	page := Page{}
	var err error
	if page.limit, err = ParseLimit(limit); err != nil || after == "" {
		return page, err
	}
	at, err := parsePosition(after)
	page.after = &at
	return page, err
}

// ParseLimit reads the size of a page. Empty: DefaultLimit.
func ParseLimit(text string) (int, error) {
	if text == "" {
		return DefaultLimit, nil
	}
	limit, err := strconv.Atoi(text)
	if err != nil || limit < 1 || limit > MaxLimit {
		return 0, fmt.Errorf("limit: %q must be a number from 1 to %d", text, MaxLimit)
	}
	return limit, nil
}

// of returns the page, and what to ask for the next one with.
func (p Page) of(all []*endpoint) (page []answers.Endpoint, next string) {
	if p.after != nil {
		first, found := slices.BinarySearchFunc(all, *p.after, func(e *endpoint, at position) int { return e.position().compare(at) })
		if found {
			first++
		}
		all = all[first:]
	}
	if len(all) > p.limit {
		all = all[:p.limit]
		next = all[p.limit-1].position().String()
	}
	for _, e := range all {
		page = append(page, e.answer())
	}
	return page, next
}

func (e *endpoint) answer() answers.Endpoint {
	out := answers.Endpoint{
		Address: e.Address.String(), Ports: map[string]uint16{}, Cluster: e.of.Cluster, Center: e.of.Center, Unit: e.unit,
		Zone: e.Endpoint.Details.GetZone(), Node: e.Endpoint.Details.GetNode(), Hostname: e.Endpoint.Details.GetHostname(),
		Labels: e.Endpoint.Details.GetLabels(), Inside: e.inside, Weight: e.Weight, State: e.state, Why: e.why,
	}
	for i, name := range e.names {
		out.Ports[name] = e.ports[i]
	}
	return out
}
