package render

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	faultv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/fault/v3"

	"pentad.dev/pentad/federation/catalog"
)

// unitCall is a call to a service with units. Missing headers are nil.
type unitCall struct {
	path                    string
	shard, cell, importance []string
}

func (c unitCall) String() string { return fmt.Sprintf("%s shard %q cell %q", c.path, c.shard, c.cell) }

// outcome is the result of a call.
type outcome struct {
	// cell is the cell that gets the call. If it is empty, the call is refused with FAILED_PRECONDITION.
	cell string
	// frozen says that the route which matches the call refuses it.
	frozen bool
}

// wrongUnits describes what is wrong with the resources of a service with units, or returns "".
func wrongUnits(s *catalog.Service, v View) string {
	resources, err := Service(s, v)
	if err != nil {
		return err.Error()
	}
	if why := unresolved(resources); why != "" {
		return why
	}
	if why := unnamed(s, resources); why != "" {
		return why
	}
	config := routesOf(resources)
	for _, c := range callsOf(s.Units) {
		got, why := take(s, config, c)
		if why != "" {
			return fmt.Sprintf("%s: %s", c, why)
		}
		if want := whereTo(s.Units, c, v); got != want {
			return fmt.Sprintf("%s: %+v, want %+v", c, got, want)
		}
	}
	return ""
}

func routesOf(resources []Resource) *routev3.RouteConfiguration {
	for _, r := range resources {
		if r.Type == TypeRoute {
			return message[*routev3.RouteConfiguration](r)
		}
	}
	return nil
}

// callsOf returns a call for every shard and kind of method, and calls with all kinds of invalid headers.
func callsOf(u *catalog.Units) []unitCall {
	paths := []string{"/shop.Orders/Put", "/shop.Orders/Get", "/shop.Orders/GetAll", "/shop.Find/Any", "/"}
	shards := [][]string{nil, {""}, {"-1"}, {"x"}, {"1.0"}, {"0", "1"}, {"1", "1"}, {strconv.Itoa(u.Shards)},
		{"99999999999999999999"}}
	for i := range u.Shards {
		shards = append(shards, []string{strconv.Itoa(i)})
	}
	cells := [][]string{nil, {"nosuch.hz-a"}}
	for _, c := range u.Cells {
		cells = append(cells, []string{c.Name})
	}
	if len(u.Cells) > 1 {
		cells = append(cells, []string{u.Cells[0].Name, u.Cells[1].Name})
	}
	var out []unitCall
	for _, path := range paths {
		for _, shard := range shards {
			out = append(out, unitCall{path: path, shard: shard})
		}
		for _, cell := range cells {
			out = append(out, unitCall{path: path, shard: []string{"0"}, cell: cell}, unitCall{path: path, cell: cell})
		}
	}
	return out
}

// take routes a call as gRPC does: the first matching route decides.
func take(s *catalog.Service, config *routev3.RouteConfiguration, c unitCall) (outcome, string) {
	routes := config.GetVirtualHosts()[0].GetRoutes()
	for i, r := range routes {
		ok, why := matches(r.GetMatch(), c)
		if why != "" {
			return outcome{}, why
		}
		if !ok {
			continue
		}
		abort, why := aborts(r)
		last := i == len(routes)-1
		cell := strings.TrimPrefix(r.GetRoute().GetCluster(), s.Name+":grpc/")
		switch {
		case why != "":
			return outcome{}, why
		case last && !abort:
			return outcome{}, "the last route takes calls: " + r.String()
		case abort:
			return outcome{frozen: !last}, ""
		case s.Units.Cell(cell) == nil:
			return outcome{}, fmt.Sprintf("goes to cluster %q, which is no candidate cell's", r.GetRoute().GetCluster())
		}
		return outcome{cell: cell}, ""
	}
	return outcome{}, "no route matches"
}

func matches(m *routev3.RouteMatch, c unitCall) (bool, string) {
	switch p := m.GetPathSpecifier().(type) {
	case *routev3.RouteMatch_Prefix:
		if !strings.HasPrefix(c.path, p.Prefix) {
			return false, ""
		}
	case *routev3.RouteMatch_Path:
		if c.path != p.Path {
			return false, ""
		}
	case *routev3.RouteMatch_SafeRegex:
		if ok, _ := regexp.MatchString(p.SafeRegex.GetRegex(), c.path); !ok {
			return false, ""
		}
	default:
		return false, fmt.Sprintf("path specifier %T", p)
	}
	for i, h := range m.GetHeaders() {
		values := map[string][]string{"x-pentad-shard": c.shard, "x-pentad-cell": c.cell, "x-pentad-importance": c.importance}[h.GetName()]
		if h.GetInvertMatch() && (i == 0 || m.GetHeaders()[i-1].GetRangeMatch() == nil) {
			return false, "invert_match without a range"
		}
		value := strings.Join(values, ",")
		switch r := h.GetRangeMatch(); {
		case values == nil:
			return false, ""
		case r != nil && value == strconv.FormatInt(r.GetEnd(), 10): // as gRPC Java does
		case r != nil:
			n, err := strconv.ParseInt(value, 10, 64)
			if err != nil || n < r.GetStart() || n >= r.GetEnd() {
				return false, ""
			}
		//lint:ignore SA1019 older gRPC libraries know only exact_match
		case (value == h.GetExactMatch()) == h.GetInvertMatch():
			return false, ""
		}
	}
	return true, ""
}

func aborts(r *routev3.Route) (bool, string) {
	packed := r.GetTypedPerFilterConfig()["envoy.filters.http.fault"]
	if packed == nil {
		return false, ""
	}
	fault := &faultv3.HTTPFault{}
	if err := packed.UnmarshalTo(fault); err != nil {
		return false, err.Error()
	}
	p := fault.GetAbort().GetPercentage()
	if fault.GetAbort().GetGrpcStatus() != 9 || p.GetNumerator() != 100 || p.GetDenominator() != 0 {
		return false, "an abort that is not FAILED_PRECONDITION for all: " + fault.String()
	}
	return true, ""
}

// unnamed finds candidate cells that have no cluster or no endpoints, that have another unit's endpoints, or that no route names.
// It also finds endpoints under the name for refused calls.
func unnamed(s *catalog.Service, resources []Resource) string {
	assignments, clusters := map[string]map[string]bool{}, map[string]bool{}
	for _, r := range resources {
		switch r.Type {
		case TypeCluster:
			clusters[r.Name] = true
		case TypeEndpoint:
			assignments[r.Name] = addressesOf(message[*endpointv3.ClusterLoadAssignment](r))
		}
	}
	if got, ok := assignments["orders:grpc"]; !ok || len(got) > 0 {
		return fmt.Sprintf("orders:grpc has endpoints %v, %v", got, ok)
	}
	named := map[string]bool{}
	for _, r := range routesOf(resources).GetVirtualHosts()[0].GetRoutes() {
		named[r.GetRoute().GetCluster()] = true
	}
	for _, cell := range s.Units.Cells {
		name := "orders:grpc/" + cell.Name
		got, ok := assignments[name]
		if !ok || !clusters[name] || !named[name] && s.Units.Refused == "" {
			return fmt.Sprintf("candidate %s: endpoints %v, cluster %v, named by a route %v", cell.Name, ok, clusters[name],
				named[name])
		}
		if want := wantAddresses(cell); fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Sprintf("candidate %s: endpoints %v, want %v", cell.Name, got, want)
		}
	}
	return ""
}
