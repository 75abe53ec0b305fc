package render

import (
	"errors"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	aggregatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/clusters/aggregate/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/catalog"
)

// During a load test, each cluster of a service in the chain has a twin for the marked calls. Data planes keep load reports, connections,
// circuit breakers, retry budgets and ejections for each cluster. So marked calls share none of these with real calls (rule 37).

// twinInfix follows the port in the name of a twin, as in orders:grpc|~test|lane:blue/rz01.hz-a. No label or lane contains a tilde.
const twinInfix = "|~test"

// portIn returns the beginning of a cluster's name, such as orders:grpc.
func portIn(cluster string) string {
	if end := strings.IndexAny(cluster, "|/~"); end >= 0 {
		return cluster[:end]
	}
	return cluster
}

func twinName(cluster string) string {
	port := portIn(cluster)
	return port + twinInfix + cluster[len(port):]
}

func (v View) hasTwins(s *catalog.Service) bool {
	return s.Marked == catalog.MarkedApart && v.Class != ClassMOSN
}

// twinCluster copies an encoded cluster, and renames all that it refers to.
func twinCluster(of Resource) (Resource, error) {
	c := &clusterv3.Cluster{}
	err := proto.Unmarshal(lastField(of.Body, valueOfAny), c)
	c.Name = twinName(of.Name)
	if eds := c.GetEdsClusterConfig(); eds.GetServiceName() != "" {
		eds.ServiceName = twinName(eds.GetServiceName())
	}
	if custom := c.GetClusterType(); custom != nil {
		err = errors.Join(err, twinLegs(custom))
	}
	if err != nil {
		return Resource{}, err
	}
	var needs []Name
	for _, n := range of.Needs {
		needs = append(needs, Name{n.Type, twinName(n.Name)})
	}
	return encode(TypeCluster, c.GetName(), c, needs...)
}

func twinLegs(custom *clusterv3.Cluster_CustomClusterType) (err error) {
	config := &aggregatev3.ClusterConfig{}
	if err := custom.GetTypedConfig().UnmarshalTo(config); err != nil {
		return err
	}
	for i, leg := range config.GetClusters() {
		config.Clusters[i] = twinName(leg)
	}
	custom.TypedConfig, err = pack(config)
	return err
}

// twinAssignments copies the assignments among some resources. They are large and change often, so it replaces the name without decoding
// them. The value is the last field of a Body, and the name is the first field of the value.
func twinAssignments(resources []Resource) (twins []Resource) {
	const clusterName = 1
	for _, of := range resources {
		if of.Type != TypeEndpoint {
			continue
		}
		name, value := twinName(of.Name), lastField(of.Body, valueOfAny)
		head := slices.Clone(of.Body[:len(of.Body)-protowire.SizeBytes(len(value))])
		_, _, afterName := protowire.ConsumeField(value)
		renamed := protowire.AppendString(protowire.AppendTag(nil, clusterName, protowire.BytesType), name)
		twins = append(twins, Resource{Type: TypeEndpoint, Name: name, Body: protowire.AppendBytes(head, append(renamed, value[afterName:]...))})
	}
	return twins
}
