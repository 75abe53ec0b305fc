// Package job has the command pentad job.
package job

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
)

// NewCommand returns the command with its subcommands.
func NewCommand() *cobra.Command {
	list := &cobra.Command{
		Use:   "list",
		Short: "Show which instance runs each job, and which runs were interrupted",
		Long: `List the programs that "pentad run --when single" has started. A job is Running while its holder renews the lease, and Idle after
the holder has reported its end. It is Silent if the lease has expired without that report: then it doesn't run anywhere.`,
		Args: cli.ExactArgs(),
	}
	read := func(cmd *cobra.Command, c *client.Client, _ []string) (*answers.Jobs, error) {
		return c.Jobs(cmd.Context())
	}

	cmd := &cobra.Command{Use: "job", Aliases: []string{"jobs"}, Short: "Show the jobs that run once in a unit"}
	cmd.AddCommand(cli.Read(list, read, write))
	return cmd
}

func write(out io.Writer, all *answers.Jobs) error {
	if len(all.Jobs) == 0 {
		plain.Line(out, "No job has run yet.")
		return nil
	}

	var rows [][]string
	for _, j := range all.Jobs {
		interrupted := "never"
		if j.Interruptions > 0 {
			interrupted = fmt.Sprintf("%d, last at %s", j.Interruptions, plain.Date(j.InterruptedAt))
		}
		rows = append(rows, []string{j.Unit, j.Name, j.State, j.Instance, j.Cell, plain.Date(j.BeganAt), interrupted})
	}
	return plain.Table(out, []string{"UNIT", "JOB", "STATE", "INSTANCE", "CELL", "BEGAN", "INTERRUPTED"}, rows)
}
