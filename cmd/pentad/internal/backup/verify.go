package backup

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/duration"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/federation/server"
)

func newBackupVerifyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify FILE",
		Short: "Check that a backup can be restored, and list its contents",
		Long: `Read a whole backup as "pentad restore" would, and check its checksum, its version, and each object in it by the rules
of this build. The command writes nothing, and needs no server. If it says that the file can be restored, this build can
restore it into an empty folder.

Exit status: 0 the backup can be restored, 1 the file could not be read, 2 the backup can't be restored: it is cut short,
altered, no backup, or from a later version of Pentad (the message says which).`,
		Args: cli.ExactArgs("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			file, err := openBackup(args[0])
			if err != nil {
				return err
			}
			defer file.Close()
			in, err := server.Inspect(file)
			if err != nil {
				return fmt.Errorf("%s cannot be restored: %w", args[0], err)
			}
			return cli.Print(cmd, verifiedBackup{args[0], in}, cli.Buffered(func(b *bytes.Buffer, v verifiedBackup) {
				writeInspection(b, v.File, v.Inspection, time.Since(v.Taken))
			}))
		},
	}
	cli.OutputFlag(cmd)
	return cmd
}

// verifiedBackup is the answer of pentad backup verify.
type verifiedBackup struct {
	File string `json:"file"`
	server.Inspection
}

func writeInspection(out io.Writer, path string, in server.Inspection, age time.Duration) {
	fmt.Fprintf(out, "%s can be restored: it is complete, and this build can read all of it\n", path)
	fmt.Fprintf(out, "of        %s, %s ago\n", in.Header, duration.HumanDuration(age))
	fmt.Fprintf(out, "life      incarnation %d\n", in.Incarnation)
	total := 0
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(in.Objects)) {
		total += in.Objects[kind]
		kinds = append(kinds, fmt.Sprintf("%d %s", in.Objects[kind], kind))
	}
	if total == 0 {
		kinds = []string{"no object is declared"}
	}
	fmt.Fprintf(out, "objects   %d: %s\n", total, strings.Join(kinds, ", "))
	fmt.Fprintf(out, "ownership epoch %d, %d ranges of shards, %d running switchovers\n", in.Epoch, in.Shards, in.Running)
	fmt.Fprintf(out, "servers   %d, including %d voters; %d unused tokens (a restore makes them invalid)\n", in.Servers, in.Voters, in.Tokens)
}
