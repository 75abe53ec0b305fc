// Package loadtest has the command pentad loadtest.
package loadtest

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/cmd/pentad/internal/object"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/tooling/loadtest"
	"pentad.dev/pentad/internal/tooling/loadtest/report"
	"pentad.dev/pentad/process"
)

// NewCommand returns pentad loadtest.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "load-test",
		Short: "Measure capacities with marked requests through the real estate",
		Long: `A load test sends marked requests with reserved keys through gateways and units. Their writes go to shadow stores, and the test
stops when real traffic suffers. See docs/guides/traffic/load-test.md.`,
		Args: cli.ExactArgs(),
	}
	cmd.AddCommand(object.Commands(v1alpha1.KindLoadTest, (*client.Client).LoadTests)...)
	cmd.AddCommand(newLoadTestRunCommand(), newLoadTestJoinCommand(), newLoadTestApproveCommand())
	return cmd
}

func newLoadTestRunCommand() *cobra.Command {
	var options loadtest.Options
	var chart string
	cmd := &cobra.Command{
		Use:   "run FILE",
		Short: "Send load in rising steps, and report the limit, the first bottleneck and the capacities",
		Long: `Create a LoadTest, approve it, and send the file's requests in rising steps. If the file has no requests, another tool sends them,
and the command only watches. The test stops when the command ends. Ctrl-C still prints the report.

The exit status is 3 if the limit is unknown.`,
		Args: cli.ExactArgs("FILE"),
	}
	withLoadTestFile(cmd, &options, func(c *client.Client, file *loadtest.File) error {
		for _, path := range []string{chart, options.CredentialFile, options.KeysFile} {
			if _, err := os.Stat(filepath.Dir(path)); err != nil {
				return process.Usagef("can't write %s: %w", path, err)
			}
		}
		found, err := loadtest.Run(cmd.Context(), c, file, options)
		if err != nil {
			return err
		}
		if err = cli.Print(cmd, found, writeLoadTestReport); err == nil && chart != "" {
			err = os.WriteFile(chart, []byte(found.SVG()), 0o644)
		}
		if err == nil && found.Verdict == report.Unknown {
			return exit.Errorf(exit.Unknown, "the limit is unknown: %s", found.Why)
		}
		return err
	})
	cli.OutputFlag(cmd)
	cmd.Flags().StringVar(&chart, "chart", "", "write a chart of latency and errors against load to this SVG `file`")
	cmd.Flags().StringVar(&options.CredentialFile, "credential-file", "", "keep the credential in this `file` while the test runs, for other senders")
	cmd.Flags().StringVar(&options.KeysFile, "keys-file", "", "write the reserved keys to this CSV `file`")
	return cmd
}

func newLoadTestJoinCommand() *cobra.Command {
	var options loadtest.Options
	cmd := &cobra.Command{Use: "join FILE", Short: "Send a share of a running test's load from this machine", Args: cli.ExactArgs("FILE")}
	withLoadTestFile(cmd, &options, func(c *client.Client, file *loadtest.File) error {
		if options.CredentialFile == "" {
			return process.Usagef("--credential-file is required: copy the file that `pentad load-test run --credential-file` wrote")
		}
		return loadtest.Join(cmd.Context(), c, file, options)
	})
	cmd.Flags().StringVar(&options.CredentialFile, "credential-file", "", "a copy of the `file` with the credential that \"run\" wrote")
	return cmd
}

func newLoadTestApproveCommand() *cobra.Command {
	var hash string
	cmd := &cobra.Command{Use: "approve NAME", Short: "Approve a load test as the second person", Args: cli.ExactArgs("NAME")}
	cmd.RunE = cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
		out := cmd.OutOrStdout()
		test, err := c.LoadTests().Get(cmd.Context(), args[0], metav1.GetOptions{})
		if err != nil {
			return err
		}
		if hash == "" {
			spec, err := cli.YAML(test.Spec)
			if err != nil {
				return err
			}
			fmt.Fprintf(out, "%schain: %s\n", spec, strings.Join(test.Status.Chain, ", "))
			if err := cli.Confirm(cmd, "Let "+test.Name+" send load?"); err != nil {
				return err
			}
			hash = test.Status.PlanHash
		}
		if test, err = c.LoadTests().Approve(cmd.Context(), test.Name, hash); err != nil {
			return err
		}
		plain.Line(out, "%s: %s", test.Name, test.Status.Phase)
		cli.WriteWaiting(out, test)
		return nil
	})
	cmd.Flags().StringVar(&hash, "plan-hash", "", "approve the plan with this `hash`, without a question")
	cli.YesFlag(cmd)
	return cmd
}

// withLoadTestFile makes cmd check its file before it connects.
func withLoadTestFile(cmd *cobra.Command, options *loadtest.Options, run func(*client.Client, *loadtest.File) error) {
	cmd.Flags().StringSliceVar(&options.Gateways, "gateway", nil, "send only the share of the file's gateways with these `names`")
	options.Progress = func(line string) { plain.Line(cmd.ErrOrStderr(), "%s", line) }
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		file, err := loadtest.Load(args[0])
		if err != nil {
			return err
		}
		return cli.Call(func(_ *cobra.Command, c *client.Client, _ []string) error { return run(c, file) })(cmd, args)
	}
}

func writeLoadTestReport(out io.Writer, found *report.Report) error {
	for line := range strings.Lines(found.Text()) {
		plain.Line(out, "%s", strings.TrimSuffix(line, "\n"))
	}
	return nil
}
