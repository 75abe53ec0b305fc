package main

import (
	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
)

func newStoreCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "store",
		Aliases: []string{"stores"},
		Short:   "Find and check the databases of units",
		Long: `A Store is an object of the API. It declares a database with a primary and standbys in several centers. "pentad keeper" runs beside
each member, and carries out the orders of switchovers. See docs/concepts/stores.md.`,
	}
	cmd.AddCommand(cli.Older(newKeeperCommand("run"), "keeper"), newStoreDSNCommand(), newStoreListCommand(), newStoreMaintenanceCommand(), newStoreMoveCommand(),
		newStoreShowCommand())
	return cmd
}
