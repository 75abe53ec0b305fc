package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/process"
)

// Group is a heading in the root's help, with its commands.
type Group struct {
	Title    string
	Commands []*cobra.Command
}

// Assemble adds the groups and the common flags to root, and makes every mistake in a command line a usage error. It returns root.
func Assemble(root *cobra.Command, groups ...Group) *cobra.Command {
	root.SilenceUsage, root.SilenceErrors = true, true
	root.PersistentFlags().String("kubeconfig", "",
		"the kubeconfig `file` (default: the files of $KUBECONFIG, or else the kubeconfig of the estate in "+DefaultData+")")
	root.PersistentFlags().String("context", "", "the `name` of a context in the kubeconfig (default: its current context)")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if usage, ok := errors.AsType[*process.UsageError](err); ok {
			return usage
		}
		return process.Usagef("%w (see %s --help)", err, cmd.CommandPath())
	})
	for _, group := range groups {
		root.AddGroup(&cobra.Group{ID: group.Title, Title: group.Title + ":"})
		for _, cmd := range group.Commands {
			cmd.GroupID = group.Title
			root.AddCommand(cmd)
		}
	}
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, cmd := range root.Commands() {
		switch cmd.Name() {
		case "help":
			cmd.Args = func(_ *cobra.Command, args []string) error { return checkPath(root, args) }
		case "completion":
			cmd.Args, cmd.RunE = ExactArgs(), func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
		}
	}
	refuseUnknownCommands(root)
	return root
}

// Execute runs the command that args name.
func Execute(ctx context.Context, root *cobra.Command, args []string) error {
	// Cobra answers --help before it checks arguments, so a mistyped command would print its parent's help and succeed.
	var mistyped error
	help := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if mistyped = checkRest(cmd, cmd.Flags().Args()); mistyped == nil {
			help(cmd, args)
		}
	})
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err != nil && cmd == root { // the root runs nothing, so cobra has refused the command line
		return &process.UsageError{Err: err}
	}
	return errors.Join(err, mistyped)
}

// checkPath returns a usage error unless path names a command.
func checkPath(root *cobra.Command, path []string) error {
	cmd, rest, err := root.Find(path)
	if err != nil {
		return &process.UsageError{Err: err}
	}
	return checkRest(cmd, rest)
}

// checkRest returns a usage error if the words that follow a command can only be a mistyped subcommand.
func checkRest(cmd *cobra.Command, rest []string) error {
	if len(rest) == 0 || !cmd.HasAvailableSubCommands() || cmd.Annotations[ShortAnnotation] != "" {
		return nil
	}
	return NoSuchCommand(cmd, rest)
}

// refuseUnknownCommands makes each group of commands below parent fail for a name that it doesn't have. Cobra would print the help, and
// report success.
func refuseUnknownCommands(parent *cobra.Command) {
	for _, group := range parent.Commands() {
		refuseUnknownCommands(group)
		if group.Runnable() {
			continue
		}
		group.Args = cobra.ArbitraryArgs
		group.FParseErrWhitelist.UnknownFlags = true // they belong to the command that was meant
		group.RunE = NoSuchCommand
	}
}

// IsGroup reports whether cmd only holds other commands.
func IsGroup(cmd *cobra.Command) bool {
	return !cmd.Runnable() || cmd.FParseErrWhitelist.UnknownFlags || cmd.Annotations[ShortAnnotation] != ""
}

// NoSuchCommand returns the usage error for a group whose subcommand, the first of args, is missing or unknown.
func NoSuchCommand(group *cobra.Command, args []string) error {
	var names []string
	for _, cmd := range group.Commands() {
		if cmd.IsAvailableCommand() {
			names = append(names, cmd.Name())
		}
	}
	choices := fmt.Sprintf("use one of %s (see %s --help)", strings.Join(names, ", "), group.CommandPath())
	if len(args) == 0 {
		return process.Usagef("%s needs a command: %s", group.Name(), choices)
	}
	return process.Usagef("%s has no command %q: %s", group.Name(), args[0], choices)
}

// ExactArgs returns a check that fails with a usage error unless there is one argument for each name.
func ExactArgs(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) == len(names):
			return nil
		case len(names) == 0 && cmd.HasAvailableSubCommands():
			return NoSuchCommand(cmd, args)
		}
		return process.Usagef("%s takes %d argument(s) %v, but got %q (see %s --help)", cmd.CommandPath(), len(names), names, args, cmd.CommandPath())
	}
}
