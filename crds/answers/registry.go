package answers

// Registries is the answer of /v1/registries: all Registries, sorted by name.
type Registries struct {
	About
	Registries []Registry `json:"registries"`
}

// OneRegistry is the answer of /v1/registries/NAME.
type OneRegistry struct {
	About
	Registry
}

// Registry has the last reports of the agents about a Registry.
type Registry struct {
	Name string `json:"name"`
	Type string `json:"type"`
	// Generation is the generation of the Registry that the states are about.
	Generation int64    `json:"generation"`
	Addresses  []string `json:"addresses"`
	// Imports has an entry for each cluster that imports.
	Imports []RegistryImport `json:"imports,omitempty"`
	Export  *RegistryExport  `json:"export,omitempty"`
}

// States of an import or an export.
const (
	// RegistrySynced: it works.
	RegistrySynced = "Synced"
	// RegistryEmpty: the registry answers, but nothing is imported or exported. The error says what matches nothing.
	RegistryEmpty = "Empty"
	// RegistryWaiting: the agent has just begun, or doesn't have this generation of the Registry yet.
	RegistryWaiting = "Waiting"
	// RegistrySilent: the agent isn't heard. The counts are its last ones.
	RegistrySilent = "Silent"
	// RegistryLost: the registry doesn't answer.
	RegistryLost = "Lost"
	// RegistryFailed: the registry refuses the agent, or the agent can't use the Registry.
	RegistryFailed = "Failed"
	// RegistryHeld: an export waits until an operator confirms a large removal.
	RegistryHeld = "Held"
	// RegistryPurging: an export deletes its entries. RegistryPurged: it has deleted all.
	RegistryPurging = "Purging"
	RegistryPurged  = "Purged"
)

// RegistryImport says what a cluster takes from a registry.
type RegistryImport struct {
	Cluster string `json:"cluster"`
	State   string `json:"state"`
	// Error says what fails, and what to do.
	Error     string `json:"error,omitempty"`
	Services  int    `json:"services"`
	Instances int    `json:"instances"`
	// LeftOut counts the entries that can't be used, and Reasons explains up to ten of them.
	LeftOut int      `json:"leftOut"`
	Reasons []string `json:"reasons,omitempty"`
	// Collisions describes up to ten names that are refused, because an older name gives the same service.
	Collisions []string `json:"collisions,omitempty"`
}

// RegistryExport says what a cluster has written into a registry.
type RegistryExport struct {
	Cluster string `json:"cluster"`
	State   string `json:"state"`
	// Error says what fails, and what to do.
	Error   string `json:"error,omitempty"`
	Entries int    `json:"entries"`
	// Pending counts the writes that are still to do.
	Pending int `json:"pending"`
	// Removal counts the entries that stay until an operator confirms RemovalCode.
	Removal     int    `json:"removal,omitempty"`
	RemovalCode string `json:"removalCode,omitempty"`
}
