package render

import (
	"slices"
	"strconv"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
)

// Headers that the routes of services with units use.
const (
	// HeaderShard carries the shard of a call in canonical decimal. The caller's side sets it. A gateway replaces it and never
	// appends a value (rule 17).
	HeaderShard = "x-pentad-shard"
	// HeaderCell carries the cell that a guard named in its refusal, so that the call is sent there. It is a hint: the next guard
	// decides.
	HeaderCell = "x-pentad-cell"
)

// fewSpans is the most ranges of shards that get a route each. Above it, the ranges with the same destination share routes.
const fewSpans = 64

// span is a range of shards for which calls of one kind have the same destination.
type span struct {
	from, to int
	way
}

// way is the destination of calls.
type way struct {
	// cluster is empty if there is no destination. The last route then refuses the calls.
	cluster string
	// abort refuses the calls in this route, which still names the cluster.
	abort bool
	// weighted is set if a shift divides the calls among several cells. Its first element is for cluster.
	weighted []cellWeight
}

// cellWeight is the weight of the cluster of a cell.
type cellWeight struct {
	cluster string
	weight  uint32
}

func (w way) equal(o way) bool {
	return w.cluster == o.cluster && w.abort == o.abort && slices.Equal(w.weighted, o.weighted)
}

// unitRoutes returns the routes of a port with units, in this order:
//
//  1. for each candidate cell: calls that name it;
//  2. reads, for the shards whose writes are treated differently;
//  3. all other calls by shard, which are aborted if the shard is frozen;
//  4. everything else is refused, including calls without a shard.
func unitRoutes(job routeJob, without omission) (_ *routev3.RouteConfiguration, err error) {
	t := unitTable{routeJob: job, without: without, byUnit: map[string][]cellRendering{}}
	for _, c := range job.cells {
		if t.byUnit[c.cell.Unit] = append(t.byUnit[c.cell.Unit], c); c.cell.Type == v1alpha1.UnitCity {
			t.cities = append(t.cities, c)
		}
	}
	if t.abort, err = refusal(); err != nil {
		return nil, err
	}
	u, name := job.service.Units, portName(job.service.Name, job.service.Ports[job.port])
	if u.Refused != "" {
		return routeConfiguration(name, t.refuse(name)), nil
	}
	routes, err := t.routes()
	config := routeConfiguration(name, append(routes, t.refuse(name))...)
	if since := u.Since(); since > 0 {
		config.Metadata = sinceMetadata(since)
	}
	return config, err
}

// unitTable creates the routes of one port.
type unitTable struct {
	routeJob
	without omission
	byUnit  map[string][]cellRendering
	cities  []cellRendering
	abort   *anypb.Any
}

// routes returns all routes except the last one.
func (t *unitTable) routes() (out []*routev3.Route, _ error) {
	for _, c := range t.cells {
		if !t.view.broken.has(breakUnnamed) || t.activeSomewhere(c.cell.Name) {
			out = append(out, t.route(anyPath(), t.named(c.cell), way{cluster: t.clusterOf(c.cell)}))
		}
	}
	paths, err := readMatches(t.service.Units.Reads, t.view.Class)
	repeats := t.repeatsReads()
	reads := t.spans(func(r catalog.Range) way {
		if read := t.read(r); repeats || !read.equal(t.write(r)) {
			return read
		}
		return way{} // the route for writes takes them
	})
	for _, path := range paths {
		out = append(out, t.byShard(path, reads)...)
	}
	return slices.Concat(out, t.byShard(anyPath(), t.spans(t.write)), t.keyless()), err
}

// repeatsReads reports whether the policy has retries or mirrors, which never apply to writes.
func (t *unitTable) repeatsReads() bool {
	policy := t.service.Policy
	return policy != nil && !t.dubbo && t.view.Class != ClassMOSN &&
		(hasRetries(policy) || slices.ContainsFunc(policy.Routes, func(r v1alpha1.Route) bool { return r.Mirror != nil }))
}

// byShard returns the routes that lead the calls of a match to the destinations of some spans.
func (t *unitTable) byShard(match *routev3.RouteMatch, spans []span) (out []*routev3.Route) {
	for _, group := range byDestination(spans) {
		// Envoy rejects a long expression in a route for HTTP. So it gets one range, without the gaps between the spans.
		if len(group) == 1 || t.view.Class.isEnvoy() && !t.dubbo {
			r := t.route(proto.CloneOf(match), t.shards(span{from: group[0].from, to: group[len(group)-1].to}), group[0].way)
			for i, next := range group[1:] {
				gap := within(HeaderShard, group[i].to+1, next.from)
				gap.InvertMatch, r.Match.Headers = true, append(r.Match.Headers, gap)
			}
			out = append(out, r)
			continue
		}
		var runs []string
		for _, s := range group {
			runs = append(runs, digitRuns(int64(s.from), int64(s.to)+1)...)
		}
		for _, shards := range whole(alternatives(runs), "") {
			out = append(out, t.route(proto.CloneOf(match), t.view.headerMatcher(v1alpha1.ValueMatch{Name: HeaderShard, Regex: shards}), group[0].way))
		}
	}
	return out
}

