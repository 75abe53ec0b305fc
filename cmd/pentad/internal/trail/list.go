// Package trail has the command pentad audit.
package trail

import (
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/internal/foundation/audit"
	"pentad.dev/pentad/process"
)

// NewCommand returns pentad audit.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "audit",
		Short: "List, verify and export the audit trail",
		Long:  "The audit trail has a record of each change by a user. Reading it needs a role in the Estate. See docs/guides/access/audit.md.",
	}
	cmd.AddCommand(newList(), newVerify(), newExport())
	return cmd
}

func newList() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the newest records",
		Long:  "List records from the last 16 MiB of one server's trail, newest first. -o yaml shows whole diffs, and export has older records.",
		Args:  cli.ExactArgs(),
	}
	limit := cmd.Flags().Uint("limit", 50, "how many records to list, at most 1000")
	before := cmd.Flags().Uint64("before", 0, "list only records before this `sequence`")
	match := cmd.Flags().String("match", "", "list only records that contain this exact `text`, such as a user or a name")
	glass := cmd.Flags().Bool("break-glass", false, "list only changes under break-glass")
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, _ []string) ([]audit.Record, error) {
		if *limit < 1 || *limit > audit.MaxSearch {
			return nil, process.Usagef("--limit: %d must be from 1 to %d", *limit, audit.MaxSearch)
		}
		query := url.Values{"last": {fmt.Sprint(*limit)}, "before": {fmt.Sprint(*before)}, "match": {*match}}
		if *glass {
			query.Set("only", "break-glass")
		}
		page, err := c.Audit(cmd.Context(), query)
		switch {
		case err != nil:
			return nil, err
		case page.Level < audit.Level:
			plain.Line(cmd.ErrOrStderr(), "The estate is at level %d, and records nothing below level %d: see `pentad status`.", page.Level, audit.Level)
		case page.More:
			plain.Line(cmd.ErrOrStderr(), "There are more records: use --limit or --before.")
		case page.Oldest > 1:
			plain.Line(cmd.ErrOrStderr(), "Records before %d were not searched: use `pentad audit export`.", page.Oldest)
		}
		return audit.ParseAll(page.Lines)
	}, writeRecords)
}

func writeRecords(out io.Writer, records []audit.Record) error {
	if len(records) == 0 {
		plain.Line(out, "No records found.")
		return nil
	}
	var rows [][]string
	for _, r := range records {
		rows = append(rows, []string{fmt.Sprint(r.Sequence), r.Time.Format(time.RFC3339), r.User, r.Impersonated, r.Verb, r.Kind + "/" + r.Name,
			audit.Cut(r.BreakGlass, 40), audit.Cut(r.Reason, 40), audit.Cut(strings.ReplaceAll(r.Diff, "\n", "; "), 80)})
	}
	return plain.Table(out, []string{"SEQUENCE", "TIME", "USER", "AS", "VERB", "OBJECT", "BREAK-GLASS", "REASON", "CHANGE"}, rows)
}
