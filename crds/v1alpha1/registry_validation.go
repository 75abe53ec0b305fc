package v1alpha1

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Limits of Registries.
const (
	// MaxRegistries limits the Registries of an estate.
	MaxRegistries = 256
	// MaxRegistryAddresses limits spec.addresses.
	MaxRegistryAddresses = 16
	// MaxRegistryClusters limits spec.import.clusters.
	MaxRegistryClusters = 64
	// MaxRegistryConditions limits the networks and the metadata of one cluster, and spec.import.labels.
	MaxRegistryConditions = 32
	// MaxRegistryNames limits each list of services, and spec.names.exceptions.
	MaxRegistryNames = 1000
	// MaxRegistryText limits each name, pattern, key and value, in bytes.
	MaxRegistryText = 512
	// MaxRegistryWrites limits spec.export.writesPerSecond.
	MaxRegistryWrites = 10000
)

// namePlaceholder stands for the registry's name of a service in spec.names.template.
const namePlaceholder = "{name}"

// ValidateRegistry validates a Registry. Its name must be a DNS-1123 label, because it is a part of the names of feeds.
func ValidateRegistry(registry *Registry) field.ErrorList {
	errs := validateMeta(registry, apivalidation.NameIsDNSLabel)
	if registry.Name == "reports" {
		errs = append(errs, field.Invalid(field.NewPath("metadata", "name"), registry.Name, "each agent's own feed has this name: choose another one"))
	}
	spec, path := &registry.Spec, field.NewPath("spec")
	errs = append(errs, validateEnum(path.Child("type"), spec.Type,
		RegistryConsul, RegistryRedis, RegistryZooKeeper, RegistryEtcd, RegistryNacos, RegistryEureka)...)
	errs = append(errs, validateRegistryAddresses(path.Child("addresses"), spec.Addresses)...)
	if spec.Credentials != "" {
		errs = append(errs, validateLabel(path.Child("credentials"), spec.Credentials, "consul-token")...)
	}
	if spec.Import == nil && spec.Export == nil {
		errs = append(errs, field.Required(path.Child("import"), "a Registry needs import, export or both"))
	}
	errs = append(errs, validateRegistryImport(path.Child("import"), spec.Import)...)
	errs = append(errs, validateRegistryExport(path.Child("export"), spec.Export)...)
	errs = append(errs, validateRegistryNames(path.Child("names"), spec.Names)...)
	errs = append(errs, validateLabel(path.Child("port", "name"), spec.Port.Name, "http")...)
	errs = append(errs, validateRegistryNumber(path.Child("port", "number"), spec.Port.Number, 1, 1<<16-1)...)
	if spec.Cutover != nil {
		errs = append(errs, validateRegistryNumber(path.Child("cutover", "percent"), spec.Cutover.Percent, 0, 100)...)
		if spec.Import == nil {
			errs = append(errs, field.Forbidden(path.Child("cutover"), "moves calls away from imported instances, so it needs spec.import"))
		}
	}
	return append(errs, validateRegistrySections(path, spec)...)
}

// validateRegistrySections validates the section of the spec's type, and refuses the sections of other types.
func validateRegistrySections(path *field.Path, spec *RegistrySpec) (errs field.ErrorList) {
	for _, section := range []struct {
		of       RegistryType
		name     string
		present  bool
		validate func(*field.Path, *RegistrySpec) field.ErrorList
	}{
		{RegistryConsul, "consul", spec.Consul != nil, spec.Consul.validate},
		{RegistryRedis, "redis", spec.Redis != nil, spec.Redis.validate},
		{RegistryZooKeeper, "zooKeeper", spec.ZooKeeper != nil, spec.ZooKeeper.validate},
		{RegistryEtcd, "etcd", spec.Etcd != nil, spec.Etcd.validate},
		{RegistryNacos, "nacos", spec.Nacos != nil, spec.Nacos.validate},
		{RegistryEureka, "eureka", spec.Eureka != nil, spec.Eureka.validate},
	} {
		if section.of == spec.Type {
			errs = append(errs, section.validate(path.Child(section.name), spec)...)
		} else if section.present {
			errs = append(errs, field.Forbidden(path.Child(section.name),
				fmt.Sprintf("belongs to the type %s, but spec.type is %q: remove it", section.of, spec.Type)))
		}
	}
	return errs
}

