package certs

import (
	"cmp"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
)

func newCertsListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "Show open invitations, certificates that the servers signed, and revocations",
		Args:  cli.ExactArgs(),
	}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, _ []string) ([]client.Identity, error) {
		return c.Identities(cmd.Context())
	}, writeIdentities)
}

func writeIdentities(out io.Writer, all []client.Identity) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "IDENTITY\tCERTIFICATE\tUNTIL\tINVITED UNTIL\tREVOKED")
	until := func(t *time.Time) string {
		if t == nil {
			return "-"
		}
		return plain.Date(*t)
	}
	for _, i := range all {
		revoked := "no"
		if i.Revoked != nil {
			revoked = fmt.Sprintf("%s, by %s: %s", plain.Date(*i.Revoked), cmp.Or(i.By, "unknown"), cmp.Or(i.Reason, "no reason given"))
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", i.Identity, cmp.Or(i.Serial, "-"), until(i.Expires), until(i.Invited), revoked)
	}
	return table.Flush()
}
