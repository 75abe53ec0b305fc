package v1alpha1

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// RegistriesLevel is the level of the estate from which Registries exist.
const RegistriesLevel = 4

// The conditions of a Registry that the leader reports. Each is True while its direction works in all clusters. Its reason is the worst
// state of any cluster.
const (
	// ConditionImported has the counts of services and instances in its message, and the errors.
	ConditionImported = "Imported"
	// ConditionExported has the count of entries in its message, and the errors.
	ConditionExported = "Exported"
)

// ReasonNotUsed is the reason of ConditionImported or ConditionExported after its section was removed from the spec.
const ReasonNotUsed = "NotUsed"

// registryKind describes the kind Registry.
var registryKind = &description[*Registry, RegistrySpec, RegistryStatus]{
	Names:   Names{Kind: KindRegistry, Plural: "registries", Singular: "registry", Short: []string{"reg"}},
	Level:   RegistriesLevel,
	New:     func() *Registry { return &Registry{} },
	NewList: func() runtime.Object { return &RegistryList{} },
	Parts:   func(r *Registry) (*RegistrySpec, *RegistryStatus) { return &r.Spec, &r.Status },
	Common:  func(s *RegistryStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Default:            DefaultRegistry,
	Validate:           ValidateRegistry,
	ValidateUpdate:     validateRegistryUpdate,
	ValidateReferences: validateRegistryReferences,

	Status:   func(r *Registry, _ Lookup) RegistryStatus { return RegistryStatus{ObservedGeneration: r.Generation} },
	Ready:    registryReady,
	Reported: []string{ConditionImported, ConditionExported},

	Scope: (*Scope).addRegistry,

	Feed: toAgentsAndRelays,

	Columns: []column[*Registry]{
		{"Type", "The software of the registry.", func(r *Registry) any { return string(r.Spec.Type) }},
		{"Import", "The state of the import.", func(r *Registry) any { return r.state(ConditionImported, r.Spec.Import != nil) }},
		{"Export", "The state of the export.", func(r *Registry) any { return r.state(ConditionExported, r.Spec.Export != nil) }},
		{"Message", "The counts, or what fails.", func(r *Registry) any { return registryReady(r).message }},
	},
	Wide: []column[*Registry]{
		{"Addresses", "The registry's servers.", func(r *Registry) any { return few(r.Spec.Addresses, func(a string) string { return a }) }},
		{"Cutover", "The share of calls that goes to instances outside the registry.", func(r *Registry) any {
			if r.Spec.Cutover == nil {
				return unset
			}
			return fmt.Sprintf("%d%%", r.Spec.Cutover.Percent)
		}},
	},
	Selectors: func(r *Registry) fields.Set { return fields.Set{"spec.type": string(r.Spec.Type)} },
}

// Defaults of a Registry.
const (
	defaultNameTemplate    = namePlaceholder + ".default"
	defaultWritesPerSecond = 100
	dubboPortName          = "dubbo"
	dubboPortNumber        = 20880
)

// DefaultRegistry sets the default template of names, the port, and the rate of writes.
func DefaultRegistry(registry *Registry) {
	spec := &registry.Spec
	spec.Names.Template = cmp.Or(spec.Names.Template, defaultNameTemplate)
	spec.Port.Name = cmp.Or(spec.Port.Name, spec.defaultPortName())
	if spec.Port.Name == dubboPortName {
		spec.Port.Number = cmp.Or(spec.Port.Number, dubboPortNumber)
	}
	spec.Port.Number = cmp.Or(spec.Port.Number, 80)
	if spec.Export != nil {
		spec.Export.WritesPerSecond = cmp.Or(spec.Export.WritesPerSecond, defaultWritesPerSecond)
	}
}

func (s *RegistrySpec) defaultPortName() string {
	switch {
	case s.Type == RegistryRedis && s.Redis.IsDubbo(), s.Type == RegistryZooKeeper && s.ZooKeeper.IsDubbo():
		return dubboPortName
	case s.Type == RegistryEtcd:
		return "grpc"
	}
	return "http"
}

// ImportsInto reports whether the agent of a cluster reads the registry.
func (s *RegistrySpec) ImportsInto(cluster string) bool {
	return s.Import != nil && slices.ContainsFunc(s.Import.Clusters, func(c RegistryCluster) bool { return c.Name == cluster })
}

// ExportsFrom reports whether the agent of a cluster writes into the registry.
func (s *RegistrySpec) ExportsFrom(cluster string) bool {
	return s.Export != nil && s.Export.Cluster == cluster
}

// RegistriesOf returns all registries, sorted by name.
// If lookup can't list them, it logs an error and returns none. See List.
func RegistriesOf(lookup Lookup) iter.Seq[*Registry] {
	if with, ok := lookup.(interface{ Registries() iter.Seq[*Registry] }); ok {
		return with.Registries()
	}
	return listOrLog[*Registry](lookup)
}

func validateRegistryUpdate(registry, old *Registry) field.ErrorList {
	path := field.NewPath("spec")
	errs := immutable(path.Child("type"), registry.Spec.Type, old.Spec.Type, "create another Registry for other software")
	if now, was := registry.Spec.Export, old.Spec.Export; now != nil && was != nil && !was.Purge {
		errs = append(errs, immutable(path.Child("export", "cluster"), now.Cluster, was.Cluster,
			"only that cluster's agent can delete the entries that it wrote, so run `pentad registry purge "+registry.Name+"` first")...)
	}
	return errs
}

func validateRegistryReferences(registry, old *Registry, lookup Lookup) (errs field.ErrorList) {
	declared := map[string]bool{}
	for cluster := range lookup.Clusters() {
		declared[cluster.Name] = true
	}
	check := func(path *field.Path, name string) {
		if !declared[name] {
			errs = append(errs, notFound(path, name, "must be the name of a declared Cluster: see kubectl get clusters"))
		}
	}
	path := field.NewPath("spec")
	if imported := registry.Spec.Import; imported != nil {
		for i, cluster := range imported.Clusters {
			check(path.Child("import", "clusters").Index(i).Child("name"), cluster.Name)
		}
	}
	if export := registry.Spec.Export; export != nil {
		check(path.Child("export", "cluster"), export.Cluster)
	}
	if old == nil && len(slices.Collect(RegistriesOf(lookup))) >= MaxRegistries {
		errs = append(errs, field.Invalid(field.NewPath("metadata", "name"), registry.Name,
			fmt.Sprintf("an estate has at most %d Registries: delete another one first", MaxRegistries)))
	}
	return errs
}

// reported returns the condition of a direction that the spec uses. It returns nil if the leader has not reported it yet.
func (r *Registry) reported(condition string) *metav1.Condition {
	if c := meta.FindStatusCondition(r.Status.Conditions, condition); c != nil && c.Reason != ReasonNotUsed {
		return c
	}
	return nil
}

// state returns the state of a direction for a table.
func (r *Registry) state(condition string, used bool) string {
	switch c := r.reported(condition); {
	case !used:
		return unset
	case c == nil:
		return "Waiting"
	default:
		return c.Reason
	}
}

// registryReady reports whether all directions in the spec work.
func registryReady(r *Registry) readiness {
	var counts []string
	for _, direction := range []struct {
		condition string
		used      bool
	}{{ConditionImported, r.Spec.Import != nil}, {ConditionExported, r.Spec.Export != nil}} {
		switch c := r.reported(direction.condition); {
		case !direction.used:
		case c == nil:
			return notReady("Waiting", "no report of its agents yet: see `pentad registry "+r.Name+"`")
		case c.Status != metav1.ConditionTrue:
			return notReady(c.Reason, c.Message)
		default:
			counts = append(counts, c.Message)
		}
	}
	return ready("Synced", strings.Join(counts, "; "))
}
