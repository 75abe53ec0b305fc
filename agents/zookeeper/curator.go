package zookeeper

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/dubbo"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// maxInstance bounds the data of an instance's node, in bytes.
	maxInstance = 64 << 10
	springClass = "org.springframework.cloud.zookeeper.discovery.ZookeeperInstance"
	// statusKey and weightKey are keys of Spring Cloud's metadata.
	statusKey = "instance_status"
	weightKey = "weight"
)

// curatorInstance is ServiceInstance of Curator's service discovery, as its JsonInstanceSerializer writes it.
type curatorInstance struct {
	Name    string `json:"name"`
	ID      string `json:"id"`
	Address string `json:"address"`
	Port    *int   `json:"port"`
	SSLPort *int   `json:"sslPort"`
	// Payload may be anything, because each program that uses Curator chooses its own class.
	Payload     json.RawMessage `json:"payload"`
	Registered  int64           `json:"registrationTimeUTC"`
	ServiceType string          `json:"serviceType"`
	URISpec     json.RawMessage `json:"uriSpec"`
	// Enabled is never written, because old versions of Curator refuse the field.
	Enabled *bool `json:"enabled,omitempty"`
}

// payload is the class ZookeeperInstance, which Dubbo and Spring Cloud both have.
type payload struct {
	Class    string            `json:"@class"`
	ID       string            `json:"id"`
	Name     string            `json:"name"`
	Metadata map[string]string `json:"metadata"`
}

// decodeCurator returns an instance as Curator describes it, and whether Dubbo wrote it.
func decodeCurator(id string, data []byte) (instance registry.Instance, ofDubbo bool, err error) {
	if len(data) > maxInstance {
		return instance, false, fmt.Errorf("the node has %d bytes, but at most %d are allowed", len(data), maxInstance)
	}
	var c curatorInstance
	if err := json.Unmarshal(data, &c); err != nil {
		return instance, false, fmt.Errorf("the node's data is not an instance of Curator in JSON: %w", err)
	}
	var p payload
	if json.Unmarshal(c.Payload, &p) != nil && p.Class != springClass {
		p.Metadata = nil // the payload of another program
	}
	instance = registry.Instance{ID: id, Host: c.Address, Metadata: p.Metadata, Origin: registry.ParseOrigin(p.Metadata[registry.OriginKey])}
	delete(instance.Metadata, registry.OriginKey)
	if c.Port != nil && *c.Port > 0 {
		instance.Port = *c.Port
	} else if c.SSLPort != nil {
		instance.Port = *c.SSLPort
	}
	if c.SSLPort != nil && *c.SSLPort == instance.Port {
		instance.MarkTLS()
	}
	if c.Enabled != nil && !*c.Enabled {
		instance.State = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	}
	return instance, strings.HasPrefix(p.Class, "org.apache.dubbo.") || p.Class != springClass && dubbo.IsApplication(p.Metadata), nil
}

// decodeDubbo reads an application's instance of Dubbo 3. It returns false for the instance of another framework.
func decodeDubbo(id string, data []byte, protocol string) (m member, _ bool) {
	instance, ofDubbo, err := decodeCurator(id, data)
	if err == nil && !ofDubbo && !dubbo.IsApplication(instance.Metadata) {
		return member{}, false
	}
	if err == nil {
		m.unlistedPort = ofDubbo && dubbo.HasUnlistedPort(instance)
		m.Instance, err = dubbo.Application(instance, protocol)
	}
	if err != nil {
		return member{Instance: registry.Instance{ID: id, Err: err}}, true
	}
	return m, true
}

// decodeSpring reads an instance of Spring Cloud, or of Curator alone. It returns false for an instance of Dubbo.
func decodeSpring(id string, data []byte) (registry.Instance, bool) {
	instance, ofDubbo, err := decodeCurator(id, data)
	if ofDubbo {
		return registry.Instance{}, false
	}
	switch status := instance.Metadata[statusKey]; {
	case strings.EqualFold(status, "OUT_OF_SERVICE"):
		instance.State = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	case status != "" && !strings.EqualFold(status, "UP"):
		instance.State = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
	}
	if weight := instance.Metadata[weightKey]; weight != "" {
		err = instance.SetWeight(weight)
	}
	if err != nil {
		return registry.Instance{ID: id, Err: err}, true
	}
	delete(instance.Metadata, statusKey)
	delete(instance.Metadata, weightKey)
	if len(instance.Metadata) == 0 {
		instance.Metadata = nil
	}
	return instance, true
}

// springURI is the template from which Spring Cloud builds an instance's URI: {scheme}://{address}:{port}.
const springURI = `{"parts":[{"value":"scheme","variable":true},{"value":"://","variable":false},{"value":"address","variable":true},` +
	`{"value":":","variable":false},{"value":"port","variable":true}]}`

// encodeSpring returns the data of an entry's node.
func encodeSpring(id string, entry registry.Entry, now time.Time) ([]byte, error) {
	metadata := map[string]string{}
	maps.Copy(metadata, entry.Metadata)
	metadata[registry.OriginKey] = entry.Origin.String()
	switch entry.State {
	case modelpb.EndpointState_ENDPOINT_STATE_READY:
		metadata[statusKey] = "UP"
	case modelpb.EndpointState_ENDPOINT_STATE_DRAINING:
		metadata[statusKey] = "OUT_OF_SERVICE"
	default:
		metadata[statusKey] = "DOWN"
	}
	// Spring Cloud's weights are whole numbers, and the usual one is 1.
	metadata[weightKey] = strconv.Itoa(max(1, int(math.Round(float64(entry.Weight)/registry.UsualWeight))))
	inner, err := json.Marshal(payload{Class: springClass, ID: id, Name: entry.Service, Metadata: metadata})
	if err != nil {
		return nil, err
	}
	// Curator takes the scheme from sslPort, and the number in springURI from port, so TLS needs both.
	var sslPort *int
	if entry.ExpectsTLS(v1alpha1.RegistryZooKeeper) {
		sslPort = &entry.Port
	}
	data, err := json.Marshal(curatorInstance{
		Name: entry.Service, ID: id, Address: entry.Host, Port: &entry.Port, SSLPort: sslPort, Payload: inner, Registered: now.UnixMilli(),
		ServiceType: "PERMANENT", // Curator's cleaner deletes old instances of the type STATIC
		URISpec:     json.RawMessage(springURI),
	})
	if len(data) > maxInstance {
		return nil, fmt.Errorf("the node for %s would have %d bytes, but at most %d are allowed: give the instance fewer labels", entry.Service, len(data), maxInstance)
	}
	return data, err
}
