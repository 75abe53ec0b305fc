package reader

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"unique"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// maxValidTraits limits the cache of traits that have passed validation.
const maxValidTraits = 256

// mapping applies a Registry's spec to single names and instances. Only one goroutine at a time may use it.
type mapping struct {
	estate   string
	kind     v1alpha1.RegistryType
	names    *registry.Names
	patterns []string
	networks []netip.Prefix
	metadata map[string]string
	// labels and metadataKeys are sorted.
	labels, metadataKeys []string
	hostNames            bool
	// section is the field with the settings of the registry's type.
	section string
	port    *modelpb.Port
	faults  Faults
	// valid saves the validation for most instances, because they share their traits.
	valid map[traits]unique.Handle[traits]
}

func newMapping(cfg Config) (*mapping, error) {
	if cfg.Spec == nil || cfg.Spec.Import == nil {
		return nil, errors.New("spec.import: must say which instances to import")
	}
	imports := cfg.Spec.Import
	i := slices.IndexFunc(imports.Clusters, func(c v1alpha1.RegistryCluster) bool { return c.Name == cfg.Cluster })
	if i < 0 {
		return nil, fmt.Errorf("spec.import.clusters: must have the cluster %q", cfg.Cluster)
	}
	names, err := registry.NamesOf(cfg.Spec)
	if err != nil {
		return nil, fmt.Errorf("spec.%w", err)
	}
	labels := append([]string{registry.TLSKey, v1alpha1.LabelUnit}, imports.Labels...)
	m := &mapping{
		estate: cfg.Estate, names: names, patterns: imports.Services, metadata: imports.Clusters[i].Metadata,
		labels: slices.Compact(slices.Sorted(slices.Values(labels))), port: portOf(cfg.Spec), faults: cfg.Faults,
		valid: map[traits]unique.Handle[traits]{}, metadataKeys: slices.Sorted(maps.Keys(imports.Clusters[i].Metadata)),
		hostNames: imports.ResolveHostNames, section: "the layout", kind: cfg.Spec.Type,
	}
	if kind := string(cfg.Spec.Type); kind != "" {
		m.section = "spec." + strings.ToLower(kind[:1]) + kind[1:]
	}
	for j, text := range imports.Clusters[i].Networks {
		network, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, fmt.Errorf("spec.import.clusters[%d].networks[%d]: %q must be an address range, such as 10.1.0.0/16", i, j, text)
		}
		m.networks = append(m.networks, network)
	}
	if errs := model.ValidatePort(field.NewPath("spec", "port"), m.port); len(errs) > 0 {
		return nil, errs.ToAggregate()
	}
	return m, nil
}

// portOf returns the port of every imported service (rule 4).
func portOf(spec *v1alpha1.RegistrySpec) *modelpb.Port {
	name := cmp.Or(spec.Port.Name, "http")
	return &modelpb.Port{
		Name: name, Number: uint32(cmp.Or(spec.Port.Number, 80)),
		Protocol: cmp.Or(model.ProtocolOf(name), modelpb.Protocol_PROTOCOL_TCP), AppProtocol: name,
	}
}

// imports reports whether the spec asks for a service.
func (m *mapping) imports(native string) bool {
	return len(m.patterns) == 0 || registry.MatchNative(m.kind, m.patterns, native)
}

// name returns the name of the service for a native name.
func (m *mapping) name(native string) (string, error) {
	name, err := m.names.Service(native)
	if err != nil {
		return "", err
	}
	return name, first(model.ValidateService(m.service(name, native, nil, 0)))
}

// entry converts an instance. It returns false for an instance that came through this estate (rule 18).
func (m *mapping) entry(i registry.Instance) (entry, bool) {
	if i.Origin.Passed(m.estate) && !m.faults.ImportOwnEntries.Active() {
		return entry{}, false
	}
	e, err := m.convert(i)
	if err != nil {
		e = unused(0, leftOut, fmt.Sprintf("instance %.100q: %s", i.ID, printable(err.Error(), maxReason)))
	}
	e.id = hash(i.ID)
	return e, true
}

