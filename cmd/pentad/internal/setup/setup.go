// Package setup has the command pentad setup.
package setup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/process"
)

const defaultFile, defaultDir = "pentad-setup.yaml", "pentad-setup"

// NewCommand returns the command with its subcommands.
func NewCommand() *cobra.Command {
	var file, dir string
	var renew []string
	cmd := &cobra.Command{
		Use:   "setup",
		Short: "Protect existing applications and their databases, from one file",
		Long: `Read the setup file, and write a bundle for each machine, the objects of the API and a kubeconfig into the directory. The command
connects to nothing. Run it again after you have added something to the file. See docs/tutorials/protect.md.

  1. pentad setup init            writes the file
  2. pentad setup                 writes the bundles
  3. pentad setup install BUNDLE  on each machine, in any order
  4. pentad setup apply           declares everything, and waits until it is protected

The directory has the keys of the whole estate. Keep it off the machines, and keep a backup.`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return generate(cmd.OutOrStdout(), file, setup.Directory(dir), renew)
		},
	}

	fileFlag(cmd, &file)
	dirFlag(cmd, &dir)
	cmd.Flags().StringArrayVar(&renew, "renew", nil,
		"give this `machine` new certificates, as it needs after the loss of its disk; may be repeated")
	cmd.AddCommand(newInitCommand(), newInstallCommand(), newApplyCommand(), newRemoveCommand(), newAdoptCommand())
	return cmd
}

func fileFlag(cmd *cobra.Command, file *string) {
	cmd.Flags().StringVarP(file, "file", "f", defaultFile, "the setup `file`")
}

func dirFlag(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "dir", defaultDir, "the `directory` with the keys and the bundles")
}

func generate(out io.Writer, path string, dir setup.Directory, renew []string) error {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return process.Usagef("there is no %s: `pentad setup init` writes one, and --file names another", path)
	}
	file := &setup.File{}
	if err := process.LoadConfig(path, file); err != nil {
		return err
	}
	history, err := dir.History()
	if err != nil {
		return err
	}

	layout, err := setup.NewLayout(file, history)
	if errors.Is(err, setup.ErrChanged) {
		return process.Usagef("%s: %w\nUndo them; or run `pentad setup remove`, and begin again with an empty --dir", path, err)
	}
	if err != nil {
		return process.Usagef("%s: %w", path, err)
	}
	for _, machine := range renew {
		if !slices.Contains(layout.History.Machines, machine) {
			return process.Usagef("--renew: %q must be one of the machines: %s", machine, strings.Join(layout.History.Machines, ", "))
		}
	}

	changed, err := dir.Write(layout, renew)
	if err != nil {
		return err
	}
	writeSummary(out, layout.Summary())
	writeNextSteps(out, layout, dir, changed)
	return nil
}

func writeSummary(out io.Writer, s setup.Summary) {
	_ = plain.Table(out, []string{"MACHINE", "REGION", "ADDRESS", "RUNS"}, s.Machines)
	writeList(out, "Users go on by themselves after:", s.Survives)
	writeList(out, "They wait for you after:", s.Needs)
	writeList(out, "Before you install:", s.Notes)
}

func writeList(out io.Writer, title string, items []string) {
	if len(items) > 0 {
		fmt.Fprintf(out, "\n%s\n", title)
	}
	for _, item := range items {
		plain.Line(out, "  - %s", item)
	}
}

func writeNextSteps(out io.Writer, layout *setup.Layout, dir setup.Directory, changed []string) {
	if len(changed) == 0 {
		fmt.Fprintf(out, "\nNo bundle has changed. A machine that is not installed yet needs its bundle from %s.\n", filepath.Dir(dir.Bundle("")))
		return
	}

	fmt.Fprintf(out, "\nCopy each of these bundles to its machine, and run `sudo pentad setup install BUNDLE` there:\n")
	for _, machine := range changed {
		plain.Line(out, "  %s  (%s)", dir.Bundle(machine), layout.Address(machine))
	}
	fmt.Fprintf(out, "Then run `pentad setup apply` here.\n")
}

// recorded returns the layout of the last run of pentad setup.
func recorded(dir setup.Directory) (*setup.Layout, error) {
	history, err := dir.History()
	if err != nil {
		return nil, err
	}
	if history.File == nil {
		return nil, process.Usagef("%s has no setup: run `pentad setup` first, or name its directory with --dir", dir)
	}
	return setup.NewLayout(history.File, history)
}
