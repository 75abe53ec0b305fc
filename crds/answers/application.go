package answers

// Applications is the answer of /v1/applications: all Applications, sorted by name, without workloads and problems.
type Applications struct {
	About
	Applications []Application `json:"applications"`
	// Removals has a sentence for each deleted Application whose objects aren't gone yet.
	Removals []string `json:"removals,omitempty"`
}

// OneApplication is the answer of /v1/applications/NAME.
type OneApplication struct {
	About
	Application
}

// Application has the decisions of the servers about an Application, and the last reports of the agents.
type Application struct {
	Name    string `json:"name"`
	Phase   string `json:"phase"`
	Message string `json:"message,omitempty"`
	// Release is the number of the newest release. LastGood is 0 if no release has passed.
	Release  int64                `json:"release"`
	LastGood int64                `json:"lastGood"`
	Clusters []ApplicationCluster `json:"clusters"`
}

// States of an application in a cluster, beside the agent's Ready, Progressing, Refused and Failed.
const (
	// ApplicationUnknown means that there is no current report. The numbers are the last ones.
	ApplicationUnknown = "Unknown"
	// ApplicationWaiting means that no release has reached the cluster yet.
	ApplicationWaiting = "Waiting"
	// ApplicationRemoving means that the application leaves the cluster.
	ApplicationRemoving = "Removing"
)

// ApplicationCluster is an application in one cluster.
type ApplicationCluster struct {
	Cluster string `json:"cluster"`
	Center  string `json:"center"`
	State   string `json:"state"`
	// Step is the cluster's step in the present rollout, from 1, or 0.
	Step int `json:"step,omitempty"`
	// Release is the release that the agent has reported, and Ordered is the one that it should run. Either may be 0.
	Release int64 `json:"release"`
	Ordered int64 `json:"ordered"`
	// Canary is the release that should run beside it with Weight percent of the calls, or 0.
	Canary int64 `json:"canary,omitempty"`
	Weight int32 `json:"weight,omitempty"`
	// Ready and Wanted count the pods of all workloads.
	Ready     int32                 `json:"ready"`
	Wanted    int32                 `json:"wanted"`
	Workloads []ApplicationWorkload `json:"workloads,omitempty"`
	// Problems says why the state isn't Ready.
	Problems []string `json:"problems,omitempty"`
}

// ApplicationWorkload has the numbers of a workload's pods.
type ApplicationWorkload struct {
	Name   string `json:"name"`
	Canary bool   `json:"canary,omitempty"`
	Ready  int32  `json:"ready"`
	Wanted int32  `json:"wanted"`
}