func validateRegistryAddresses(path *field.Path, addresses []string) (errs field.ErrorList) {
	switch n := len(addresses); {
	case n == 0:
		return field.ErrorList{field.Required(path, "must name at least one server, such as consul.example.com:8500")}
	case n > MaxRegistryAddresses:
		return field.ErrorList{field.TooMany(path, n, MaxRegistryAddresses)}
	}
	for i, address := range addresses {
		if portOfServer(address) == 0 {
			errs = append(errs, field.Invalid(path.Index(i), address,
				"must be host:port in lower case, without a scheme or a path, such as consul.example.com:8500"))
		} else if slices.Contains(addresses[:i], address) {
			errs = append(errs, field.Duplicate(path.Index(i), address))
		}
	}
	return errs
}

// portOfServer returns the port of a server's address, or 0 if the address is no valid host:port.
func portOfServer(address string) uint16 {
	if at, err := netip.ParseAddrPort(address); err == nil {
		if ip := at.Addr(); ip.Zone() != "" || ip.IsUnspecified() || ip.IsMulticast() {
			return 0
		}
		return at.Port()
	}
	host, text, _ := strings.Cut(address, ":")
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || len(validation.IsDNS1123Subdomain(strings.TrimSuffix(host, "."))) > 0 {
		return 0
	}
	return uint16(port)
}

func validateRegistryImport(path *field.Path, imported *RegistryImport) (errs field.ErrorList) {
	if imported == nil {
		return nil
	}
	errs = append(errs, validateRegistryClusters(path.Child("clusters"), imported.Clusters)...)
	errs = append(errs, validateRegistryPatterns(path.Child("services"), imported.Services)...)
	if n := len(imported.Labels); n > MaxRegistryConditions {
		return append(errs, field.TooMany(path.Child("labels"), n, MaxRegistryConditions))
	}
	for i, key := range imported.Labels {
		for _, message := range validation.IsQualifiedName(key) {
			errs = append(errs, field.Invalid(path.Child("labels").Index(i), key, message))
		}
	}
	return errs
}

// validateRegistryClusters checks that no instance can belong to two clusters.
func validateRegistryClusters(path *field.Path, clusters []RegistryCluster) (errs field.ErrorList) {
	switch n := len(clusters); {
	case n == 0:
		return field.ErrorList{field.Required(path, "must name at least one Cluster whose agent reads the registry")}
	case n > MaxRegistryClusters:
		return field.ErrorList{field.TooMany(path, n, MaxRegistryClusters)}
	}
	networks := make([][]netip.Prefix, len(clusters))
	for i, c := range clusters {
		at := path.Index(i)
		errs = append(errs, validateLabel(at.Child("name"), c.Name, "hz-a-vm")...)
		if slices.ContainsFunc(clusters[:i], func(other RegistryCluster) bool { return other.Name == c.Name }) {
			errs = append(errs, field.Duplicate(at.Child("name"), c.Name))
		}
		if len(clusters) > 1 && len(c.Networks)+len(c.Metadata) == 0 {
			errs = append(errs, field.Required(at.Child("networks"), "with several clusters, each needs networks or metadata that select its instances"))
		}
		var wrong field.ErrorList
		networks[i], wrong = parseRegistryNetworks(at.Child("networks"), c.Networks)
		errs = append(append(errs, wrong...), validateRegistryMetadata(at.Child("metadata"), c.Metadata)...)
	}
	if len(errs) > 0 {
		return errs
	}
	for i, c := range clusters {
		for j, other := range clusters[:i] {
			if networksMeet(networks[i], networks[j]) && metadataMeet(c.Metadata, other.Metadata) {
				errs = append(errs, field.Invalid(path.Index(i), c.Name, fmt.Sprintf(
					"an instance could also belong to cluster %q: give the two networks that don't overlap, or different values for one key of metadata",
					other.Name)))
				break
			}
		}
	}
	return errs
}

// networksMeet reports whether an address can be in both lists. An empty list has all addresses.
func networksMeet(a, b []netip.Prefix) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, func(p netip.Prefix) bool { return slices.ContainsFunc(b, p.Overlaps) })
}

// metadataMeet reports whether an instance can have both sets of metadata.
func metadataMeet(a, b map[string]string) bool {
	for key, value := range a {
		if other, ok := b[key]; ok && other != value {
			return false
		}
	}
	return true
}

