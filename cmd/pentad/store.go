package main

import "github.com/spf13/cobra"

func newStoreCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "store",
		Aliases: []string{"stores"},
		Short:   "Run, find and check the databases of units",
		Long: `A Store is an object of the API. It declares a database with a primary and standbys in several centers. A keeper runs beside each
member, and carries out the orders of switchovers. See docs/concepts/stores.md.`,
	}
	cmd.AddCommand(newStoreRunCommand(), newStoreDSNCommand(), newStoreListCommand(), newStoreShowCommand())
	return cmd
}
