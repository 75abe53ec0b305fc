package dubbo

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pentad.dev/pentad/agents/registry"
)

// endpointsKey is the key of the metadata that lists the port of each protocol. See ServiceInstanceMetadataUtils in Dubbo 3.
const endpointsKey = "dubbo.endpoints"

// RevisionKey is the key of the metadata that names the revision of an instance: the list of its interfaces with their ports.
const RevisionKey = "dubbo.metadata.revision"

type endpoint struct {
	Port     int    `json:"port"`
	Protocol string `json:"protocol"`
}

// IsApplication reports whether metadata belongs to an application's instance of Dubbo 3. Spring Cloud registers in the same places.
func IsApplication(metadata map[string]string) bool {
	return metadata[endpointsKey] != "" || metadata[RevisionKey] != ""
}

// Application completes an application's instance from its metadata: the port of the protocol, the state and the weight. The instance keeps
// its port if the metadata lists no ports.
func Application(instance registry.Instance, protocol string) (registry.Instance, error) {
	if text := instance.Metadata[endpointsKey]; text != "" {
		var endpoints []endpoint
		if err := json.Unmarshal([]byte(text), &endpoints); err != nil {
			return registry.Instance{}, fmt.Errorf("the metadata %s is not a list of ports and protocols: %w", endpointsKey, err)
		}
		if i := slices.IndexFunc(endpoints, func(e endpoint) bool { return e.Protocol == protocol }); i >= 0 {
			instance.Port = endpoints[i].Port
		} else if len(endpoints) > 0 {
			return registry.Instance{}, otherProtocol(endpoints[0].Protocol, protocol)
		}
	}
	err := parameters(instance.Metadata).setStateAndWeight(&instance)
	return instance, err
}

// HasUnlistedPort reports whether an instance, as it is registered, has two ports of one protocol. Its metadata lists only one port for each
// protocol (ProtocolPortsMetadataCustomizer). False proves nothing.
func HasUnlistedPort(instance registry.Instance) bool {
	var endpoints []endpoint
	return json.Unmarshal([]byte(instance.Metadata[endpointsKey]), &endpoints) == nil && len(endpoints) > 0 &&
		!slices.ContainsFunc(endpoints, func(e endpoint) bool { return e.Port == instance.Port })
}

// ParseRevision returns the providers of one protocol in a MetadataInfo, without hosts. It skips those that it can't use: early versions of
// Dubbo 3 give no ports.
func ParseRevision(data []byte, protocol string) (providers []registry.Entry) {
	var info struct {
		Services map[string]struct {
			Name, Group, Version, Protocol, Path string
			Port                                 int
			Params                               parameters
		}
	}
	if json.Unmarshal(data, &info) != nil {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(info.Services)) {
		s := info.Services[key]
		name := Name{Group: s.Group, Interface: s.Name, Version: s.Version}
		provider := registry.Instance{Port: s.Port, Dubbo: s.Params.takeSettings(name, protocol, s.Path)}
		if s.Name != "" && s.Protocol == protocol && s.Port > 0 && s.Params.setStateAndWeight(&provider) == nil {
			providers = append(providers, registry.Entry{Service: name.String(), Instance: provider})
		}
	}
	return providers
}

// ParseMapping reads the applications that provide an interface, as in "orders,orders-canary".
func ParseMapping(text string) []string {
	var applications []string
	for name := range strings.SplitSeq(text, ",") {
		if name = strings.TrimSpace(name); name != "" {
			applications = append(applications, name)
		}
	}
	slices.Sort(applications)
	return slices.Compact(applications)
}