func (m *mapping) convert(i registry.Instance) (entry, error) {
	if i.Err != nil {
		return entry{}, i.Err
	}
	address, err := netip.ParseAddr(i.Host)
	address = address.Unmap()
	if where := cmp.Or(m.otherMetadata(i.Metadata), m.otherNetwork(address)); where != "" && !m.faults.NoSelection.Active() {
		return unused(0, elsewhere, where), nil
	}
	use := usable
	if err != nil {
		use = named
	}
	size := 0
	for key, value := range i.Metadata {
		size += len(key) + len(value)
	}
	switch {
	case use == named && !isHostName(i.Host):
		return entry{}, fmt.Errorf("the host %.100q must be an IP address or a DNS name", i.Host)
	case use == named && !m.hostNames:
		return entry{}, fmt.Errorf("the host %.100q must be an IP address, unless spec.import.resolveHostNames is true", i.Host)
	case !isOneMachine(address):
		return entry{}, fmt.Errorf("the host %.100q must be the address of one machine, without a zone", i.Host)
	case i.Port < 1 || i.Port > 65535:
		return entry{}, fmt.Errorf("the port %d must be between 1 and 65535", i.Port)
	case size > MaxMetadata:
		return entry{}, fmt.Errorf("the metadata has %d bytes, but may have at most %d", size, MaxMetadata)
	case modelpb.EndpointState_name[int32(i.State)] == "":
		return entry{}, fmt.Errorf("the state %d is unknown", i.State)
	}
	shared, err := m.traits(i)
	return entry{
		at: netip.AddrPortFrom(address, uint16(i.Port)), stateUnknown: i.StateUnknown, foreign: len(i.Origin) > 0,
		traits: shared, weight: uint16(min(i.Weight, model.MaxWeight)), state: state(i.State), use: use,
	}, err
}

func isOneMachine(address netip.Addr) bool {
	return address.Zone() == "" && !address.IsUnspecified() && !address.IsMulticast()
}

// otherMetadata returns the metadata that puts an instance outside this cluster (rule 6), or "".
func (m *mapping) otherMetadata(metadata map[string]string) string {
	for _, key := range m.metadataKeys {
		if got, ok := metadata[key]; !ok {
			return "no " + key
		} else if got != m.metadata[key] {
			return fmt.Sprintf("%s=%.63s", key, got)
		}
	}
	return ""
}

// otherNetwork returns the range around an address outside this cluster (rule 6), or "". An invalid address may be anywhere, so every
// agent reports it.
func (m *mapping) otherNetwork(address netip.Addr) string {
	if len(m.networks) == 0 || !address.IsValid() || slices.ContainsFunc(m.networks, func(p netip.Prefix) bool { return p.Contains(address) }) {
		return ""
	}
	around, _ := address.Prefix(min(address.BitLen()-8, 64))
	return around.String()
}

// traits returns the labels, aliases and origin of an instance. A wrong label is an error, because an instance without its label could get
// calls that are meant for another version.
func (m *mapping) traits(i registry.Instance) (none unique.Handle[traits], _ error) {
	unit, err := i.Unit()
	if err != nil {
		return none, err
	}
	if unit != "" && !model.IsLabelValue(unit) {
		return none, fmt.Errorf("the unit %.100q in the metadata must be the name of a unit, such as rz01", unit)
	}

	var labels []string
	for _, key := range m.labels {
		if key == registry.TLSKey && i.ExpectsTLS(m.kind) {
			labels = append(labels, key+"=true")
		} else if key == v1alpha1.LabelUnit && unit != "" {
			labels = append(labels, key+"="+unit)
		} else if value, ok := i.Metadata[key]; ok {
			if !model.IsLabelValue(value) {
				return none, fmt.Errorf("the metadata %s=%.100q can't be a label: use at most 63 letters, digits, '-', '_' and '.'", key, value)
			}
			labels = append(labels, key+"="+value)
		}
	}
	t := traits{labels: join(labels), aliases: join(i.Aliases), origin: join(i.Origin), dubbo: i.Dubbo}
	if shared, ok := m.valid[t]; ok {
		return shared, nil
	}
	if strings.Contains(strings.Join(i.Origin, ""), separator) {
		return none, fmt.Errorf("the origin %.100q must be printable text", i.Origin.String())
	}
	if err := first(slices.Concat(
		model.ValidateEndpointDetails(field.NewPath("details"), t.details()),
		model.ValidateEndpointSlice(&modelpb.EndpointSlice{Service: "any", PortNames: []string{m.port.GetName()}, Origin: i.Origin, Dubbo: i.Dubbo}),
		model.ValidateService(m.service("any", "", slices.Compact(slices.Sorted(slices.Values(i.Aliases))), 0)),
	)); err != nil {
		return none, err
	}
	if len(m.valid) == maxValidTraits {
		clear(m.valid)
	}
	shared := unique.Make(t)
	m.valid[shared.Value()] = shared
	return shared, nil
}

// service returns the record of a service.
func (m *mapping) service(name, native string, aliases []string, createdUnixMs int64) *modelpb.Service {
	return &modelpb.Service{
		Name: name, Ports: []*modelpb.Port{m.port}, CreatedUnixMs: createdUnixMs,
		Details: &modelpb.ServiceDetails{NativeName: native, Aliases: aliases},
	}
}

func first(errs field.ErrorList) error {
	if len(errs) == 0 {
		return nil
	}
	return errs[0]
}
