package dubbo

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/agents/registry"
)

// endpointsKey is the key of the metadata that lists the port of each protocol. See ServiceInstanceMetadataUtils in Dubbo 3.
const endpointsKey = "dubbo.endpoints"

// IsApplication reports whether metadata belongs to an application's instance of Dubbo 3. Spring Cloud registers in the same places.
func IsApplication(metadata map[string]string) bool {
	return metadata[endpointsKey] != "" || metadata["dubbo.metadata.revision"] != ""
}

// Application completes an application's instance from its metadata: the port of the protocol, the state and the weight. The instance keeps
// its port if the metadata lists no ports.
func Application(instance registry.Instance, protocol string) (registry.Instance, error) {
	if text := instance.Metadata[endpointsKey]; text != "" {
		type endpoint struct {
			Port     int    `json:"port"`
			Protocol string `json:"protocol"`
		}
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
