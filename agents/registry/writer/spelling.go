package writer

import (
	"slices"
	"strings"

	"pentad.dev/pentad/agents/registry/dubbo"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
)

// keptName returns the name that a service has in the registry that it came from, as callers spell it in the registry of spec. It is empty
// if the service came from no registry.
func keptName(spec *v1alpha1.RegistrySpec, s *catalog.Service) string {
	kept := s.Details.GetNativeName()
	if name, err := dubbo.ParseNacosName(kept); err == nil && hasDubboURLs(spec) {
		return name.String()
	}
	switch name, err := dubbo.ParseName(kept); {
	case spec.Type == v1alpha1.RegistryEureka, spec.Type == v1alpha1.RegistryConsul:
		return kept // their lookups ignore case
	case spec.Type == v1alpha1.RegistryNacos && err == nil && !servesDubbo(spec, kept) && hasProviders(s):
		return name.Nacos()
	}
	// Eureka's names are in upper case, and an alias has the application's own spelling. Of several, lower case wins.
	for _, alias := range s.Details.GetAliases() {
		if strings.EqualFold(alias, kept) {
			kept = max(kept, alias)
		}
	}
	return kept
}

func hasProviders(s *catalog.Service) bool {
	for i := range s.Clusters {
		if slices.ContainsFunc(s.Clusters[i].Slices, func(slice *catalog.Slice) bool { return slice.Dubbo() != "" }) {
			return true
		}
	}
	return false
}

func hasDubboURLs(spec *v1alpha1.RegistrySpec) bool {
	return spec.Type == v1alpha1.RegistryZooKeeper && spec.ZooKeeper.IsDubbo() || spec.Type == v1alpha1.RegistryRedis && spec.Redis.IsDubbo()
}

// servesDubbo reports whether Dubbo's consumers read the entries of a native name.
func servesDubbo(spec *v1alpha1.RegistrySpec, native string) bool {
	return hasDubboURLs(spec) || spec.Type == v1alpha1.RegistryNacos && strings.HasPrefix(native, dubbo.NacosPrefix)
}
