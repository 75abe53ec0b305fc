package rollout

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/federation/application"
)

// finding returns the worst finding about the release that a cluster runs, or the zero value.
func (m *member) finding() application.Finding {
	if m.evidence == nil {
		return application.Finding{}
	}
	return m.evidence.Run.Worst()
}

// faulty reports whether a finding keeps a cluster from being ready.
func (m *member) faulty() bool {
	kind := m.finding().Kind
	return kind == application.Missing || kind == application.Failing
}

// judgeFindings returns the summary of an application that is ready in all its clusters, and adds to its message.
// Findings change only the conditions. No decision reads them, so they can't take a release back.
func (r *run) judgeFindings(placed []*member) summary {
	var all application.Outcome
	for _, m := range placed {
		found := m.finding()
		found.Object = m.has.Cluster + ": " + found.Object
		all.Findings = append(all.Findings, found)
	}

	worst := all.Worst()
	if worst.Kind == "" {
		return summary{ready: metav1.ConditionTrue, reason: "RolledOut"}
	}

	r.status.Message = worst.String()
	if worst.Kind == application.Unchecked {
		return summary{ready: metav1.ConditionUnknown, reason: string(worst.Kind)}
	}
	return summary{ready: metav1.ConditionFalse, reason: string(worst.Kind)}
}
