// Package recoveryreport writes the report of a Recovery for auditors. It uses only that object, and judges nothing again: the figures and
// their verdicts come from its status.
package recoveryreport

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/presentation/timeline"
	"pentad.dev/pentad/unitization/recovery"
)

// Report has everything that the page shows. Its JSON is the report for programs.
type Report struct {
	Name        string    `json:"name"`
	UID         string    `json:"uid"`
	GeneratedAt time.Time `json:"generatedAt"`
	Version     string    `json:"version"`
	// Exceptions lists failed steps, and what operators skipped, repeated, confirmed or accepted.
	Exceptions []string `json:"exceptions"`
	// OtherState says what the run did about the state outside the stores.
	OtherState []recovery.Coverage     `json:"otherState,omitempty"`
	Spec       v1alpha1.RecoverySpec   `json:"spec"`
	Status     v1alpha1.RecoveryStatus `json:"status"`
	// AuditHead is the newest record of the audit trail, as SEQUENCE:HASH. AuditUnknown says why it could not be read.
	AuditHead    string `json:"auditHead,omitempty"`
	AuditUnknown string `json:"auditUnknown,omitempty"`
}

// New returns the report of a run in any phase. version is the version of this program.
func New(o *v1alpha1.Recovery, now time.Time, version string) Report {
	return Report{
		Name:        o.Name,
		UID:         string(o.UID),
		GeneratedAt: now.UTC(),
		Version:     version,
		Exceptions:  exceptions(o),
		OtherState:  recovery.OtherState(&o.Status),
		Spec:        o.Spec,
		Status:      o.Status,
	}
}

func exceptions(o *v1alpha1.Recovery) []string {
	all := []string{}
	add := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	if o.Spec.AcceptDataLoss {
		add("The run was allowed to lose acknowledged writes.")
	}
	for _, p := range o.Spec.OldPrimaries {
		if p.Fact == v1alpha1.OldPrimaryPoweredOff {
			add("The operator confirmed that the old primary of store %s was powered off.", p.Store)
		} else {
			add("The operator accepted that the state of the old primary of store %s was unknown. Two writers were possible.", p.Store)
		}
	}
	for _, store := range o.Spec.WithoutStandby {
		add("Store %s was allowed to open without a standby.", store)
	}
	for _, d := range o.Status.Decisions {
		switch d.Action {
		case v1alpha1.RecoverySkip:
			add("%s skipped step %s: %s", d.By, d.Step, d.Reason)
		case v1alpha1.RecoveryRetry:
			add("%s retried step %s: %s", d.By, d.Step, d.Reason)
		case v1alpha1.RecoveryAbort:
			add("%s aborted the run: %s", d.By, d.Reason)
		}
		if d.IgnorePrecheck {
			add("%s accepted red prechecks.", d.By)
		}
	}
	for _, s := range o.Status.Steps {
		if s.Phase == v1alpha1.StepFailed {
			add("Step %s failed: %s", s.Name, s.Message)
		}
	}
	return all
}

// Figure is the RTO or the RPO in words.
type Figure struct {
	Name, Meaning, Value, Judgement, Basis string
	Verdict                                v1alpha1.Verdict
}

// Figures returns the RTO and the RPO.
func (r Report) Figures() []Figure {
	return []Figure{
		figure("RTO", "time without writes", r.Status.Figures.RTO, r.Status.Objectives.RTO),
		figure("RPO", "time span of lost writes", r.Status.Figures.RPO, r.Status.Objectives.RPO),
	}
}

func figure(name, meaning string, f v1alpha1.Figure, objective *metav1.Duration) Figure {
	out := Figure{Name: name, Meaning: meaning, Value: "unknown", Basis: f.Message, Verdict: f.Verdict}
	if f.Value != nil {
		out.Value = timeline.Format(f.Value.Duration)
	}
	if f.Verdict == "" {
		out.Verdict, out.Basis = v1alpha1.VerdictUnknown, "nothing has been measured"
	}
	switch {
	case objective == nil:
		out.Judgement = "no objective"
	case f.Verdict == v1alpha1.VerdictMet:
		out.Judgement = "objective of " + timeline.Format(objective.Duration) + " met"
	case f.Verdict == v1alpha1.VerdictMissed:
		out.Judgement = "objective of " + timeline.Format(objective.Duration) + " missed"
	default:
		out.Judgement = "objective of " + timeline.Format(objective.Duration) + " not proved"
	}
	return out
}

// cost describes a store's time without writes, its loss, and who has measured them.
func cost(all []v1alpha1.MeasuredStore, store string) [3]string {
	pause, loss := "not measured", "not measured"
	var m v1alpha1.MeasuredStore
	if i := slices.IndexFunc(all, func(m v1alpha1.MeasuredStore) bool { return m.Store == store }); i >= 0 {
		m = all[i]
	}
	if m.WithoutWrites != nil {
		pause = timeline.Format(m.WithoutWrites.Duration)
	}
	switch l := m.Lost; {
	case l == nil && m.Estimate != nil:
		loss = "unknown; the last reported lag was " + timeline.Format(m.Estimate.Lag.Duration)
	case l == nil:
	case l.Uncounted != "":
		loss = fmt.Sprintf("unknown, at least %d: %s", l.Transactions, l.Uncounted)
	case l.Transactions == 0:
		loss = "none"
	case l.Span.Duration == 0:
		loss = fmt.Sprintf("%d, at unknown times", l.Transactions)
	default:
		loss = fmt.Sprintf("%d, within %s", l.Transactions, timeline.Format(l.Span.Duration))
	}

	by := ""
	switch {
	case m.By == v1alpha1.MeasuredByWebhook:
		by = "its webhooks"
	case m.Store != "":
		by = "its keepers"
	}
	return [3]string{pause, loss, by}
}

//go:embed report.html
var page string

// HTML writes the report as one page without scripts or external parts.
func (r Report) HTML(w io.Writer) error {
	t, err := template.New("report").Funcs(template.FuncMap{
		"css":  func() template.CSS { return template.CSS(timeline.CSS) },
		"svg":  func(c *timeline.Chart) template.HTML { return template.HTML(c.SVG(Words())) },
		"date": func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000") },
		"took": func(from, to *metav1.MicroTime) string { return timeline.Format(to.Sub(from.Time)) },
		"does": func(s v1alpha1.StepStatus) string { return recovery.Describe(&s, r.Spec.Failback) },
		"cost": cost,
	}).Parse(page)
	if err != nil {
		return err
	}
	return t.Execute(w, &r)
}
