package backup

import (
	"fmt"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/process"
)

const acceptLoss = "i-accept-losing-what-only-the-others-have"

// NewRecoverCommand returns pentad recover.
func NewRecoverCommand() *cobra.Command {
	var restoration restorationFlags
	var accepted bool
	cmd := &cobra.Command{
		Use:   "recover --config FILE --" + acceptLoss,
		Short: "Continue with the data of one stopped server after a majority is lost for good",
		Long: `Begin a new life of the estate with the data folder of a stopped server. This server is then the only one. Without
--` + acceptLoss + ` the command only says what may be lost, and changes nothing.

Choose the survivor with the newest data: the one with the highest term, and among equal terms the one with the highest entry.
First make sure that the other servers are lost for good, or stop them and empty their data folders: if a majority of them came
back, it would run as a second estate. The old log stays in the data folder under another name, with a backup of its state. If
the command is interrupted, run it again.

The other servers join with tokens, as after "pentad restore". Exit status: 0 recovered, 1 failed, 2 a wrong flag, file or
folder, or the loss was not accepted (nothing was changed).`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			r, err := restoration.load(cmd)
			if err != nil {
				return err
			}
			recovery, err := server.OpenRecovery(r)
			if err != nil {
				return err
			}
			defer recovery.Close()
			out := cmd.OutOrStdout()
			for _, line := range server.MayBeLost(recovery.Tail) {
				fmt.Fprintln(out, line)
			}
			if !accepted {
				return process.Usagef("nothing was changed: to accept this loss, add --%s", acceptLoss)
			}
			done, err := recovery.Recover()
			if err != nil {
				return err
			}
			fmt.Fprintf(out, "recovered %s\n", done.From)
			fmt.Fprintf(out, "the old log is now %s; a backup of its state is %s\n", done.Old, done.Backup)
			writeNewLife(out, r, done.NewLife)
			return nil
		},
	}
	restoration.register(cmd)
	cmd.Flags().BoolVar(&accepted, acceptLoss, false, "recover, and lose the data that only the other servers have")
	return cmd
}