func parseRegistryNetworks(path *field.Path, networks []string) (prefixes []netip.Prefix, errs field.ErrorList) {
	if n := len(networks); n > MaxRegistryConditions {
		return nil, field.ErrorList{field.TooMany(path, n, MaxRegistryConditions)}
	}
	for i, text := range networks {
		switch prefix, err := netip.ParsePrefix(text); {
		case err != nil || prefix.Addr().Is4In6():
			errs = append(errs, field.Invalid(path.Index(i), text, "must be a range of addresses, such as 10.1.0.0/16 or fd00:1::/48"))
		case prefix.Masked() != prefix:
			errs = append(errs, field.Invalid(path.Index(i), text, fmt.Sprintf("must be spelled %s", prefix.Masked())))
		default:
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes, errs
}

func validateRegistryMetadata(path *field.Path, metadata map[string]string) (errs field.ErrorList) {
	if n := len(metadata); n > MaxRegistryConditions {
		return field.ErrorList{field.TooMany(path, n, MaxRegistryConditions)}
	}
	for _, key := range slices.Sorted(maps.Keys(metadata)) {
		if wrong := validateRegistryText(path, key); len(wrong) > 0 {
			errs = append(errs, wrong...)
		} else {
			errs = append(errs, validateRegistryText(path.Key(key), metadata[key])...)
		}
	}
	return errs
}

func validateRegistryExport(path *field.Path, export *RegistryExport) field.ErrorList {
	if export == nil {
		return nil
	}
	errs := validateLabel(path.Child("cluster"), export.Cluster, "hz-a-vm")
	if len(export.Services) == 0 {
		errs = append(errs, field.Required(path.Child("services"), `must name the services to write, such as orders.shop or "*.shop"`))
	}
	wrong := validateRegistryPatterns(path.Child("services"), export.Services)
	errs = append(errs, wrong...)
	for i, pattern := range export.Services {
		if len(wrong) == 0 && len(validation.IsDNS1123Subdomain(strings.ReplaceAll(pattern, "*", "x"))) > 0 {
			errs = append(errs, field.Invalid(path.Child("services").Index(i), pattern,
				`must be a name in the catalog, in lower case, such as orders.shop or "*.shop"`))
		}
	}
	errs = append(errs, validateRegistryNumber(path.Child("writesPerSecond"), export.WritesPerSecond, 1, MaxRegistryWrites)...)
	if export.ConfirmedRemoval != "" {
		errs = append(errs, validateRegistryText(path.Child("confirmedRemoval"), export.ConfirmedRemoval)...)
	}
	return errs
}

func validateRegistryPatterns(path *field.Path, patterns []string) (errs field.ErrorList) {
	if n := len(patterns); n > MaxRegistryNames {
		return field.ErrorList{field.TooMany(path, n, MaxRegistryNames)}
	}
	for i, pattern := range patterns {
		errs = append(errs, validateRegistryText(path.Index(i), pattern)...)
	}
	return errs
}

func validateRegistryNames(path *field.Path, names RegistryNames) (errs field.ErrorList) {
	if before, after, found := strings.Cut(names.Template, namePlaceholder); !found || !hasNamespace(before+"x"+after) {
		errs = append(errs, field.Invalid(path.Child("template"), names.Template,
			"must have {name} once, and give a name of the form service.namespace in lower case, such as {name}.shop"))
	}
	path = path.Child("exceptions")
	if n := len(names.Exceptions); n > MaxRegistryNames {
		return append(errs, field.TooMany(path, n, MaxRegistryNames))
	}
	natives := map[string]string{}
	for _, native := range slices.Sorted(maps.Keys(names.Exceptions)) {
		service := names.Exceptions[native]
		switch wrong := validateRegistryText(path, native); {
		case len(wrong) > 0:
			errs = append(errs, wrong...)
		case !hasNamespace(service):
			errs = append(errs, field.Invalid(path.Key(native), service, "must have the form service.namespace in lower case, such as orders.shop"))
		case natives[service] != "":
			errs = append(errs, duplicate(path.Key(native), service, fmt.Sprintf("%q gives this service too: choose another name", natives[service])))
		}
		natives[service] = native
	}
	return errs
}

// hasNamespace reports whether a name has the form service.namespace.
func hasNamespace(name string) bool {
	service, namespace, _ := strings.Cut(name, ".")
	return len(validation.IsDNS1123Label(service)) == 0 && len(validation.IsDNS1123Label(namespace)) == 0
}

func validateRegistryText(path *field.Path, text string) field.ErrorList {
	switch {
	case len(text) > MaxRegistryText:
		return field.ErrorList{field.TooLong(path, "", MaxRegistryText)}
	case text == "" || strings.ContainsFunc(text, unicode.IsControl):
		return field.ErrorList{field.Invalid(path, text, "must not be empty, and must not have control characters")}
	}
	return nil
}

func validateRegistryNumber(path *field.Path, value, least, most int32) field.ErrorList {
	if value < least || value > most {
		return field.ErrorList{field.Invalid(path, value, fmt.Sprintf("must be from %d to %d", least, most))}
	}
	return nil
}
