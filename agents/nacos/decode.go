package nacos

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/dubbo"
	"pentad.dev/pentad/federation/model/modelpb"
)

// maxWeight is the largest weight that Nacos accepts.
const maxWeight = 10000

// clusterKey is the key of the metadata that shows an instance's cluster.
const clusterKey = "clusterName"

// The error codes of Nacos that have a meaning here (NacosException in its sources).
const (
	codeStarting     = 300
	codeUnregistered = 301
	codeInvalid      = 400
	codeForbidden    = 403
	codeOverloaded   = 503
	// codeNoInstance is in the body of an answer of version 3 of the HTTP API.
	codeNoInstance = 21003
)

// message has the fields of all responses and pushes that the adapter reads.
type message struct {
	RequestID    string       `json:"requestId"`
	ResultCode   int          `json:"resultCode"`
	ErrorCode    int          `json:"errorCode"`
	Message      string       `json:"message"`
	Count        *int         `json:"count"`
	ServiceNames []string     `json:"serviceNames"`
	ServiceInfo  *serviceInfo `json:"serviceInfo"`
}

// serviceInfo has all enabled instances of a service.
type serviceInfo struct {
	Name string `json:"name"`
	// Hosts are decoded one by one, so that a bad instance doesn't fail the answer (rule 17).
	Hosts []json.RawMessage `json:"hosts"`
	// Protected says that too few instances are healthy, and that the server therefore calls all of them healthy (rule 14).
	Protected bool `json:"reachProtectionThreshold"`
}

type host struct {
	IP       string            `json:"ip"`
	Port     int               `json:"port"`
	Cluster  string            `json:"clusterName"`
	Weight   float64           `json:"weight"`
	Healthy  bool              `json:"healthy"`
	Enabled  bool              `json:"enabled"`
	Metadata map[string]string `json:"metadata"`
}

func decodeMessage(p payload) (*message, error) {
	var m message
	if err := json.Unmarshal(p.body, &m); err != nil {
		return nil, fmt.Errorf("the body of %.64q is not Nacos' JSON: %w", p.kind, err)
	}
	return &m, nil
}

// instances returns the instances in a response or a push. A message without a list of instances is an error, not an empty service.
func (m *message) instances(f faults) ([]registry.Instance, error) {
	if m.ServiceInfo == nil {
		return nil, errors.New("the server sent a service without the field serviceInfo")
	}
	var instances []registry.Instance
	at := map[string]int{}
	for _, raw := range m.ServiceInfo.Hosts {
		instance := decodeHost(raw, m.ServiceInfo.Protected && !f.trustProtection.Active(), f)
		// An instance that has reconnected is listed twice until its old connection ends. The worse state counts, as in rule 7.
		if i, twice := at[instance.ID]; !twice {
			at[instance.ID] = len(instances)
			instances = append(instances, instance)
		} else if instance.State > instances[i].State {
			instances[i] = instance
		}
	}
	return instances, nil
}

func decodeHost(raw []byte, protected bool, f faults) registry.Instance {
	h := host{Weight: 1, Healthy: true, Enabled: true} // the defaults of the class Instance
	if err := json.Unmarshal(raw, &h); err != nil {
		return registry.Instance{ID: strconv.FormatUint(xxhash.Sum64(raw), 16), Err: err}
	}
	instance := registry.Instance{
		// Nacos' own instanceId may be missing, or be chosen by the client.
		ID:   net.JoinHostPort(h.IP, strconv.Itoa(h.Port)) + "#" + h.Cluster,
		Host: h.IP, Port: h.Port, Origin: registry.ParseOrigin(h.Metadata[registry.OriginKey]),
	}
	delete(h.Metadata, registry.OriginKey)
	if len(instance.Origin) > 0 {
		// Alibaba's server lists an entry of a sink beside a native instance with the same address.
		instance.ID += "#" + instance.Origin[len(instance.Origin)-1]
		delete(h.Metadata, unhealthyAfterKey)
		delete(h.Metadata, deleteAfterKey)
	}
	if len(h.Metadata) > 0 {
		instance.Metadata = h.Metadata
	}
	if h.Weight > 0 {
		instance.Weight = uint32(max(1, math.Round(min(h.Weight, maxWeight)*registry.UsualWeight)))
	}
	switch {
	case !h.Healthy:
		instance.State = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
	case !h.Enabled, h.Weight <= 0 && !f.callWeightZero.Active():
		instance.State = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	default:
		instance.StateUnknown = protected
	}
	return withCluster(dubbo.FromNacos(instance), h.Cluster)
}

// withCluster adds the cluster of a native instance to its metadata, so that a Registry can select by it.
func withCluster(instance registry.Instance, cluster string) registry.Instance {
	if _, taken := instance.Metadata[clusterKey]; !taken && cluster != "" && len(instance.Origin) == 0 && instance.Err == nil {
		if instance.Metadata == nil {
			instance.Metadata = map[string]string{}
		}
		instance.Metadata[clusterKey] = cluster
	}
	return instance
}
