// Package podconfig is the contract between injection, which writes pod templates, and the Pentad that runs in those pods.
//
// The two may be different builds, because a Release keeps its sidecar's image. So no value here may change, and a new field must be
// absent unless a new annotation asks for it.
package podconfig

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	kjson "sigs.k8s.io/json"
)

// The ports of an injected pod.
const (
	// PortCallers takes the calls of the Service.
	PortCallers = 15500
	// PortSidecar and PortWrapper answer the kubelet for the sidecar, and for the wrapper of a container's command.
	PortSidecar, PortWrapper = 15501, 15502
	// PortBehindEnvoy is the guard's port on loopback, if Envoy takes the calls.
	PortBehindEnvoy = 15503
	// PortEnvoyAdmin and PortEnvoyCalls are Envoy's ports on loopback.
	PortEnvoyAdmin, PortEnvoyCalls = 15000, 15001
)

// The endpoints for the kubelet.
const (
	// PathStarted passes when the next containers may start.
	PathStarted = "/startedz"
	PathReady   = "/readyz"
	PathAlive   = "/livez"
	// PathDrain answers when callers have left, after at most DrainSeconds.
	PathDrain = "/drain"
	// PathEnvoy passes when Envoy is ready.
	PathEnvoy = "/envoy/readyz"
)

// DrainSeconds is the longest time for which a pod that is being deleted waits for its callers to leave.
const DrainSeconds = 10

// LabelWrapped is "true" on a pod that takes calls for a wrapped program. The wrapper tells the agent whether that program serves.
const LabelWrapped = "pentad.dev/wrapped"

const (
	// ReportEvery is the pause between two equal reports, and ReportLasts how long the agent keeps one.
	ReportEvery, ReportLasts = 10 * time.Second, 35 * time.Second
	// Unreported is the state of a program about which the agent has no report.
	Unreported = "unreported"
)

// The volumes of an injected pod, and their files.
const (
	Root = "/.pentad"
	// DirIdentity has the ServiceAccount's token and the estate's CAs.
	DirIdentity       = Root + "/identity"
	FileToken, FileCA = "token", "ca.crt"
	// DirData has a data directory for each process.
	DirData = Root + "/data"
	// DirBin gets a copy of the sidecar's executable.
	DirBin     = Root + "/bin"
	Executable = DirBin + "/pentad"
	// DirEnvoy is shared by the sidecar and Envoy alone.
	DirEnvoy       = Root + "/envoy"
	EnvoyBootstrap = DirEnvoy + "/envoy.json"
)

// The variables with which the kubelet tells Pentad's processes about their pod.
const EnvName, EnvNamespace, EnvIP = "PENTAD_POD_NAME", "PENTAD_POD_NAMESPACE", "PENTAD_POD_IP"

// The values of Settings.Envoy.
const (
	// EnvoyCalls is an Envoy for the calls to other services.
	EnvoyCalls = "calls"
	// EnvoyAccess also checks the pod's callers by the service's access rules.
	EnvoyAccess = "access"
)

// The values of Program.Ends.
const (
	// Once is for a Job, which waits for its turn.
	Once = "once"
	// Scheduled is for a CronJob, which is skipped if it isn't its turn.
	Scheduled = "scheduled"
)

// Settings is what Pentad's processes in a pod know from the pod's template.
type Settings struct {
	Cluster string `json:"cluster"`
	Region  string `json:"region"`
	Cell    string `json:"cell"`
	// Service is the name of the pod's Service, or else of its workload, without the namespace.
	Service string  `json:"service"`
	Stores  []Store `json:"stores,omitempty"`
	// Port is the application's port behind the guard. It is 0 if the pod takes no calls.
	Port int32 `json:"port,omitempty"`
	// Health must pass once before the application gets calls. It may be nil.
	Health *corev1.ProbeHandler `json:"health,omitempty"`
	Envoy  string               `json:"envoy,omitempty"`
	// Program is nil unless a container's command is wrapped.
	Program *Program `json:"program,omitempty"`
}

// Store is a Store with its port on loopback.
type Store struct {
	Name string `json:"name"`
	Port int32  `json:"port"`
}

// Address returns where the pod reaches the store's primary.
func (s Store) Address() string { return fmt.Sprintf("127.0.0.1:%d", s.Port) }

// Program describes a wrapped command.
type Program struct {
	// When is active or single.
	When string `json:"when"`
	// Lease names the workload in its namespace.
	Lease string `json:"lease"`
	// Ends is empty for a program that should run for ever.
	Ends string `json:"ends,omitempty"`
	// StopSeconds is the time between SIGTERM and SIGKILL. 0 means the default.
	StopSeconds int64 `json:"stopSeconds,omitempty"`
	// Startup, Readiness and Liveness are the container's own probes. Their ports are numbers.
	Startup   *corev1.Probe `json:"startup,omitempty"`
	Readiness *corev1.Probe `json:"readiness,omitempty"`
	Liveness  *corev1.Probe `json:"liveness,omitempty"`
}

// String returns the settings as an argument of a container. It has no $, which the kubelet would take for a variable.
func (s Settings) String() string {
	text, _ := json.Marshal(s) // it has only strings and numbers
	return strings.ReplaceAll(string(text), "$", `\u0024`)
}

// Parse reverses String.
func Parse(text string) (s Settings, err error) {
	unknown, err := kjson.UnmarshalStrict([]byte(text), &s)
	switch {
	case err != nil:
		return s, err
	case len(unknown) > 0:
		return s, fmt.Errorf("%w: the sidecar's image is older than the Pentad that has injected it, so name a newer one",
			errors.Join(unknown...))
	case s.Cluster == "" || s.Cell == "" || s.Service == "":
		return s, errors.New("cluster, cell and service are required")
	}
	return s, nil
}
