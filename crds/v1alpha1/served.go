package v1alpha1

// ConditionServed is the type of a condition that is False while relays can't give data planes all that is declared and exported. On a
// Cluster, it covers the relays of that cluster. On a ServicePolicy, it covers the policy's service at all relays. The condition exists after
// this first happened.
const ConditionServed = "Served"

// ServedLevel is the lowest level of the estate at which the leader reports ConditionServed.
const ServedLevel = 5

// Reasons of ConditionServed, the worst first.
const (
	// ReasonNotServed: data planes have an outdated configuration or none, or refuse all calls.
	ReasonNotServed = "NotServed"
	// ReasonPartlyServed: calls work, but relays leave out what the message names.
	ReasonPartlyServed = "PartlyServed"
	// ReasonDataPlaneRejects: some data planes have rejected their configuration, or can't receive it.
	ReasonDataPlaneRejects = "DataPlaneRejects"
	// ReasonNoRelayReports: the state is unknown, because no relay reports.
	ReasonNoRelayReports = "NoRelayReports"
	// ReasonFullyServed: the relays that report have no problem.
	ReasonFullyServed = "FullyServed"
)
