// Package route has the command pentad route.
package route

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/internal/presentation/interpret"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/route"
)

// NewCommand returns pentad route.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "route",
		Short: "Show where requests go",
		Args:  cli.ExactArgs(),
	}
	cmd.AddCommand(newRouteExplainCommand())
	return cmd
}

func newRouteExplainCommand() *cobra.Command {
	var unitization, key string
	cmd := &cobra.Command{
		Use:   "explain --key KEY",
		Short: "Show which shard a key belongs to, and which unit and cells serve it now",
		Long: `Show how Unitizations turn a key into a shard (by an override, the last digits, modulo, or CRC-32), and which unit owns that shard
now, with its range, active cells, state, and the epoch since which it does. Without --unitization, the command uses all
Unitizations that accept the key.`,
		Args: cli.ExactArgs(),
		PreRunE: func(*cobra.Command, []string) error {
			if key == "" {
				return process.Usagef("--key must be given, for example --key 20880042")
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&unitization, "unitization", "", "the `name` of a Unitization (default: all that accept the key)")
	cmd.Flags().StringVar(&key, "key", "", "the sharding `key`, as requests contain it")
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, _ []string) ([]route.Explanation, error) {
		list, err := c.Unitizations().List(cmd.Context(), metav1.ListOptions{})
		if err != nil {
			return nil, err
		}
		return interpret.Key(list.Items, unitization, key)
	}, writeExplanations)
}

func writeExplanations(out io.Writer, explanations []route.Explanation) error {
	for i, e := range explanations {
		if i > 0 {
			fmt.Fprintln(out)
		}
		fmt.Fprint(out, e)
	}
	return nil
}
