package pods

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/federation/identity"
)

// programPath is where a pod puts the state of its program.
const programPath = "/v1/program"

// reportsPerSecond limits the reports of all pods. They have their own limit, so that they never delay a certificate.
const reportsPerSecond = 500

// Programs keeps the states of programs that Pentad starts and stops in pods.
type Programs interface {
	// ReportProgram records a state for the pod that a token belongs to. The state is empty while the program serves. It fails with
	// ErrToken if the token is not valid, or lacks the audience or a pod.
	ReportProgram(ctx context.Context, token, audience, state string) error
}

func (s *Service) takeReport(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), answerWithin)
	defer cancel()

	state := r.URL.Query().Get("state")
	token, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	switch {
	case !s.reports.Allow():
		http.Error(w, fmt.Sprintf("the agent takes at most %d reports each second: try again", reportsPerSecond), http.StatusTooManyRequests)
	case len(validation.IsValidLabelValue(state)) > 0:
		http.Error(w, fmt.Sprintf("state: %.64q must be the value of a label", state), http.StatusBadRequest)
	default:
		if err := s.Programs.ReportProgram(ctx, token, Audience(s.Cluster), state); err != nil {
			http.Error(w, err.Error(), codeOf(err))
		}
	}
}

// ReportProgram tells the agent why the pod's program doesn't serve. state is empty if it does.
func (f Folder) ReportProgram(ctx context.Context, state string) error {
	token, err := os.ReadFile(f.Token)
	if err != nil {
		return err
	}
	trusted, err := os.ReadFile(f.CA)
	if err != nil {
		return err
	}
	authorities, err := identity.ParseCertificates(trusted)
	if err != nil {
		return fmt.Errorf("%s: %w", f.CA, err)
	}

	at := url.URL{Scheme: "https", Host: f.Agent, Path: programPath, RawQuery: url.Values{"state": {state}}.Encode()}
	call, err := http.NewRequestWithContext(ctx, http.MethodPut, at.String(), nil)
	if err != nil {
		return err
	}
	answer, err := Client{Cluster: f.Cluster, Authorities: authorities}.send(call, string(token))
	if err != nil {
		return err
	}
	defer answer.Body.Close()

	if body, _ := io.ReadAll(io.LimitReader(answer.Body, maxRequest)); answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", answer.Status, bytes.TrimSpace(body))
	}
	return nil
}
