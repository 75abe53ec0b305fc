package cli

import (
	"fmt"

	"github.com/spf13/cobra"
)

// The commands service and registry were released without the verbs list and show: `pentad service orders`. This file keeps that
// spelling, also for an object that has the name of a verb.

// VerbOptional makes a noun that has the flags and the RunE of its show a group that still accepts a name in place of a verb. older is
// NAME, or [NAME] if the noun alone lists its objects.
func VerbOptional(noun *cobra.Command, older string) *cobra.Command {
	HideFlags(noun)
	noun.Annotations = map[string]string{ShortAnnotation: older}
	noun.Args = func(_ *cobra.Command, args []string) error {
		if len(args) > 1 || len(args) == 0 && older == "NAME" {
			return NoSuchCommand(noun, args)
		}
		return nil
	}
	return noun
}

// ShowNamesake makes `NOUN show` without a name show the object that is called "show". Without one it is a usage error.
func ShowNamesake(show *cobra.Command) *cobra.Command {
	check, run := show.Args, show.RunE
	show.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		return check(cmd, args)
	}
	show.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return run(cmd, args)
		}
		if run(cmd, []string{cmd.Name()}) != nil {
			return check(cmd, args)
		}
		return nil
	}
	return show
}

// NoteNamesake says on standard error how to show the object that has the name of the command list.
func NoteNamesake(list *cobra.Command) {
	if list.Name() == "list" {
		fmt.Fprintf(list.ErrOrStderr(), "One %s is called \"list\": `%s show list` shows it.\n", list.Parent().Name(), list.Parent().CommandPath())
	}
}
