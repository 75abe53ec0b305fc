package recovery

import (
	"cmp"
	"io"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/internal/presentation/audit/remote"
	"pentad.dev/pentad/internal/presentation/recoveryreport"
	"pentad.dev/pentad/process"
)

func newRecoveryReportCommand() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "report NAME",
		Short: "Write the report of a run for auditors",
		Long: `Write one HTML file with the timeline of a run, its steps, who approved or skipped what, and the measured RTO and RPO beside the
objectives. With -o json or -o yaml, print the same facts instead. The run may still be going on.`,
		Args: cli.ExactArgs("NAME"),
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			if file != "" && !cli.IsText(cmd) {
				return process.Usagef("--file: %q would be HTML: leave out -o, or redirect the output instead", file)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&file, "file", "", "the HTML `file` to write; it must not exist yet (default: NAME.html)")
	return cli.Read(cmd, readRecoveryReport, func(out io.Writer, r recoveryreport.Report) error {
		path := cmp.Or(file, r.Name+".html")
		if err := process.WriteFile(path, r.HTML); err != nil {
			return err
		}
		for _, f := range r.Figures() {
			plain.Line(out, "%s %s, %s: %s", f.Name, f.Value, f.Judgement, f.Basis)
		}
		plain.Line(out, "wrote %s", path)
		return nil
	})
}

func readRecoveryReport(cmd *cobra.Command, c *client.Client, args []string) (recoveryreport.Report, error) {
	run, err := c.Recoveries().Get(cmd.Context(), args[0], metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		err = process.Usagef("there is no Recovery %q: `pentad recovery list` lists them", args[0])
	}
	if err != nil {
		return recoveryreport.Report{}, err
	}
	report := recoveryreport.New(run, time.Now(), process.Version())
	report.AuditHead, report.AuditUnknown = remote.Head(cmd.Context(), c)
	return report, nil
}
