package v1alpha1

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ServicePolicy says how callers reach a service. A service has at most one ServicePolicy.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ServicePolicy struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is declared by the operator.
	Spec ServicePolicySpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status ServicePolicyStatus `json:"status,omitempty"`
}

// ServicePolicySpec is the declared part of a ServicePolicy.
type ServicePolicySpec struct {
	// service is the name of the service in the estate. It can't be changed.
	Service string `json:"service"`
	// failover lists the endpoints that callers use, in order of preference. Each endpoint belongs to the first tier that includes it.
	// Endpoints in no tier are never used. Empty means: scope Center, scope Region, scope Any.
	// +optional
	// +listType=atomic
	Failover []FailoverTier `json:"failover,omitempty"`
	// timeouts limit the duration of calls.
	// +optional
	Timeouts *Timeouts `json:"timeouts,omitempty"`
	// gateway opens the service to requests from outside. Only admins may set or change it.
	// +optional
	Gateway *GatewayRoutes `json:"gateway,omitempty"`
	// weights divides the calls of all callers among these Centers, in proportion to their weights: 0 to 1000. The calls for a center fail
	// over like those of its own callers. Empty means that each caller begins with its first tier of failover.
	// +optional
	Weights map[string]int32 `json:"weights,omitempty"`
	// split divides the calls among instances by their version or their labels. Subsets without a ready instance get no calls. If none has
	// one, all instances get them.
	// +optional
	// +listType=atomic
	Split []Subset `json:"split,omitempty"`
	// routes treat some calls differently. The first route that matches applies.
	// +optional
	// +listType=atomic
	Routes []Route `json:"routes,omitempty"`
	// hashHeader names a header, such as x-user-id. Calls with the same value go to the same instance.
	// +optional
	HashHeader string `json:"hashHeader,omitempty"`
	// endpointsPerCaller gives each caller only about this many endpoints of a large service: 100 to 10000. Relays divide the endpoints
	// among the replicas of each calling workload, so the load is even if these make equally many calls. A workload with too few replicas
	// gets more endpoints for each. Gateways ignore it. It can't be used with hashHeader. Empty means all endpoints.
	// +optional
	EndpointsPerCaller int32 `json:"endpointsPerCaller,omitempty"`
	// retries says which failed calls are sent again. Without it, only calls that reached no server are.
	// +optional
	Retries *Retries `json:"retries,omitempty"`
	// limits are the circuit breaker and the rate limit of each caller's data plane.
	// +optional
	Limits *Limits `json:"limits,omitempty"`
	// outliers keeps calls away from instances that answer with errors.
	// +optional
	Outliers *Outliers `json:"outliers,omitempty"`
	// calls lists the services that this one calls. The status names those with a longer timeout than this service's.
	// +optional
	// +listType=set
	Calls []string `json:"calls,omitempty"`
	// access says who may call the service. Without it, calls have no TLS, and instances that check their callers refuse every call.
	// +optional
	Access *Access `json:"access,omitempty"`
	// importance says which calls are shed first when there is too little room: 1 (last) to 4 (first). A call has the higher number of
	// this field and of its header x-pentad-importance. Empty means 1. Only admins may set or change it.
	// +optional
	Importance int32 `json:"importance,omitempty"`
	// capacity is the safe load of the instances. A TrafficShift needs it.
	// +optional
	Capacity *Capacity `json:"capacity,omitempty"`
}

// FailoverScope is a place relative to the caller.
//
// +enum
type FailoverScope string

const (
	// ScopeCenter is the caller's own center.
	ScopeCenter FailoverScope = "Center"
	// ScopeRegion is the caller's own region.
	ScopeRegion FailoverScope = "Region"
	// ScopeAny is everywhere.
	ScopeAny FailoverScope = "Any"
)

// FailoverTier is a group of endpoints. Exactly one field must be set.
type FailoverTier struct {
	// scope selects endpoints relative to the caller: Center is the caller's center, Region is its region, and Any is everywhere.
	// +optional
	Scope FailoverScope `json:"scope,omitempty"`
	// regions selects the endpoints in these regions.
	// +optional
	// +listType=set
	Regions []string `json:"regions,omitempty"`
	// centers selects the endpoints in these Centers.
	// +optional
	// +listType=set
	Centers []string `json:"centers,omitempty"`
}

