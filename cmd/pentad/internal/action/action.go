// Package action makes a command for each action in the description of a kind.
package action

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/crds/v1alpha1"
)

// AddTo adds `NOUN ACTION NAME` for each action in the description of a kind, unless the groups have that command already. The
// noun is the kind's singular, also with hyphens, or one of its short names. New nouns get a group of their own.
func AddTo(groups ...cli.Group) []cli.Group {
	var nouns, added []*cobra.Command
	for _, g := range groups {
		nouns = append(nouns, g.Commands...)
	}
	for _, kind := range v1alpha1.Kinds() {
		names, actions := v1alpha1.Describe(kind).Called(), v1alpha1.Describe(kind).Decisions()
		renamed := kind == v1alpha1.KindRecoveryPlan || kind == v1alpha1.KindStore || kind == v1alpha1.KindEstate
		if len(actions) == 0 || renamed { // see `recovery arm`, `store arm` and `break-glass`
			continue
		}
		noun := commandNamed(nouns, append([]string{names.Singular, strings.ReplaceAll(names.Words(), " ", "-")}, names.Short...)...)
		if noun == nil {
			noun = &cobra.Command{Use: names.Singular, Short: "Decide about a " + names.Words(), Args: cli.ExactArgs()}
			added = append(added, noun)
		}
		for _, action := range slices.Sorted(maps.Keys(actions)) {
			if commandNamed(noun.Commands(), action) == nil {
				noun.AddCommand(newActionCommand(names, action, actions[action]()))
			}
		}
	}
	if len(added) > 0 {
		groups = append(groups, cli.Group{Title: "Decide", Commands: added})
	}
	return groups
}

func commandNamed(all []*cobra.Command, names ...string) *cobra.Command {
	if i := slices.IndexFunc(all, func(c *cobra.Command) bool { return slices.Contains(names, c.Name()) }); i >= 0 {
		return all[i]
	}
	return nil
}

// newActionCommand returns the command that posts body. Each string and bool in body gets a flag: planHash becomes --plan-hash.
func newActionCommand(names v1alpha1.Names, action string, body runtime.Object) *cobra.Command {
	cmd := &cobra.Command{
		Use:   action + " NAME",
		Short: fmt.Sprintf("Post the decision %q about a %s", action, names.Words()),
		Args:  cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			object, err := c.Act(cmd.Context(), names.Kind, args[0], action, body)
			if err != nil {
				return err
			}
			p, _ := v1alpha1.ProgressOf(object)
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %s: %q\n", object.GetName(), p.Phase, p.Message)
			return err
		}),
	}
	fields, capital := reflect.ValueOf(body).Elem(), regexp.MustCompile(`[A-Z]+`)
	for i := range fields.NumField() {
		name, _, _ := strings.Cut(fields.Type().Field(i).Tag.Get("json"), ",")
		flag, usage := strings.ToLower(capital.ReplaceAllString(name, "-$0")), "the field "+name+" of the "+fields.Type().Name()
		switch value := fields.Field(i).Addr().Interface().(type) {
		case *string:
			cmd.Flags().StringVar(value, flag, "", usage)
		case *bool:
			cmd.Flags().BoolVar(value, flag, false, usage)
		}
	}
	return cmd
}
