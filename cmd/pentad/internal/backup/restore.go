package backup

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

// NewRestoreCommand returns pentad restore.
func NewRestoreCommand() *cobra.Command {
	var restoration restorationFlags
	cmd := &cobra.Command{
		Use:   "restore --config FILE BACKUP",
		Short: "Start an estate again from a backup, with one server",
		Long: `Write the state in a backup into the empty data folder of a server. This begins a new life of the estate, with a higher
incarnation and another cluster id. This server is then the only one: the servers of the old life, and their tokens, are refused.
Start the server. For each other server, run "pentad token create server", empty its data folder, and let it join.
If BACKUP is -, the backup is read from standard input.

Changes since the backup are lost. The estate accepts declarations at once, but no unit accepts writes until all old permits must
have ended, and each store has reported which of its members has the newest data. "pentad status" shows what is still missing.

Never restore while a server of the old life runs: both lives would grant permits. Exit status: 0 restored, 1 failed, 2 a wrong
flag, file or folder (nothing was changed).`,
		Args: cli.ExactArgs("BACKUP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := restoration.load(cmd)
			if err != nil {
				return err
			}
			backup := cmd.InOrStdin()
			if args[0] != "-" {
				file, err := openBackup(args[0])
				if err != nil {
					return err
				}
				defer file.Close()
				backup = file
			}
			life, err := r.Restore(backup)
			if err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "restored %s\n", life.From)
			writeNewLife(cmd.OutOrStdout(), r, life)
			return nil
		},
	}
	restoration.register(cmd)
	return cmd
}

// restorationFlags are the flags that restore and recover share.
type restorationFlags struct {
	config        string
	longestPermit time.Duration
}

func (f *restorationFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.config, "config", "", "the configuration `file` of the server")
	cmd.Flags().DurationVar(&f.longestPermit, "longest-permit", 0,
		"the longest lifetime of a permit since the backup; no unit accepts writes for that long (default 1m0s, the longest "+
			"possible)")
}

func (f *restorationFlags) load(cmd *cobra.Command) (server.Restoration, error) {
	if err := system.NeedUnix(cmd.CommandPath()); err != nil {
		return server.Restoration{}, &process.UsageError{Err: err}
	}
	if f.config == "" {
		return server.Restoration{}, process.Usagef("--config must name the configuration file (see %s --help)", cmd.CommandPath())
	}
	r := server.Restoration{LongestPermit: f.longestPermit}
	if cmd.Flags().Changed("longest-permit") && f.longestPermit <= 0 {
		return r, process.Usagef("--longest-permit: %s must be above zero", f.longestPermit)
	}
	return r, process.LoadConfig(f.config, &r.Config)
}

func writeNewLife(out io.Writer, r server.Restoration, life server.NewLife) {
	fmt.Fprintf(out, `into %s: %d objects, cluster %s, incarnation %d
Next: start server %s. For each other server, run "pentad token create server", empty its data folder, and let it join with the token.
The estate accepts declarations at once. Units accept writes after all old permits have ended and the stores have reported;
"pentad status" shows what is still missing.
`, r.Config.DataDir, life.Objects, life.Cluster, life.Incarnation, r.Config.Name)
}