// Timeouts limit the duration of calls.
type Timeouts struct {
	// request is the longest time for a whole call, including retries. If the caller has a shorter deadline, that applies. A duration
	// of at most 1h, such as 2s or 1m30s; 120s is stored as 2m0s.
	// +optional
	Request *metav1.Duration `json:"request,omitempty"`
	// connect is the longest time for a new connection. A duration of at most 1h, such as 500ms.
	// +optional
	Connect *metav1.Duration `json:"connect,omitempty"`
}

// ServicePolicyStatus is the observed part of a ServicePolicy.
type ServicePolicyStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions has Ready. It also has Reachable, Served, Supported and TimeoutsFit, each from the time at which it was first False.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ServicePolicyList is a list of ServicePolicies.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ServicePolicyList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []ServicePolicy `json:"items"`
}

// servicePolicyKind describes the kind ServicePolicy.
var servicePolicyKind = &description[*ServicePolicy, ServicePolicySpec, ServicePolicyStatus]{
	Names: Names{
		Kind: KindServicePolicy, Plural: "servicepolicies", Singular: "servicepolicy", Short: []string{"sp"},
	},
	Level:   1,
	New:     func() *ServicePolicy { return &ServicePolicy{} },
	NewList: func() runtime.Object { return &ServicePolicyList{} },
	Parts:   func(p *ServicePolicy) (*ServicePolicySpec, *ServicePolicyStatus) { return &p.Spec, &p.Status },
	Common: func(s *ServicePolicyStatus) (*int64, *[]metav1.Condition) {
		return &s.ObservedGeneration, &s.Conditions
	},

	Default:            DefaultServicePolicy,
	Validate:           ValidateServicePolicy,
	ValidateUpdate:     ValidateServicePolicyUpdate,
	ValidateReferences: validateServicePolicyReferences,

	Status:   servicePolicyStatus,
	Ready:    servicePolicyReady,
	Reported: []string{ConditionReachable, ConditionSupported, ConditionTimeoutsFit, ConditionServed},

	Scope: func(s *Scope, p *ServicePolicy, _ Lookup) { s.addService(p.Spec.Service) },

	Feed: toAgentsAndRelays,

	Columns: []column[*ServicePolicy]{
		{"Service", "The service that the policy is for.", func(p *ServicePolicy) any { return p.Spec.Service }},
		{"Failover", "Where callers go, in order of preference.", func(p *ServicePolicy) any {
			return FailoverOrder(p.Spec.Failover)
		}},
		{"Timeout", "The longest that a whole call may take.", func(p *ServicePolicy) any {
			return duration(p.Spec.Timeouts, func(t *Timeouts) *metav1.Duration { return t.Request })
		}},
	},
	Wide: []column[*ServicePolicy]{
		{"Connect", "The longest that a new connection may take.", func(p *ServicePolicy) any {
			return duration(p.Spec.Timeouts, func(t *Timeouts) *metav1.Duration { return t.Connect })
		}},
	},
	Selectors: func(p *ServicePolicy) fields.Set { return fields.Set{"spec.service": p.Spec.Service} },
}

// ConditionReachable is the type of a ServicePolicy's condition that is False while callers that follow the policy find no healthy
// endpoint. The condition exists after this first happened.
const ConditionReachable = "Reachable"

// Reasons of ConditionReachable.
const (
	// ReasonNoHealthyEndpoint: the message names the callers that find no healthy endpoint.
	ReasonNoHealthyEndpoint = "NoHealthyEndpoint"
	// ReasonNotExported: no cluster exports the service.
	ReasonNotExported = "NotExported"
	// ReasonReachable: callers find healthy endpoints again.
	ReasonReachable = "HealthyEndpoints"
)

// ConditionSupported is the type of a ServicePolicy's condition that is False while some kind of data plane can't do all that the policy
// says. The message names the kind, the field, and what happens instead.
const ConditionSupported = "Supported"

