package v1alpha1

import "slices"

// lateField is a field, or a value of a field, that was added after its kind. Earlier builds refuse it. So operators may use it
// only when the whole estate has its level.
//
// +k8s:deepcopy-gen=false
// +k8s:openapi-gen=false
type lateField struct {
	level uint32
	// name is the path of the field, such as "spec.onSilence". If only a value is new, the name contains it.
	name string
	used func(Object) bool
}

// lateFields are all late fields by kind, the highest level first. If a validation rule is relaxed, add the values that only the
// new rule accepts.
var lateFields = map[string][]lateField{
	KindServicePolicy: {
		{5, "spec.capacity.measured", func(o Object) bool { c := o.(*ServicePolicy).Spec.Capacity; return c != nil && c.Measured != nil }},
		{5, "spec.routes[].timeout: 0s", func(o Object) bool { return slices.ContainsFunc(o.(*ServicePolicy).Spec.Routes, Route.unlimited) }},
		{5, "spec.gateway.allowEscapedSlashes", func(o Object) bool { g := o.(*ServicePolicy).Spec.Gateway; return g != nil && g.AllowEscapedSlashes }},
		{5, "spec.gateway.allowUnderscores", func(o Object) bool { g := o.(*ServicePolicy).Spec.Gateway; return g != nil && g.AllowUnderscores }},
		{5, "spec.endpointsPerCaller", func(o Object) bool { return o.(*ServicePolicy).Spec.EndpointsPerCaller != 0 }},
		{4, "spec.gateway", func(o Object) bool { return o.(*ServicePolicy).Spec.Gateway != nil }},
		{4, "spec.weights", func(o Object) bool { return len(o.(*ServicePolicy).Spec.Weights) > 0 }},
		{4, "spec.split", func(o Object) bool { return len(o.(*ServicePolicy).Spec.Split) > 0 }},
		{4, "spec.routes", func(o Object) bool { return len(o.(*ServicePolicy).Spec.Routes) > 0 }},
		{4, "spec.hashHeader", func(o Object) bool { return o.(*ServicePolicy).Spec.HashHeader != "" }},
		{4, "spec.retries", func(o Object) bool { return o.(*ServicePolicy).Spec.Retries != nil }},
		{4, "spec.limits", func(o Object) bool { return o.(*ServicePolicy).Spec.Limits != nil }},
		{4, "spec.outliers", func(o Object) bool { return o.(*ServicePolicy).Spec.Outliers != nil }},
		{4, "spec.calls", func(o Object) bool { return len(o.(*ServicePolicy).Spec.Calls) > 0 }},
		{4, "spec.access", func(o Object) bool { return o.(*ServicePolicy).Spec.Access != nil }},
		{4, "spec.importance", func(o Object) bool { return o.(*ServicePolicy).Spec.Importance != 0 }},
		{4, "spec.capacity", func(o Object) bool { return o.(*ServicePolicy).Spec.Capacity != nil }},
	},
	KindUnitization: {
		{6, "spec.hold", func(o Object) bool { return o.(*Unitization).Spec.Hold != nil }},
		{6, "spec.units[].additionalStores", hasAdditionalStores},
		{5, "spec.reservedKeys", func(o Object) bool { return o.(*Unitization).Spec.ReservedKeys != nil }},
		{5, "spec.key.function: CRC32", hashesKeys},
		{4, "spec.services[].reads: HTTP", hasHTTPReads},
		{4, "spec.keySources", func(o Object) bool { return len(o.(*Unitization).Spec.KeySources) > 0 }},
	},
	KindRecoveryPlan: {
		{6, "spec.otherState", func(o Object) bool { return len(o.(*RecoveryPlan).Spec.OtherState) > 0 }},
	},
	KindStore: {
		{FailoverLevel, "spec.failover", func(o Object) bool { return o.(*Store).Spec.Failover != nil }},
		{5, "spec.shadow", func(o Object) bool { return o.(*Store).Spec.Shadow != nil }},
		{5, "spec.maintenance", func(o Object) bool { return len(o.(*Store).Spec.Maintenance) > 0 }},
		{5, "spec.elasticMember", func(o Object) bool { return o.(*Store).Spec.ElasticMember != nil }},
		{4, "spec.members[]: a driver other than webhook", func(o Object) bool {
			return slices.ContainsFunc(o.(*Store).Spec.Members, func(m StoreMember) bool { _, database := m.Driver(); return database != nil })
		}},
		{4, "spec.acknowledgements", func(o Object) bool { return o.(*Store).Spec.Acknowledgements != 0 }},
		{4, "spec.lossLimit", func(o Object) bool { return o.(*Store).Spec.LossLimit != nil }},
	},
	KindSwitchover: {
		{5, "spec.unitizations", func(o Object) bool { return len(o.(*Switchover).Spec.Unitizations) > 0 }},
		{5, "spec.stores", func(o Object) bool { return len(o.(*Switchover).Spec.Stores) > 0 }},
		{5, "spec.withoutStandby", func(o Object) bool { return len(o.(*Switchover).Spec.WithoutStandby) > 0 }},
		{4, "spec.dryRun", func(o Object) bool { return o.(*Switchover).Spec.DryRun }},
	},
	KindRegistry: {
		{5, "spec.import.resolveHostNames", func(o Object) bool { i := o.(*Registry).Spec.Import; return i != nil && i.ResolveHostNames }},
		{5, "spec.consul.tags", func(o Object) bool { c := o.(*Registry).Spec.Consul; return c != nil && c.Tags }},
		{5, "spec.redis.sentinelPrimary", func(o Object) bool { r := o.(*Registry).Spec.Redis; return r != nil && r.SentinelPrimary != "" }},
	},
	KindTrafficShift: {
		{5, "spec.moves[].toPrimary", func(o Object) bool {
			return slices.ContainsFunc(o.(*TrafficShift).Spec.Moves, func(m Move) bool { return m.ToPrimary != "" })
		}},
		{5, "spec.checks[].maxMeanLatency", func(o Object) bool {
			return slices.ContainsFunc(o.(*TrafficShift).Spec.Checks, func(c ShiftCheck) bool { return c.MaxMeanLatency != nil })
		}},
	},
	KindApplication: {
		{CellsLevel, "spec.perCell", func(o Object) bool { return o.(*Application).Spec.PerCell }},
	},
	KindEstate: {
		{CellsLevel, "spec.workloads.sidecarImage", func(o Object) bool {
			w := o.(*Estate).Spec.Workloads
			return w != nil && w.SidecarImage != ""
		}},
		{CellsLevel, "spec.workloads.envoyImage", func(o Object) bool {
			w := o.(*Estate).Spec.Workloads
			return w != nil && w.EnvoyImage != ""
		}},
		{5, "spec.members", func(o Object) bool { return o.(*Estate).Spec.Members != nil }},
		{5, "spec.approvals", func(o Object) bool { return o.(*Estate).Spec.Approvals != nil }},
		{5, "spec.workloads", func(o Object) bool { return o.(*Estate).Spec.Workloads != nil }},
	},
	KindCluster: {
		{CellsLevel, "spec.workloads[].unitizations", func(o Object) bool {
			return slices.ContainsFunc(o.(*Cluster).Spec.Workloads, func(w ClusterWorkload) bool { return len(w.Unitizations) > 0 })
		}},
		{5, "spec.gatewayTLS", func(o Object) bool { return o.(*Cluster).Spec.GatewayTLS != nil }},
		{5, "spec.serviceAccounts", func(o Object) bool { return o.(*Cluster).Spec.ServiceAccounts != nil }},
		{4, "spec.type: Kubernetes", func(o Object) bool { return o.(*Cluster).Spec.Type == ClusterKubernetes }},
		{4, "spec.allow", func(o Object) bool { return o.(*Cluster).Spec.Allow != nil }},
		{4, "spec.network", func(o Object) bool { return o.(*Cluster).Spec.Network != "" }},
		{4, "spec.gateways", func(o Object) bool { return len(o.(*Cluster).Spec.Gateways) > 0 }},
		{2, "spec.onSilence", func(o Object) bool { return o.(*Cluster).Spec.OnSilence != nil }},
	},
}

// LevelOfFields returns the lowest level of the estate at which all fields of a kind may be used.
func LevelOfFields(kind string) uint32 {
	if late := lateFields[kind]; len(late) > 0 {
		return late[0].level
	}
	return 1
}

// LevelOf returns the level of the estate that an object's fields need, and the field that needs it. The field is empty if the
// object uses no late field.
func LevelOf(object Object) (level uint32, field string) {
	for _, late := range lateFields[KindOf(object)] {
		if late.used(object) {
			return late.level, late.name
		}
	}
	return 1, ""
}

// EstateLevel returns the level of the estate that a Lookup belongs to. All servers must compute the same results, so rules and
// statuses that differ between levels must use this level. The Lookup of a client has no level. Then EstateLevel returns 0, which
// is below all levels.
func EstateLevel(lookup Lookup) uint32 {
	if leveled, ok := lookup.(interface{ Level() uint32 }); ok {
		return leveled.Level()
	}
	return 0
}
