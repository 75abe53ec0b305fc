package trail

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/internal/foundation/audit"
	"pentad.dev/pentad/internal/foundation/audit/disk"
	"pentad.dev/pentad/internal/presentation/audit/remote"
	"pentad.dev/pentad/process"
)

// ErrUnknown means that verify found no damage, but could not make every check.
var ErrUnknown = exit.Errorf(exit.Unknown, "no damage was found, but not everything could be checked")

var headPattern = regexp.MustCompile(`^([1-9][0-9]{0,18}):([0-9a-f]{64})$`)

func newVerify() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Find changed, missing and reordered records",
		Long: `Compare the files and the state of all servers, and check the hash chain. An attacker on all servers can rewrite the chain,
so also give --copy or --head. The exit status is 1 for damage, and 3 if a check could not be made.`,
		Args: cli.ExactArgs(),
	}
	cli.OutputFlag(cmd)
	copies := cmd.Flags().StringArray("copy", nil, "an exported `file` to compare with; may be repeated")
	heads := cmd.Flags().StringArray("head", nil, "a `SEQUENCE:HASH` from an earlier verification or report; may be repeated")
	restores := cmd.Flags().UintSlice("accept-restore", nil, "the `incarnation` of a restore that is known to have undone records")
	offline := cmd.Flags().Bool("offline", false, "ask no server")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		v := &audit.Verifier{Restores: *restores}
		if err := addEvidence(v, *copies, *heads); err != nil {
			return err
		}
		collect := cli.Call(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			return remote.Collect(cmd.Context(), c, v, func(i int) { plain.Line(cmd.ErrOrStderr(), "reading server %d of %d", i+1, c.Servers()) })
		})
		if !*offline {
			if err := collect(cmd, args); err != nil {
				v.Unknown("%v", err)
			}
		}
		report := v.Report()
		err := cli.Print(cmd, report, writeReport)
		switch {
		case len(report.Findings) > 0:
			return errors.New("the audit trail is damaged: keep the named sources as evidence, and see docs/guides/access/audit.md")
		case len(report.Unknown) > 0:
			return ErrUnknown
		}
		return err
	}
	return cmd
}

func addEvidence(v *audit.Verifier, copies, heads []string) error {
	for _, head := range heads {
		parts := headPattern.FindStringSubmatch(head)
		if parts == nil {
			return process.Usagef("--head: %.100q must be a sequence, a colon and 64 hexadecimal digits", head)
		}
		sequence, _ := strconv.ParseUint(parts[1], 10, 64) // 19 digits always fit
		v.Noted = append(v.Noted, audit.Record{Position: audit.Position{Sequence: sequence}, Hash: parts[2]})
	}
	for _, path := range copies {
		info, err := os.Stat(path)
		if err != nil {
			return process.Usagef("--copy: %w", err)
		}
		source := v.Source(path, audit.Copy)
		size, err := disk.Scan(path, source.Add)
		if err != nil {
			return process.Usagef("--copy: %w", err)
		}
		if size == 0 || size < info.Size() {
			v.Unknown("%s is empty, or its last line has no line break and was not checked", path)
		}
		source.End(0, 0)
	}
	return nil
}

func writeReport(out io.Writer, r audit.Report) error {
	lines := func(label string, texts []string) {
		for _, text := range texts {
			plain.Line(out, "%-11s %s", label, text)
		}
	}
	lines("FOUND", r.Findings)
	if r.MoreFindings > 0 {
		lines("FOUND", []string{fmt.Sprint(r.MoreFindings, " more")})
	}
	lines("UNKNOWN", r.Unknown)
	lines("proved", r.Proved)
	lines("not proved", r.NotProved)
	if r.Head != "" {
		lines("head", []string{r.Head})
	}
	var rows [][]string
	for _, s := range r.Sources {
		rows = append(rows, []string{s.Name, fmt.Sprint(s.Records), fmt.Sprint(s.First), fmt.Sprint(s.Last)})
	}
	return plain.Section(out, []string{"SOURCE", "RECORDS", "FIRST", "LAST"}, rows)
}