// ConditionTimeoutsFit is the type of a ServicePolicy's condition that is False while a service in spec.calls has a longer timeout.
const ConditionTimeoutsFit = "TimeoutsFit"

// Reasons of ConditionSupported and ConditionTimeoutsFit, when they are False and when they are True.
const (
	ReasonPartlySupported = "PartlySupported"
	ReasonSupported       = "FullySupported"
	ReasonSlowerCallee    = "SlowerCallee"
	ReasonTimeoutsFit     = "NoSlowerCallee"
)

// servicePolicyReady reports whether callers can follow the policy. A policy for a service that doesn't exist yet is ready.
func servicePolicyReady(policy *ServicePolicy) readiness {
	reachable := meta.FindStatusCondition(policy.Status.Conditions, ConditionReachable)
	if reachable != nil && reachable.Status == metav1.ConditionFalse && reachable.Reason == ReasonNoHealthyEndpoint {
		return notReady(reachable.Reason, reachable.Message)
	}
	// Single data planes don't count, because any workload can reject its configuration.
	served := meta.FindStatusCondition(policy.Status.Conditions, ConditionServed)
	if served != nil && served.Status != metav1.ConditionTrue && served.Reason != ReasonDataPlaneRejects {
		return readiness{served.Status, served.Reason, served.Message}
	}
	return ready("InForce", "relays get it with the next change of the intent")
}

// DefaultServicePolicy changes nothing. An absent failover or timeout has a meaning, and stays absent.
func DefaultServicePolicy(*ServicePolicy) {}

const (
	// MaxFailoverTiers is the most tiers in spec.failover of a ServicePolicy.
	MaxFailoverTiers = 16
	// MaxTierNames is the most regions or centers in one tier.
	MaxTierNames = 64
	// MaxTimeout is the longest duration in spec.timeouts of a ServicePolicy.
	MaxTimeout = time.Hour
)

// ValidateServicePolicy validates a ServicePolicy.
func ValidateServicePolicy(policy *ServicePolicy) field.ErrorList {
	errs := validateMeta(policy, apivalidation.NameIsDNSSubdomain)
	spec := field.NewPath("spec")
	errs = append(errs, validateSubdomain(spec.Child("service"), policy.Spec.Service, "orders")...)
	errs = append(errs, validateFailover(spec.Child("failover"), policy.Spec.Failover)...)
	errs = append(errs, validateGateway(spec.Child("gateway"), policy.Spec.Gateway)...)
	errs = append(errs, validateTraffic(spec, &policy.Spec)...)
	errs = append(errs, validateAccess(spec.Child("access"), policy.Spec.Access)...)
	errs = append(errs, validateImportances(spec, &policy.Spec)...)
	errs = append(errs, validateCapacity(spec.Child("capacity"), policy.Spec.Capacity)...)
	if timeouts := policy.Spec.Timeouts; timeouts != nil {
		path := spec.Child("timeouts")
		errs = append(errs, validateTimeout(path.Child("request"), timeouts.Request)...)
		errs = append(errs, validateTimeout(path.Child("connect"), timeouts.Connect)...)
	}
	return errs
}

// ValidateServicePolicyUpdate checks that the service stays the same.
func ValidateServicePolicyUpdate(policy, old *ServicePolicy) field.ErrorList {
	return immutable(field.NewPath("spec", "service"), policy.Spec.Service, old.Spec.Service,
		"make another policy for another service")
}

func validateFailover(path *field.Path, tiers []FailoverTier) field.ErrorList {
	var errs field.ErrorList
	if len(tiers) > MaxFailoverTiers {
		return append(errs, field.TooMany(path, len(tiers), MaxFailoverTiers))
	}
	seen := map[string]*field.Path{}
	once := func(path *field.Path, what, name string) {
		if first, ok := seen[what+"/"+name]; ok {
			err := field.Duplicate(path, name)
			err.Detail = fmt.Sprintf("%s has it already: endpoints belong to the first tier that has them", first)
			errs = append(errs, err)
			return
		}
		seen[what+"/"+name] = path
	}
	for i, tier := range tiers {
		path := path.Index(i)
		if !exactlyOne(tier.Scope != "", len(tier.Regions) > 0, len(tier.Centers) > 0) {
			errs = append(errs, field.Invalid(path, tier, "must have exactly one of scope, regions and centers"))
			continue
		}
		if tier.Scope != "" {
			bad := validateEnum(path.Child("scope"), tier.Scope, ScopeCenter, ScopeRegion, ScopeAny)
			if errs = append(errs, bad...); len(bad) == 0 {
				once(path.Child("scope"), "scope", string(tier.Scope))
			}
		}
		errs = append(errs, validateNames(path.Child("regions"), "region", tier.Regions, once)...)
		errs = append(errs, validateNames(path.Child("centers"), "center", tier.Centers, once)...)
	}
	return errs
}

