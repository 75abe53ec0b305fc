package daemon

import (
	"log/slog"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/keeper"
	"pentad.dev/pentad/unitization/keeper/fuse"
)

// NewKeeperCommand returns pentad keeper, under the given name.
func NewKeeperCommand(name string) *cobra.Command {
	cmd := configuredCommand(name, "Run the keeper of a store's member: it starts the database, and carries out the orders of switchovers",
		func(cmd *cobra.Command, path string, log *slog.Logger) error {
			return keeper.Serve(cmd.Context(), path, cmd.Flags().Args(), log)
		})
	cmd.Use += " [-- COMMAND...]"
	cmd.Long += `

COMMAND starts the database's server in the foreground. The drivers quorum and patroni take none, because something else manages
their servers. The database starts closed, and ends with this process. The keeper itself is a child process, which is restarted
if it crashes. SIGHUP replaces it by the program and the configuration that are now on disk, while the database goes on.
See docs/guides/connect/stores/keeper.md.`
	cmd.Example = "  pentad keeper --config /etc/pentad/keeper.yaml -- /usr/lib/postgresql/15/bin/postgres -D /var/lib/postgresql/15/main"
	cmd.Args = commandAfterDashes
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if err := system.NeedLinux("the keeper"); err != nil {
			return &process.UsageError{Err: err}
		}
		fuse.Init()
		return nil
	}
	return cmd
}
