package render

import (
	"fmt"
	"slices"
	"strconv"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"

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

// maxRoutes limits the routes of a port, because data planes check them one after another for each call. If a port needs more, all
// its calls are refused, and Renderer.Refused reports it.
const maxRoutes = 512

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

// unitRoute renders the routes of port i of a service with units, in this order:
//
//  1. for each candidate cell: calls that name it;
//  2. reads, by method and range of shards, whether it is frozen or not;
//  3. writes by range of shards, which are aborted if the range is frozen;
//  4. everything else is refused, including calls without a shard.
//
// The returned reason says why all calls to the port are refused. Otherwise it is empty.
func unitRoute(s *catalog.Service, i int, cells []cellRendering, f *refiner, b *builder) string {
	name := portName(s.Name, s.Ports[i])
	t := unitTable{service: s, port: i, cells: cells, view: f.view}
	routes, reason := t.routes()
	if reason == "" {
		routes = append(routes, t.keyless()...)
	}
	last, err := t.refuse(name)
	if err != nil {
		b.err = err
		return ""
	}
	config := routeConfiguration(name, append(routes, last)...)
	if since := s.Units.Since(); since > 0 && reason == "" {
		config.Metadata = sinceMetadata(since)
	}
	f.addRoutes(b, config)
	return reason
}

// unitTable creates the routes of one port.
type unitTable struct {
	service *catalog.Service
	port    int
	cells   []cellRendering
	view    View
	abort   *anypb.Any
}

// routes returns all routes except the last one, or the reason why there are none.
func (t *unitTable) routes() ([]*routev3.Route, string) {
	u, broken := t.service.Units, t.view.broken
	if u.Refused != "" {
		return nil, u.Refused
	}
	var err error
	if t.abort, err = refusal(); err != nil {
		return nil, err.Error()
	}
	var out []*routev3.Route
	for _, c := range t.cells {
		if active := t.activeSomewhere(c.cell.Name); active || !broken.has(breakUnnamed) {
			out = append(out, t.route(anyPath(), t.named(c.cell), way{cluster: t.clusterOf(c.cell)}))
		}
	}
	reads, writes := t.spans(t.read), t.spans(t.write)
	paths, err := httpReads(u.Reads, t.view.Class)
	if err != nil {
		return nil, err.Error()
	}
	paths = append(paths, readPaths(u.Reads)...)
	if n := len(out) + len(paths)*len(reads) + len(writes) + 1; n > maxRoutes && !broken.has(breakCap) {
		return nil, fmt.Sprintf("%d routes, at most %d: %d ranges of shards for writes, and %d for each of %d read methods",
			n, maxRoutes, len(writes), len(reads), len(paths))
	}
	for _, path := range paths {
		for _, r := range reads {
			out = append(out, t.route(proto.CloneOf(path), t.shards(r), r.way))
		}
	}
	for _, w := range writes {
		out = append(out, t.route(anyPath(), t.shards(w), w.way))
	}
	return out, ""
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
	return way{cluster: t.clusterOf(to.cell), abort: r.Frozen, weighted: t.weigh(t.active(r), to)}
}

// read returns the destination for reads from a range. It is a City cell, if there is one that can be reached as well as the active
// cells.
func (t *unitTable) read(r catalog.Range) way {
	to := t.view.nearest(t.active(r), t.port)
	weighted := t.weigh(t.active(r), to)
	city := t.view.nearest(t.those(func(c *catalog.Cell) bool { return c.Type == v1alpha1.UnitCity }), t.port)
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
	return t.those(func(c *catalog.Cell) bool {
		return slices.Contains(r.Cells, c.Name) || c.Unit == r.Unit && t.view.broken.has(breakActive)
	})
}

func (t *unitTable) those(which func(*catalog.Cell) bool) []cellRendering {
	var out []cellRendering
	for _, c := range t.cells {
		if which(c.cell) {
			out = append(out, c)
		}
	}
	return out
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
func (t *unitTable) refuse(name string) (*routev3.Route, error) {
	var err error
	if t.abort, err = refusal(); err != nil {
		return nil, err
	}
	to := way{cluster: name, abort: true}
	if t.view.broken.has(breakLast) && len(t.cells) > 0 {
		to = way{cluster: t.clusterOf(t.cells[0].cell)}
	}
	return t.route(anyPath(), nil, to), nil
}

// sinceKey and sinceField locate the highest since of a RouteConfiguration in its metadata.
const sinceKey, sinceField = "pentad.dev", "since"

func sinceMetadata(since uint64) *corev3.Metadata {
	return &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{sinceKey: {Fields: map[string]*structpb.Value{
		// A number would be a double, which can't hold 64 bits.
		sinceField: structpb.NewStringValue(strconv.FormatUint(since, 10)),
	}}}}
}

// Since returns the highest since of the ownership map in a resource's Body: the part of its version that has an order (rule 7). It
// returns 0 for resources without one: other types, services without units, and services to which all calls are refused.
func Since(typeURL string, body []byte) uint64 {
	// A body may have thousands of routes, and Since is called for each one that changes. So it decodes only the metadata.
	const metadataOfRoutes = 17
	var encoded []byte
	switch typeURL {
	case TypeRoute:
		encoded = lastField(lastField(body, valueOfAny), metadataOfRoutes)
	case TypeGenericRoute:
		encoded = genericMetadata(lastField(body, valueOfAny))
	default:
		return 0
	}
	metadata := &corev3.Metadata{}
	if proto.Unmarshal(encoded, metadata) != nil {
		return 0
	}
	text := metadata.GetFilterMetadata()[sinceKey].GetFields()[sinceField].GetStringValue()
	since, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0
	}
	return since
}

// Clusters returns the names of the clusters in a resource's Body. Only routes name clusters.
func Clusters(typeURL string, body []byte) []string {
	var names []string
	switch typeURL {
	case TypeRoute:
		names = httpClusters(lastField(body, valueOfAny))
	case TypeGenericRoute:
		names = genericClusters(lastField(body, valueOfAny))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// httpClusters returns the clusters that an encoded RouteConfiguration names.
func httpClusters(encoded []byte) []string {
	config := &routev3.RouteConfiguration{}
	if proto.Unmarshal(encoded, config) != nil {
		return nil
	}
	return clustersIn(config)
}

// clustersIn returns the clusters to which routes send calls. Copies of calls don't count, because nothing waits for them.
func clustersIn(config *routev3.RouteConfiguration) (names []string) {
	for _, host := range config.GetVirtualHosts() {
		for _, r := range host.GetRoutes() {
			if name := r.GetRoute().GetCluster(); name != "" {
				names = append(names, name)
			}
			for _, c := range r.GetRoute().GetWeightedClusters().GetClusters() {
				names = append(names, c.GetName())
			}
		}
	}
	return names
}

// valueOfAny is the number of the field value in google.protobuf.Any.
const valueOfAny = 2

// lastField returns the content of the last field with this number, if the field has a length. Otherwise it returns nil.
func lastField(message []byte, number protowire.Number) (content []byte) {
	for len(message) > 0 {
		field, kind, n := protowire.ConsumeTag(message)
		if n < 0 {
			return nil
		}
		message = message[n:]
		if n = protowire.ConsumeFieldValue(field, kind, message); n < 0 {
			return nil
		}
		if field == number && kind == protowire.BytesType {
			content, _ = protowire.ConsumeBytes(message)
		}
		message = message[n:]
	}
	return content
}
