// Package store has the command pentad store, and writes the prechecks and moves of stores for other commands.
package store

import (
	"github.com/spf13/cobra"
)

// NewCommand returns pentad store.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "store",
		Aliases: []string{"stores"},
		Short:   "Find and check the databases of units",
		Long: `A Store is an object of the API. It declares a database with a primary and standbys in several centers. "pentad keeper" runs beside
each member, and carries out the orders of switchovers. See docs/concepts/stores.md.`,
	}
	cmd.AddCommand(newStoreDSNCommand(), newStoreListCommand(), newStoreMaintenanceCommand(), newStoreShowCommand())
	cmd.AddCommand(newStoreArmCommand(), newStoreDisarmCommand())
	return cmd
}
