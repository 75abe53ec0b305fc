package recovery

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/cmd/pentad/internal/switchover"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/presentation/recoveryexplain"
	"pentad.dev/pentad/internal/presentation/storestate"
	"pentad.dev/pentad/unitization/recovery"
)

func newRecoveryExplainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "explain NAME",
		Short: "Show the steps and moves of a run, what it waits for, and what to do next; also without a leader",
		Args:  cli.ExactArgs("NAME"),
	}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, args []string) (recoveryexplain.Explanation, error) {
		r, err := c.Recoveries().Get(cmd.Context(), args[0], metav1.GetOptions{ResourceVersion: "0"})
		if err != nil {
			return recoveryexplain.Explanation{}, refusedAsUsage(err)
		}
		return recoveryexplain.Explain(cmd.Context(), c, r), nil
	}, cli.Buffered(func(b *bytes.Buffer, e recoveryexplain.Explanation) {
		writeRecovery(b, e)
		writeRecoveryFigures(b, e.Recovery)
		plain.Paragraph(b, []string{recoveryState(e.Recovery)})
	}))
}

func recoveryTitle(r *v1alpha1.Recovery) string {
	if r.Spec.Failback {
		return "Return to " + r.Status.Evacuate.Place()
	}
	return fmt.Sprintf("Leave %s (%s)", r.Status.Evacuate.Place(), r.Spec.Mode)
}

func recoveryState(r *v1alpha1.Recovery) string {
	if r.Status.Phase == v1alpha1.RecoveryPlanned {
		return fmt.Sprintf("%s waits for an approval: run `pentad recovery approve %[1]s`", r.Name)
	}
	return fmt.Sprintf("%s is %s: %s", r.Name, r.Status.Phase, r.Status.Message)
}

// writeRecovery writes what an approver must see. What is red comes last, next to the question.
func writeRecovery(out io.Writer, e recoveryexplain.Explanation) {
	r := e.Recovery
	plain.Line(out, "%s: %s", r.Name, recoveryTitle(r))
	cli.WriteWaiting(out, r)
	writeRecoverySteps(out, e.Steps, r.Status.StartedAt != nil)
	switchover.WritePlan(out, recoveryexplain.Moves(r))
	if len(e.Findings) > 0 {
		fmt.Fprintf(out, "\nreadiness for the loss of %s (it doesn't stop the run):\n", r.Status.Evacuate.Place())
		writePlanFindings(out, e.Findings)
	}
	var lines []string
	for _, note := range slices.Concat(r.Status.Notes, e.Details) {
		lines = append(lines, "NOTE: "+note)
	}
	for _, s := range e.Steps {
		for _, problem := range s.Problems {
			lines = append(lines, "RED: step "+s.Name+": "+problem)
		}
	}
	plain.Paragraph(out, lines)
}

func writeRecoverySteps(out io.Writer, steps []answers.RecoveryStep, begun bool) {
	var rows [][]string
	for _, s := range steps {
		if !begun {
			s.Phase, s.Message = "", ""
		}
		rows = append(rows, []string{fmt.Sprint(s.Stage), s.Name, s.Does, s.Phase, s.Message})
	}
	_ = plain.Section(out, []string{"STAGE", "STEP", "DOES", "PHASE", "MESSAGE"}, rows)
}

func writeRecoveryFigures(out io.Writer, r *v1alpha1.Recovery) {
	row := func(name string, f v1alpha1.Figure, objective *metav1.Duration) []string {
		cells := []string{name, "unknown", "none", string(f.Verdict), f.Message}
		for i, d := range []*metav1.Duration{f.Value, objective} {
			if d != nil {
				cells[1+i] = storestate.Brief(d.Duration)
			}
		}
		return cells
	}
	if s := &r.Status; s.StartedAt != nil && s.Phase.Ended() {
		_ = plain.Section(out, []string{"FIGURE", "MEASURED", "OBJECTIVE", "VERDICT", "BASIS"},
			[][]string{row("RTO", s.Figures.RTO, s.Objectives.RTO), row("RPO", s.Figures.RPO, s.Objectives.RPO)})

		var others [][]string
		for _, state := range recovery.OtherState(s) {
			others = append(others, []string{state.Name, state.Verdict})
		}
		_ = plain.Section(out, []string{"STATE OUTSIDE THE STORES", "RESULT"}, others)
	}
}
