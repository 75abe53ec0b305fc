package answers

// Cutover says how far the calls of a service have moved away from one Registry.
type Cutover struct {
	// Registry is the name of the Registry.
	Registry string `json:"registry"`
	// Percent is the share of the calls that should go to instances outside the registry.
	Percent int `json:"percent"`
	// Port is the port that the registry's instances serve. All numbers are for this port.
	Port string `json:"port"`
	// Inside counts the instances that only this registry names, and Outside all others. Instances in lanes don't count.
	Inside  Instances `json:"inside"`
	Outside Instances `json:"outside"`
	// Results has one entry for the callers of each center and network. For a service with units, it has one for each active cell.
	Results []CutoverResult `json:"results,omitempty"`
}

// Instances counts instances.
type Instances struct {
	Ready int `json:"ready"`
	Total int `json:"total"`
}

// CutoverResult is the share of some calls that relays send to instances outside a registry. It is computed, not measured.
type CutoverResult struct {
	// Center and Network are where the callers are. They are empty if Cell is set.
	Center  string `json:"center,omitempty"`
	Network string `json:"network,omitempty"`
	// Cell is the cell that gets the calls, if the service has units.
	Cell    string  `json:"cell,omitempty"`
	Percent float64 `json:"percent"`
	// Why says why Percent differs from the cutover's percent. It is empty if they are equal.
	Why string `json:"why,omitempty"`
}
