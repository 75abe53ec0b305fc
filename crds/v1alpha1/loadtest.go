package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// LoadTest lets the holder of a credential send marked requests through the estate. "pentad load-test run" creates it, and keeps it alive
// with heartbeats. Each test runs once, and an estate runs one at a time.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type LoadTest struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec can't be changed.
	Spec LoadTestSpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status LoadTestStatus `json:"status,omitempty"`
}

// LoadTestSpec is the declared part of a LoadTest.
type LoadTestSpec struct {
	// services get the marked requests. The test's chain also has the services that the calls of their policies reach, at most 100 in all.
	// +listType=set
	Services []string `json:"services"`
	// unguarded must list each service of the chain that has no guards or no sharding key. Pentad can't keep test data out of the stores of
	// such a service. By listing it, you state that it writes nothing, or keeps test data apart by itself.
	// +optional
	// +listType=set
	Unguarded []string `json:"unguarded,omitempty"`
	// checks judge the real traffic of the chain, 1 to 16. The test stops when one is bad, or stays unknown.
	// +listType=atomic
	Checks []ShiftCheck `json:"checks"`
	// maxDuration is the longest time in the phase Running, from 1s to 6h.
	MaxDuration metav1.Duration `json:"maxDuration"`
	// credentialSHA256 is the SHA-256 of the credential, as 64 hexadecimal digits in lower case.
	CredentialSHA256 string `json:"credentialSHA256"`
}

// LoadTestPhase is the progress of a load test.
//
// +enum
type LoadTestPhase string

// The phases, in order.
const (
	// LoadTestPlanned waits for the approval of status.planHash.
	LoadTestPlanned LoadTestPhase = "Planned"
	// LoadTestPreparing waits for relays, guards and checks.
	LoadTestPreparing LoadTestPhase = "Preparing"
	// LoadTestRunning lets marked requests through gateways.
	LoadTestRunning LoadTestPhase = "Running"
	// LoadTestStopping refuses marked requests. For a few seconds, data planes still count the last ones apart.
	LoadTestStopping LoadTestPhase = "Stopping"
	// LoadTestStopped has no effect any more.
	LoadTestStopped LoadTestPhase = "Stopped"
)

// Active reports whether relays have a record of the test.
func (p LoadTestPhase) Active() bool {
	return p == LoadTestPreparing || p == LoadTestRunning || p == LoadTestStopping
}

// Ended reports whether the test admits no more load.
func (p LoadTestPhase) Ended() bool { return p == LoadTestStopping || p == LoadTestStopped }

// StopReason says why a load test has stopped.
//
// +enum
type StopReason string

const (
	// StopRequested means that the command or an operator posted the action stop.
	StopRequested StopReason = "Requested"
	// StopTimeUp means that spec.maxDuration has passed.
	StopTimeUp StopReason = "TimeUp"
	// StopNoHeartbeat means that the command died, or lost the leader.
	StopNoHeartbeat StopReason = "NoHeartbeat"
	// StopCheckBad means that a check of real traffic turned bad.
	StopCheckBad StopReason = "CheckBad"
	// StopCheckUnknown means that a check of real traffic stayed unknown.
	StopCheckUnknown StopReason = "CheckUnknown"
	// StopSwitchover means that a switchover began.
	StopSwitchover StopReason = "Switchover"
	// StopLeaderChanged means that the servers elected a leader.
	StopLeaderChanged StopReason = "LeaderChanged"
	// StopUnsafe means that a condition for the start doesn't hold, such as the guards' ability.
	StopUnsafe StopReason = "Unsafe"
)

// LoadTestStatus is the state of a LoadTest.
type LoadTestStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// phase is the progress of the test.
	// +optional
	Phase LoadTestPhase `json:"phase,omitempty"`
	// reason says why the test has stopped.
	// +optional
	Reason StopReason `json:"reason,omitempty"`
	// message describes the last change of the phase.
	// +optional
	Message string `json:"message,omitempty"`
	// chain has spec.services, and then the services that they call.
	// +optional
	// +listType=atomic
	Chain []string `json:"chain,omitempty"`
	// planHash covers the spec, the chain, its reserved keys and its shadows.
	// +optional
	PlanHash string `json:"planHash,omitempty"`
	// approvedBy names who approved the test.
	// +optional
	ApprovedBy string `json:"approvedBy,omitempty"`
	// startedAt is when the phase Running began.
	// +optional
	StartedAt *metav1.Time `json:"startedAt,omitempty"`
	// stoppedAt is when the test stopped.
	// +optional
	StoppedAt *metav1.Time `json:"stoppedAt,omitempty"`
	// approvals has the approvals so far, where the Estate asks for two.
	// +optional
	// +listType=atomic
	Approvals []Approval `json:"approvals,omitempty"`
	// conditions has Ready, which is true in the phase Running.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// LoadTestDecision is the body of a POST to the subresources approve and stop of a LoadTest.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type LoadTestDecision struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// planHash must be status.planHash for approve, and empty for stop.
	// +optional
	PlanHash string `json:"planHash,omitempty"`
	// reason says why, in at most 1024 bytes.
	// +optional
	Reason string `json:"reason,omitempty"`
}

// LoadTestList is a list of LoadTests.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type LoadTestList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LoadTest `json:"items"`
}