func validateNames(path *field.Path, what string, list []string, once func(*field.Path, string,
	string)) field.ErrorList {
	if len(list) > MaxTierNames {
		return field.ErrorList{field.TooMany(path, len(list), MaxTierNames)}
	}
	var errs field.ErrorList
	for i, name := range list {
		bad := validateLabel(path.Index(i), name, map[string]string{"region": "hangzhou", "center": "hz-a"}[what])
		if errs = append(errs, bad...); len(bad) == 0 {
			once(path.Index(i), what, name)
		}
	}
	return errs
}

func validateTimeout(path *field.Path, timeout *metav1.Duration) field.ErrorList {
	if timeout == nil || timeout.Duration > 0 && timeout.Duration <= MaxTimeout {
		return nil
	}
	return field.ErrorList{field.Invalid(path, timeout.Duration.String(), "must be above 0s and at most 1h, as in 2s")}
}

func validateServicePolicyReferences(policy, _ *ServicePolicy, lookup Lookup) field.ErrorList {
	spec := field.NewPath("spec")
	errs := validateGatewayReferences(spec.Child("gateway"), policy, lookup)
	if other, ok := lookup.PolicyOf(policy.Spec.Service); ok && other != policy.Name {
		err := field.Duplicate(spec.Child("service"), policy.Spec.Service)
		err.Detail = fmt.Sprintf("service policy %q is already for this service, and a service has one policy", other)
		errs = append(errs, err)
	}
	for _, name := range slices.Sorted(maps.Keys(policy.Spec.Weights)) {
		if _, ok := lookup.Center(name); !ok {
			errs = append(errs, notFound(spec.Child("weights").Key(name), name, "must be the name of a declared Center"))
		}
	}
	for i, tier := range policy.Spec.Failover {
		path := spec.Child("failover").Index(i)
		for j, name := range tier.Centers {
			if _, ok := lookup.Center(name); !ok {
				errs = append(errs, notFound(path.Child("centers").Index(j), name, "must be the name of a declared Center"))
			}
		}
		for j, name := range tier.Regions {
			if !hasRegion(lookup, name) {
				errs = append(errs, notFound(path.Child("regions").Index(j), name, "must be the region of a declared Center"))
			}
		}
	}
	return errs
}

func servicePolicyStatus(policy *ServicePolicy, _ Lookup) ServicePolicyStatus {
	return ServicePolicyStatus{ObservedGeneration: policy.Generation}
}

// FailoverOrder returns the order of preference in one line, such as Center>region:shanghai,shenzhen>Any.
func FailoverOrder(tiers []FailoverTier) string {
	if len(tiers) == 0 { // the default
		tiers = []FailoverTier{{Scope: ScopeCenter}, {Scope: ScopeRegion}, {Scope: ScopeAny}}
	}
	var parts []string
	for _, tier := range tiers {
		switch {
		case len(tier.Regions) > 0:
			parts = append(parts, "region:"+strings.Join(tier.Regions, ","))
		case len(tier.Centers) > 0:
			parts = append(parts, "center:"+strings.Join(tier.Centers, ","))
		default:
			parts = append(parts, string(tier.Scope))
		}
	}
	return strings.Join(parts, ">")
}

func duration(timeouts *Timeouts, which func(*Timeouts) *metav1.Duration) string {
	if timeouts == nil || which(timeouts) == nil {
		return unset
	}
	return which(timeouts).Duration.String()
}
