// Package level defines which features a build supports, so that builds of two versions can run side by side.
//
// The estate has one level. Nothing above that level is written: no command in the replicated log, no kind, field or
// enum value of an object, and no field of a record in a cluster's feed. Every member states the highest level that it
// knows when it connects. The leader raises the estate's level once all members know a higher one. The level never
// falls.
//
// Level 1 has the first kinds and commands.
//
// Level 2 adds kind Estate, Cluster.spec.onSilence, clusters that expire (SetLiveness), and restored estates (Reconcile).
//
// Level 3 adds join tokens that can be revoked (RevokeToken).
//
// Level 4 adds:
//   - Kinds: TrafficShift and Registry.
//   - Commands: StepShift, DecideShift, SetConditions and SetMeasured; for the certificates of agents and relays, CreateInvitation,
//     NoteCertificate, UseCertificate and SetRevocation. Snapshots contain invitations and identities.
//   - Status: the condition Ready of every object, the conditions that the leader reports, and Switchover.status.measured.
//   - Cluster.spec: type Kubernetes, allow, network and gateways. Center: the drain annotation.
//   - ServicePolicy.spec: gateway, weights, split, routes, hashHeader, retries, limits, outliers, calls, access, importance and capacity.
//   - Store.spec: the drivers of databases, acknowledgements and lossLimit. Switchover.spec: dryRun.
//   - Unitization.spec: keySources, and reads over HTTP.
//   - The intent feed: the records Level, Identity, Shift and Registry, and the drains of Centers.
//   - The feeds of clusters: transports and application protocols of ports, details of services and endpoints, endpoints of lanes,
//     routes, states of sources, and reports about shifts, registries and the members of stores.
//   - Between processes: members state their level, and agents the id of their run; load reports; the leader's events; signed tasks
//     for keepers; relays tell sidecars where the members of stores are.
//
// Level 5 adds:
//   - Kinds: Application, Release and Removal, with the records Assignment, CanaryWeights and ApplicationReport. Estate.spec: workloads.
//   - Kinds: RecoveryPlan, Recovery and Entry. Switchover: spec.unitizations, and the span of lost writes.
//   - Kinds: Tenant and ChangeFreeze. Estate: spec.members, spec.approvals and status.breakGlass. status.approvals. Cluster.spec: gatewayTLS.
//   - The kind LoadTest, with the record Marking. Unitization.spec: reservedKeys. Store.spec: shadow. ServicePolicy.spec: capacity.measured.
//   - The records HookOrder and HookReport.
//   - Commands: UpdateStatus and Act, which serve every kind that acts. They replace StepShift and DecideShift, and SetConditions for
//     Registries. Every command may name its actor.
//   - Switchover.spec: stores and withoutStandby. Store.status: degraded and withoutStandby. The command Resync. The hash of a Disaster's
//     plan covers its mode, acceptDataLoss, oldPrimaries and supersedes.
//   - The feeds of clusters: pod ranges, and whether a single port is named. Cluster.status: the condition AddressesUnique.
//   - Registry.spec: import.resolveHostNames, consul.tags and redis.sentinelPrimary.
//   - The feeds of clusters: the settings of Dubbo's providers.
//   - TrafficShift.spec: checks[].maxMeanLatency and moves[].toPrimary. Extensions, and queries before the start.
//   - The condition Served of Clusters and ServicePolicies.
//   - ServicePolicy.spec: endpointsPerCaller, gateway.allowEscapedSlashes, gateway.allowUnderscores, and the timeout 0s in routes.
//   - Unitization.spec.key: the function CRC32, and form. Guards state the forms that they know.
//   - A Switchover that ends while its cells have no ready instance is not Ready.
//   - metadata.ownerReferences take effect when an owner is deleted.
//   - Store.spec: maintenance and elasticMember, and the condition KeepersInCharge.
//   - The condition Writable of Unitizations and Stores.
//   - Cluster.spec: serviceAccounts, and certificates for ServiceAccount tokens. A full list of certificates drops replaced ones.
//   - Between processes: keepers state their level, and get the later fields of signed tasks only then.
//
// Level 6 adds:
//   - Store: spec.failover, its status, and the actions approve and revoke. Signed tasks name the keepers of all members, which then
//     give promises to their primary. A Unitization with isolation Keep may have such a store.
//   - Store.status: unproven. Fences, restores and triggers rely only on a primary, a permit and replication that were observed.
//   - The command StoreReports carries these observations. Agents send StoreReport.observed at every level, so that doctor can name the
//     triggers that level 6 would disarm; earlier servers ignore the field.
//   - Application.status.clusters[].provisional, also in the record Assignment: agents delete data only for a good release.
//   - Unitization.spec: units[].additionalStores, and storePlan[].mayFallBehind in the plans that move such units.
//   - The record StoreWebhookReport: who may call the webhook of a store.
//   - The record StoreFindings for members with webhooks, and Switchover.status.measured[].by.
//   - The record StoreFindings: the times of steps, for the waterfall of a switchover. Agents send them at every level.
//   - Switchover.status: reconnect, also in the command Converged.
//   - Application.status: volumes. The replicas of a divided workload return to their volumes after its total has changed.
//   - A Disaster needs no acceptDataLoss for an asynchronous store that keeps its primary.
//   - Between processes: a signed task says whether its Disaster has BreakGlass. Keepers of level 6 get that field at every level.
//   - Unitization.spec: hold. RecoveryPlan.spec and Recovery.status: otherState.
//   - The command ChangeLease, for jobs that run once in a unit. Snapshots contain the leases.
//   - Between processes: relays pass on the leases of jobs and the renewals of workloads' certificates.
//   - Application.spec: perCell, and the annotations for cells in its resources. Releases with the field cells, and site in their orders.
//   - Estate.spec.workloads: sidecarImage and envoyImage. Cluster.spec.workloads[]: unitizations.
//   - Load reports: a relay's problems say in fields whether routes leave out a LoadTest or a TrafficShift.
//
// All new features of a release have the same, next level.
package level

const (
	// Known is the highest level that this build knows.
	Known uint32 = 6
	// Unstated is the level of an agent or a relay that doesn't state one. Builds that know a higher level state it.
	Unstated uint32 = 3
)
