package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/route"
)

func newRouteCommand() *cobra.Command {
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
		return explainAll(list.Items, unitization, key)
	}, writeExplanations)
}

// explainAll explains the key for one Unitization, or for all that accept it.
func explainAll(all []v1alpha1.Unitization, name, key string) (explanations []route.Explanation, err error) {
	var refusals []error
	for i := range all {
		u := &all[i]
		if name != "" && u.Name != name || name == "" && u.Spec.Key == nil {
			continue
		}
		e, err := explain(u, key)
		if _, refused := errors.AsType[*route.KeyError](err); refused {
			refusals = append(refusals, err)
			continue
		}
		if err != nil {
			return nil, err
		}
		explanations = append(explanations, e)
	}
	if len(explanations) == 0 {
		return nil, cmp.Or(errors.Join(refusals...), fmt.Errorf("unitization %q doesn't exist, or has no key: see kubectl get unitizations", name))
	}
	return explanations, nil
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

// explain compiles the rules and the map of a Unitization, and looks up the key.
func explain(u *v1alpha1.Unitization, key string) (route.Explanation, error) {
	rules := route.Rules{Unitization: u.Name, Shards: int(u.Spec.Shards), Overrides: map[string]int{}}
	if k := u.Spec.Key; k != nil {
		rules.Header, rules.Skip, rules.Form = k.Header, int(k.SkipDigits), route.Form(k.Form)
		rules.Function = map[v1alpha1.KeyFunction]route.Function{
			v1alpha1.KeyLastDigits: route.LastDigits, v1alpha1.KeyModulo: route.Modulo, v1alpha1.KeyCRC32: route.CRC32,
		}[k.Function]
	}
	for _, o := range u.Spec.Overrides {
		rules.Overrides[o.Key] = int(o.Shard)
	}
	table, err := route.CompileTable(rules)
	if err != nil {
		return route.Explanation{}, err
	}
	var ranges []route.Range
	for _, r := range u.Status.Ranges {
		var since uint64
		if _, err := fmt.Sscan(r.Since, &since); err != nil {
			return route.Explanation{}, fmt.Errorf("status.ranges: since %q: %w", r.Since, err)
		}
		ranges = append(ranges, route.Range{
			From: int(r.From), To: int(r.To), Unit: r.Unit, Cells: r.Cells, Frozen: r.State == v1alpha1.RangeFrozen, Since: since,
		})
	}
	owners, err := route.CompileMap(rules.Shards, ranges)
	if err != nil {
		return route.Explanation{}, err
	}
	return table.Explain(key, owners)
}
