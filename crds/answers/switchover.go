package answers

import "time"

// Explanation describes the progress of a switchover.
type Explanation struct {
	// Waiting says what the switchover waits for, and what an operator can do.
	Waiting string `json:"waiting"`
	// Details are the last reports of the processes that the switchover waits for, or that a report is missing.
	Details []string `json:"details,omitempty"`
	// Steps are the steps that would follow if the switchover began now. Empty after it has begun.
	Steps []SwitchoverStep `json:"steps,omitempty"`
	// Precheck has the checks of the plan's stores that have keepers. Empty after the switchover has begun.
	Precheck []StorePrecheck `json:"precheck,omitempty"`
	// Moves has the measurements of these stores. Empty before the switchover has begun.
	Moves []StoreMove `json:"moves,omitempty"`
	// Targets has the present state of each service in each cell that the plan moves shards to, the worst first.
	Targets []TargetCell `json:"targets,omitempty"`
	// Workloads has the workloads of Applications in the cells that gain shards. Those that aren't ready come first.
	Workloads []TargetWorkload `json:"workloads,omitempty"`
	// Obsolete says that the plan can't be approved any more: its deadline has passed, or the owners have changed.
	Obsolete bool `json:"obsolete,omitempty"`
	// Reopening names the stores of an aborted switchover whose old primaries have not reported that they are open again.
	Reopening []string `json:"reopening,omitempty"`
}

// TargetWorkload is the state of one workload of an Application in a cluster that shards move to.
type TargetWorkload struct {
	Cells       []string `json:"cells"`
	Cluster     string   `json:"cluster"`
	Application string   `json:"application"`
	Workload    string   `json:"workload"`
	// Release is the release that the cluster reports, and LastGood the one that it must run. Each is 0 if there is none.
	Release  int64 `json:"release"`
	LastGood int64 `json:"lastGood"`
	// Ready counts the ready replicas. It is nil if that is unknown. Needed is the number that the shards need after the move.
	Ready  *int32 `json:"ready,omitempty"`
	Needed int32  `json:"needed"`
	// Waits says why a planned move can't begin yet. It is empty if the workload is ready.
	Waits string `json:"waits,omitempty"`
}

// TargetCell is the state of one service in a cell that shards move to.
type TargetCell struct {
	Cell    string `json:"cell"`
	Service string `json:"service"`
	// Instances counts the instances that registries list. Ready counts the healthy ones in clusters that are not silent.
	Instances int `json:"instances"`
	Ready     int `json:"ready"`
	// Capacity is the safe load of the ready instances, in calls a second. It is nil if no ServicePolicy declares a capacity.
	Capacity *float64 `json:"capacity,omitempty"`
	// Load is the expected load after the move, in calls a second. It is nil while load reports are missing.
	Load *float64 `json:"load,omitempty"`
	// Reconnect is how long gRPC callers may still fail, because they pause between attempts to reach instances that were down.
	Reconnect time.Duration `json:"reconnect,omitempty"`
	// Light is Green, Yellow or Red. Red stops the approval of every switchover but a Disaster.
	Light string `json:"light"`
	// Problems says what is wrong, and what to do.
	Problems []string `json:"problems,omitempty"`
}

// SwitchoverStep is a step of a switchover that has not begun.
type SwitchoverStep struct {
	Phase string `json:"phase"`
	// Does describes the step.
	Does string `json:"does"`
	// Problems are reasons why the step would be delayed or fail. Empty: all checks pass.
	Problems []string `json:"problems,omitempty"`
	// Takes is the expected duration of the step.
	Takes string `json:"takes"`
}
