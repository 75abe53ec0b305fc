package issuing

import (
	"encoding/json"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/google/uuid"
)

// identityAudit records the requests of agents and relays for certificates and signed tasks in the audit log. It uses the same format as
// the API's requests (audit.k8s.io/v1), so that the same tools can read both. It records neither join tokens nor keys.
type identityAudit struct {
	log *slog.Logger
	mu  sync.Mutex
	out io.Writer
}

// identityEvent is a request for a certificate and its result.
type identityEvent struct {
	Verb string
	// Caller made the request, from the address From.
	Caller, From string
	// Identity is the identity in the requested certificate.
	Identity string
	// ServiceAccount is NAMESPACE/NAME of the pod that gets the certificate, if it is for one.
	ServiceAccount string
	Err            error
}

type auditLine struct {
	Kind       string     `json:"kind"`
	APIVersion string     `json:"apiVersion"`
	Level      string     `json:"level"`
	AuditID    string     `json:"auditID"`
	Stage      string     `json:"stage"`
	RequestURI string     `json:"requestURI"`
	Verb       string     `json:"verb"`
	User       auditUser  `json:"user"`
	SourceIPs  []string   `json:"sourceIPs,omitempty"`
	Status     auditState `json:"responseStatus"`
	Received   time.Time  `json:"requestReceivedTimestamp"`
	// Annotations has the ServiceAccount of a pod, or the order in a task.
	Annotations map[string]string `json:"annotations,omitempty"`
}

type auditUser struct {
	Username string `json:"username"`
}

type auditState struct {
	Status  string `json:"status"`
	Message string `json:"message,omitempty"`
}

// newAuditLine describes a request. err is the reason for its refusal, or nil.
func newAuditLine(verb, uri, caller string, err error) auditLine {
	line := auditLine{
		Kind: "Event", APIVersion: "audit.k8s.io/v1", Level: "Metadata", AuditID: uuid.NewString(), Stage: "ResponseComplete",
		RequestURI: uri, Verb: verb, User: auditUser{caller}, Status: auditState{Status: "Success"}, Received: time.Now().UTC(),
	}
	if err != nil {
		line.Status = auditState{Status: "Failure", Message: err.Error()}
	}
	return line
}

// write adds an event to the audit log, if there is one, and to the process's log.
func (a *identityAudit) write(e identityEvent) {
	line := newAuditLine(e.Verb, "/pentad/identities/"+e.Identity, e.Caller, e.Err)
	log := a.log
	if e.ServiceAccount != "" {
		line.Annotations = map[string]string{"pentad.dev/service-account": e.ServiceAccount}
		log = log.With("serviceAccount", e.ServiceAccount)
	}
	if e.From != "" {
		line.SourceIPs = []string{e.From}
	}
	if e.Err != nil {
		log.Warn("no certificate was signed", "request", e.Verb, "identity", e.Identity, "by", e.Caller, "error", e.Err)
	} else {
		log.Info("a certificate was signed", "request", e.Verb, "identity", e.Identity, "by", e.Caller)
	}
	a.writeLine(line)
}

// writeLine adds a line to the audit log, if there is one.
func (a *identityAudit) writeLine(line auditLine) {
	if a.out == nil {
		return
	}
	data, err := json.Marshal(line)
	if err != nil {
		return // can't happen: all fields are strings
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, err := a.out.Write(append(data, '\n')); err != nil {
		a.log.Warn("failed to write the audit log", "error", err)
	}
}
