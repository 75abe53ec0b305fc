package nacos

import (
	"cmp"
	"slices"
	"strings"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/dubbo"
)

// protocol returns the protocol of Dubbo that the Registry's port names. It is empty for another port.
func (c *client) protocol() string {
	switch c.conn.Spec.Port.Name {
	case "dubbo":
		return "dubbo"
	case "tri", "grpc":
		return "tri"
	}
	return ""
}

// labelsOf returns the metadata of an entry, without origin and lease. A provider of Dubbo also has the parts of its URL there.
func (c *client) labelsOf(entry registry.Entry) (map[string]string, error) {
	if strings.HasPrefix(entry.Service, dubbo.NacosPrefix) {
		return dubbo.NacosMetadata(cmp.Or(dubbo.Protocol(entry.Dubbo), c.protocol(), "dubbo"), entry)
	}
	return entry.Metadata, nil
}

// oneProtocol keeps the providers of one protocol, because a service of the catalog has one port. Dubbo registers all under one name.
func (c *client) oneProtocol(instances []registry.Instance) []registry.Instance {
	want := cmp.Or(c.protocol(), "dubbo")
	other := func(i registry.Instance) bool { return i.Dubbo != "" && dubbo.Protocol(i.Dubbo) != want }
	if slices.ContainsFunc(instances, func(i registry.Instance) bool { return i.Dubbo != "" && len(i.Origin) == 0 && !other(i) }) {
		return slices.DeleteFunc(instances, other)
	}
	return instances
}
