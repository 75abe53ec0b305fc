package answers

// DrainOutlook describes what happens to the traffic of centers when they are drained, according to the first server that responds.
type DrainOutlook struct {
	Centers []string `json:"centers"`
	// Moved is the number of plain services in these centers that also run elsewhere, so that their traffic leaves.
	Moved int `json:"moved"`
	// Services are the services that stay in use there, each with the reason.
	Services []string `json:"services,omitempty"`
	// Units are the units and stores that stay there until a Switchover moves them.
	Units []string `json:"units,omitempty"`
}