// byDestination groups the spans that share routes.
func byDestination(spans []span) (groups [][]span) {
	if len(spans) <= fewSpans {
		return slices.Collect(slices.Chunk(spans, 1))
	}
	byCluster := map[string][]int{}
	for _, s := range spans {
		known := byCluster[s.cluster]
		if i := slices.IndexFunc(known, func(g int) bool { return groups[g][0].equal(s.way) }); i >= 0 {
			groups[known[i]] = append(groups[known[i]], s)
		} else {
			byCluster[s.cluster], groups = append(known, len(groups)), append(groups, []span{s})
		}
	}
	return groups
}

func (t *unitTable) activeSomewhere(cell string) bool {
	return slices.ContainsFunc(t.service.Units.Ranges, func(r catalog.Range) bool {
		return slices.Contains(r.Cells, cell)
	})
}

func (t *unitTable) clusterOf(c *catalog.Cell) string {
	return cellName(t.service.Name, t.service.Ports[t.port], c.Name)
}

// spans converts the ownership map for one kind of calls: it merges neighbouring ranges with the same destination, and leaves out
// those without one.
func (t *unitTable) spans(of func(catalog.Range) way) []span {
	var out []span
	for _, r := range t.service.Units.Ranges {
		now := of(r)
		if now.cluster == "" {
			continue
		}
		if n := len(out) - 1; n >= 0 && out[n].to+1 == r.From && (out[n].equal(now) ||
			t.view.broken.has(breakMerge) && out[n].cluster == now.cluster) {
			out[n].to = r.To
			continue
		}
		out = append(out, span{r.From, r.To, now})
	}
	return out
}

// write returns the destination for writes to a range. A freeze changes only abort, so the route names nothing new (rule 1).
func (t *unitTable) write(r catalog.Range) way {
	to := t.view.nearest(t.active(r), t.port)
	if to == nil || r.Frozen && t.view.broken.has(breakFreeze) {
		return way{}
	}
	// Dubbo has no guard that could hold a call.
	leftToGuards := t.without.has(omitFreeze) || t.service.Units.Hold && !t.dubbo
	return way{cluster: t.clusterOf(to.cell), abort: r.Frozen && !leftToGuards, weighted: t.weigh(t.active(r), to)}
}

// read returns the destination for reads from a range. It is a City cell, if there is one that can be reached as well as the active
// cells.
func (t *unitTable) read(r catalog.Range) way {
	to := t.view.nearest(t.active(r), t.port)
	weighted := t.weigh(t.active(r), to)
	city := t.view.nearest(t.cities, t.port)
	if city != nil && !t.view.broken.has(breakCity) && (to == nil || city.reaches[t.port] <= to.reaches[t.port]) {
		to, weighted = city, nil
	}
	if to == nil {
		return way{}
	}
	return way{cluster: t.clusterOf(to.cell), abort: r.Frozen && t.view.broken.has(breakReads), weighted: weighted}
}

// active returns the cells that take a range's writes.
func (t *unitTable) active(r catalog.Range) []cellRendering {
	return slices.DeleteFunc(slices.Clone(t.byUnit[r.Unit]), func(c cellRendering) bool {
		return !slices.Contains(r.Cells, c.cell.Name) && !t.view.broken.has(breakActive)
	})
}

// named matches calls that name a cell.
func (t *unitTable) named(c *catalog.Cell) *routev3.HeaderMatcher {
	if t.view.Class != ClassGRPC {
		return exactly(HeaderCell, c.Name)
	}
	return exactMatch(HeaderCell, c.Name)
}

// shards matches calls to the shards of a span. It returns nil if there is only one shard, which calls need not name.
func (t *unitTable) shards(s span) *routev3.HeaderMatcher {
	if t.service.Units.Shards == 1 || t.view.broken.has(breakStamp) {
		return nil
	}
	end := s.to + 1
	if t.view.broken.has(breakRange) {
		end = s.to
	}
	return within(HeaderShard, s.from, end)
}

func (t *unitTable) route(match *routev3.RouteMatch, header *routev3.HeaderMatcher, w way) *routev3.Route {
	action := &routev3.RouteAction{ClusterSpecifier: &routev3.RouteAction_Cluster{Cluster: w.cluster}}
	if len(w.weighted) > 0 {
		var targets []*routev3.WeightedCluster_ClusterWeight
		for _, c := range w.weighted {
			targets = append(targets, weightedCluster(c.cluster, c.weight))
		}
		t.view.sendTo(action, targets, "")
	}
	setTimeout(action, t.service.Policy)
	if header != nil {
		match.Headers = append(match.Headers, header)
	}
	if shards := header.GetRangeMatch(); shards != nil && t.view.Class == ClassGRPC {
		// gRPC Java includes the end in a range, which is the first shard of the next one (rule 17).
		notEnd := exactMatch(HeaderShard, strconv.FormatInt(shards.GetEnd(), 10))
		notEnd.InvertMatch = true
		match.Headers = append(match.Headers, notEnd)
	}
	out := &routev3.Route{Match: match, Action: &routev3.Route_Route{Route: action}}
	if w.abort {
		out.TypedPerFilterConfig = map[string]*anypb.Any{filterFault: t.abort}
	}
	return out
}

// refuse returns the last route. Its cluster has no endpoints, so the calls also fail in a data plane without the fault filter.
func (t *unitTable) refuse(name string) *routev3.Route {
	to := way{cluster: name, abort: true}
	if t.view.broken.has(breakLast) && len(t.cells) > 0 {
		to = way{cluster: t.clusterOf(t.cells[0].cell)}
	}
	return t.route(anyPath(), nil, to)
}
