package render

import (
	"fmt"
	"strconv"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	celv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/filters/cel/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
)

// A port of a steered service has a cluster for each importance that drops all its calls. Routes give these clusters a weight
// (importance.go). Data planes don't repeat a call that a cluster has dropped, and count it apart from errors (rule 27).

// reasonDropped is the value of x-pentad-reason in an Envoy's answer to a dropped call.
const reasonDropped = "DROPPED"

// Conditions in CEL for an Envoy's answer.
const wasDropped, toShedCluster = "response.code_details.contains('drop_overload')", "xds.cluster_name.contains('|shed=')"

// shedName returns the name of the cluster that drops the calls of one importance to a port, such as orders:grpc|shed=4.
func shedName(port string, importance int32) string {
	return port + "|shed=" + strconv.Itoa(int(importance))
}

// droppable returns the importances for which a service has clusters that drop calls: all while a shift steers it.
func (v View) droppable(s *catalog.Service) (all []int32) {
	if !v.follows(s) {
		return nil
	}
	for importance := int32(v1alpha1.MostImportant); importance <= v1alpha1.LeastImportant; importance++ {
		all = append(all, importance)
	}
	return all
}

// shedClusters renders the clusters that drop calls. Of the policy, they need only TLS.
func (v View) shedClusters(s *catalog.Service, p *modelpb.Port, b *builder) {
	for _, importance := range v.droppable(s) {
		plain := &catalog.Service{Name: s.Name, Clusters: s.Clusters}
		if s.Policy.MutualTLS() {
			plain.Policy = &v1alpha1.ServicePolicySpec{Access: s.Policy.Access}
		}
		b.add(v.cluster(shedName(portName(s.Name, p), importance), plain, p, "", poolState{}))
	}
}

// shedAssignments renders the endpoints of these clusters, with the order to drop all calls.
func (v View) shedAssignments(s *catalog.Service, p *modelpb.Port, b *builder) {
	if !v.follows(s) {
		return
	}
	endpoints := v.shedEndpoints(s, p)
	for _, importance := range v.droppable(s) {
		name := shedName(portName(s.Name, p), importance)
		b.add(encode(TypeEndpoint, name, &endpointv3.ClusterLoadAssignment{
			ClusterName: name, Endpoints: endpoints,
			Policy: dropAll(fmt.Sprint("importance-", importance)),
		}))
	}
}

func dropAll(category string) *endpointv3.ClusterLoadAssignment_Policy {
	return &endpointv3.ClusterLoadAssignment_Policy{DropOverloads: []*endpointv3.ClusterLoadAssignment_Policy_DropOverload{
		{Category: category, DropPercentage: percent(100)},
	}}
}

// reportNoEndpoint lets an Envoy drop the calls to a cluster without endpoints. They fail anyway, and it reports them only as drops.
func (v View) reportNoEndpoint(a *endpointv3.ClusterLoadAssignment) {
	if v.Reports && (v.Class == ClassEnvoy || v.Class == ClassGateway) && len(a.GetEndpoints()) == 0 {
		a.Policy = dropAll("no-endpoint")
	}
}

// noEndpointReply gives the calls that reportNoEndpoint drops the text that Envoy has for a cluster without endpoints.
func noEndpointReply() *hcmv3.ResponseMapper {
	return &hcmv3.ResponseMapper{Filter: whenTrue(wasDropped + " && !" + toShedCluster), Body: inline("no healthy upstream")}
}

// whenTrue selects requests by an expression in CEL.
func whenTrue(expression string) *accesslogv3.AccessLogFilter {
	condition, _ := pack(&celv3.ExpressionFilter{Expression: expression}) // constants can always be encoded
	return &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_ExtensionFilter{ExtensionFilter: &accesslogv3.ExtensionFilter{
		Name: "envoy.access_loggers.extension_filters.cel", ConfigType: &accesslogv3.ExtensionFilter_TypedConfig{TypedConfig: condition},
	}}}
}

// shedEndpoints returns one endpoint of each priority for gRPC clients, because grpc-go drops calls only while it has a connection. It
// sends no call there. Envoy needs no endpoint.
func (v View) shedEndpoints(s *catalog.Service, p *modelpb.Port) (all []*endpointv3.LocalityLbEndpoints) {
	if v.Class != ClassGRPC {
		return nil
	}
	arranged, state := v.from().Arrange(v.from().Tiers(s, p.GetName()))
	for priority, shares := range arranged {
		first := v.localities(shares[0], uint32(priority), state, destination{s.Name, p, ""})[0]
		first.LbEndpoints, first.LoadBalancingWeight.Value = first.LbEndpoints[:1], 1
		all = append(all, first)
	}
	return all
}

// droppedHeaders returns the headers that an Envoy adds to its answer to a dropped call. They stop the retries of gRPC libraries (gRFC A6)
// and of other Envoys. Envoy adds no empty value, so other answers stay as they are.
func droppedHeaders() (all []*corev3.HeaderValueOption) {
	for _, h := range [][2]string{{"grpc-retry-pushback-ms", "-1"}, {"x-envoy-ratelimited", "true"}, {"x-pentad-reason", reasonDropped}} {
		all = append(all, addHeader(h[0], "%CEL("+wasDropped+" && "+toShedCluster+" ? '"+h[1]+"' : '')%", overwrite).GetAppend())
	}
	return all
}
