package dubbo

import (
	"fmt"
	"strings"

	"pentad.dev/pentad/agents/registry"
)

// NacosPrefix begins the names under which providers register in Nacos. There a URL's parts are metadata (NacosRegistry in Dubbo 3).
const NacosPrefix = "providers:"

// Nacos returns the name that consumers look up in Nacos.
func (n Name) Nacos() string { return NacosPrefix + n.Interface + ":" + n.Version + ":" + n.Group }

// ParseNacosName reads providers:interface:version:group.
func ParseNacosName(text string) (Name, error) {
	if parts := strings.Split(text, ":"); len(parts) == 4 {
		if n, err := ParseName(Name{Interface: parts[1], Version: parts[2], Group: parts[3]}.String()); err == nil && n.Nacos() == text {
			return n, nil
		}
	}
	return Name{}, fmt.Errorf("%.300q must have the form providers:interface:version:group, with all three colons: correct it in spec.names.exceptions", text)
}

// FromNacos completes an instance of Nacos from its metadata, which it takes over. Only a provider changes.
func FromNacos(instance registry.Instance) registry.Instance {
	params := parameters(instance.Metadata)
	if params["category"] != "providers" || params[protocolKey] == "" {
		return instance
	}
	var told registry.Instance
	if err := params.setStateAndWeight(&told); err != nil {
		return registry.Instance{ID: instance.ID, Err: err}
	}
	if told.State > instance.State {
		instance.State, instance.StateUnknown = told.State, false
	}
	if params.get("weight") != "" {
		instance.Weight = told.Weight
	}
	instance.Dubbo = params.takeSettings(params.name(params[pathKey]), params[protocolKey], params[pathKey])
	if len(instance.Origin) > 0 {
		instance.Metadata = params.labels()
	}
	return instance
}

// NacosMetadata returns the metadata with which consumers call an entry in Nacos, without the origin.
func NacosMetadata(protocol string, entry registry.Entry) (map[string]string, error) {
	name, err := ParseNacosName(entry.Service)
	if err != nil {
		return nil, err
	}
	return parametersOf(protocol, name, entry.Instance)
}
