// Package registry has the command pentad registry.
package registry

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/presentation/interpret"
	"pentad.dev/pentad/process"
)

const (
	// exportPoll is how often a command reads the state of an export while it waits.
	exportPoll = 500 * time.Millisecond
)

// NewCommand returns pentad registry.
func NewCommand() *cobra.Command {
	cmd := newRegistryShowCommand()
	cmd.Use, cmd.Aliases, cmd.Short = "registry", []string{"registries"}, "Show what agents import from registries and export into them"
	cmd.Long = `A Registry is an object of the API. It connects Consul, Redis, ZooKeeper, etcd, Nacos or Eureka to the catalog. The commands list and
show print the last reports of the agents, for each cluster. They need no quorum. See docs/guides/connect/registries.md.`
	list, show := newRegistryListCommand(), cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return list.RunE(cmd, args)
		}
		return show(cmd, args)
	}
	cmd.AddCommand(list, cli.ShowNamesake(newRegistryShowCommand()), newRegistryConfirmCommand(), newRegistryPurgeCommand())
	return cli.VerbOptional(cmd, "[NAME]")
}

func newRegistryListCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List the registries, with the state of each import and export", Args: cli.ExactArgs()}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, _ []string) (*answers.Registries, error) {
		found, err := c.Registries().States(cmd.Context())
		if err == nil && slices.ContainsFunc(found.Registries, func(r answers.Registry) bool { return r.Name == cmd.Name() }) {
			cli.NoteNamesake(cmd)
		}
		return found, err
	}, func(out io.Writer, found *answers.Registries) error { return writeRegistries(out, found.Registries) })
}

func newRegistryShowCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "show NAME", Short: "Show the imports and the export of a registry, and why entries are left out", Args: cli.ExactArgs("NAME")}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, args []string) (*answers.OneRegistry, error) {
		return c.Registries().State(cmd.Context(), args[0])
	}, func(out io.Writer, found *answers.OneRegistry) error { return writeRegistry(out, found.Registry) })
}

// exportFlags are the flags of the commands that change an export.
type exportFlags struct {
	wait time.Duration
}

func (f *exportFlags) register(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&f.wait, "wait", 10*time.Minute, "how long to show the progress; 0: don't wait")
}

// run calls do with the state of the export that the command's argument names.
func (f *exportFlags) run(cmd *cobra.Command, name string, do func(client.Registries, *answers.RegistryExport) error) error {
	if f.wait < 0 {
		return process.Usagef("--wait: %s must not be negative", f.wait)
	}
	c, err := cli.Connect(cmd)
	if err != nil {
		return err
	}
	defer c.Close()
	found, err := c.Registries().State(cmd.Context(), name)
	if err != nil {
		return err
	}
	if found.Export == nil {
		return process.Usagef("registry %s has no spec.export", name)
	}
	return do(c.Registries(), found.Export)
}

func newRegistryConfirmCommand() *cobra.Command {
	var flags exportFlags
	var code string
	cmd := &cobra.Command{
		Use:   "confirm NAME",
		Short: "Allow a large removal that an export holds back",
		Long: `An export waits if it would delete more than ten entries, and a fifth of all, at once. This command asks for a confirmation, sets
spec.export.confirmedRemoval, and shows the progress. With --code it doesn't ask, and fails if another removal waits.`,
		Args: cli.ExactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			return flags.run(cmd, name, func(registries client.Registries, e *answers.RegistryExport) error {
				switch {
				case e.RemovalCode == "":
					return process.Usagef("registry %s: no removal waits", name)
				case code == "":
					if err := cli.Confirm(cmd, fmt.Sprintf("Delete %d of %d entries from %s?", e.Removal, e.Entries, name)); err != nil {
						return err
					}
				case code != e.RemovalCode:
					return process.Usagef("--code: %q is not the code of the removal that waits: see `pentad registry show %s`", code, name)
				}
				generation, err := changeExport(cmd.Context(), registries, name, func(x *v1alpha1.RegistryExport) { x.ConfirmedRemoval = e.RemovalCode })
				if err != nil {
					return err
				}
				return flags.follow(cmd, registries, name, generation, func(now *answers.RegistryExport) (bool, error) {
					if now.State == answers.RegistryHeld && now.RemovalCode != e.RemovalCode {
						return false, fmt.Errorf("registry %s: another removal waits now: run the command again", name)
					}
					return now.State == answers.RegistrySynced && now.Pending == 0 || now.State == answers.RegistryEmpty, nil
				})
			})
		},
	}
	flags.register(cmd)
	cmd.Flags().StringVar(&code, "code", "", "confirm the removal with this `code`, without a question")
	cli.YesFlag(cmd)
	return cmd
}

func newRegistryPurgeCommand() *cobra.Command {
	var flags exportFlags
	cmd := &cobra.Command{
		Use:   "purge NAME",
		Short: "Delete all entries that Pentad has written into a registry",
		Long: `Exported entries stay in the registry when its Registry is deleted. This command asks for a confirmation, sets spec.export.purge, and
shows the progress. Entries of other writers stay. To export again, set spec.export.purge to false.`,
		Args: cli.ExactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			return flags.run(cmd, name, func(registries client.Registries, e *answers.RegistryExport) error {
				if err := cli.Confirm(cmd, fmt.Sprintf("Delete all %d entries that Pentad has written into %s?", e.Entries, name)); err != nil {
					return err
				}
				generation, err := changeExport(cmd.Context(), registries, name, func(x *v1alpha1.RegistryExport) { x.Purge = true })
				if err != nil {
					return err
				}
				return flags.follow(cmd, registries, name, generation, func(now *answers.RegistryExport) (bool, error) {
					return now.State == answers.RegistryPurged, nil
				})
			})
		},
	}
	flags.register(cmd)
	cli.YesFlag(cmd)
	return cmd
}

// changeExport changes spec.export of a Registry, and returns the Registry's new generation.
func changeExport(ctx context.Context, registries client.Registries, name string, change func(*v1alpha1.RegistryExport)) (int64, error) {
	for attempt := 1; ; attempt++ {
		r, err := registries.Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return 0, err
		}
		if r.Spec.Export == nil {
			return 0, process.Usagef("registry %s has no spec.export", name)
		}
		change(r.Spec.Export)
		if r, err = registries.Update(ctx, r, metav1.UpdateOptions{}); err == nil {
			return r.Generation, nil
		}
		if !apierrors.IsConflict(err) || attempt == cli.UpdateAttempts {
			return 0, err
		}
	}
}

// follow prints each change of an export until done returns true for a state of at least the given generation.
func (f *exportFlags) follow(cmd *cobra.Command, registries client.Registries, name string, generation int64,
	done func(*answers.RegistryExport) (bool, error)) error {
	out := cmd.OutOrStdout()
	if f.wait == 0 {
		fmt.Fprintf(out, "%s is changed. `pentad registry show %s` shows the progress.\n", name, name)
		return nil
	}
	shown := ""
	for end := time.Now().Add(f.wait); time.Now().Before(end); {
		found, err := registries.State(cmd.Context(), name)
		if err != nil {
			return err
		}
		if e := found.Export; e != nil && found.Generation >= generation {
			if line := strings.Map(plain.Printed, strings.TrimSpace(e.State+": "+exportCounts(e)+". "+e.Error)); line != shown {
				fmt.Fprintln(out, line)
				shown = line
			}
			if finished, err := done(e); finished || err != nil {
				return err
			}
		}
		select {
		case <-cmd.Context().Done():
			return cmd.Context().Err()
		case <-time.After(exportPoll):
		}
	}
	return fmt.Errorf("registry %s: not finished after %s. The agent goes on, and `pentad registry show %s` shows the progress", name, f.wait, name)
}

func exportCounts(e *answers.RegistryExport) string {
	return fmt.Sprintf("entries %d, pending writes %d", e.Entries, e.Pending)
}

// writeRegistries writes a row for each cluster and direction.
func writeRegistries(out io.Writer, all []answers.Registry) error {
	if len(all) == 0 {
		_, err := fmt.Fprintln(out, "There are no Registries. docs/guides/connect/registries.md shows how to connect one.")
		return err
	}
	var rows [][]string
	for _, r := range all {
		for _, i := range r.Imports {
			rows = append(rows, []string{r.Name, r.Type, i.Cluster, "import", i.State,
				strconv.Itoa(i.Services), strconv.Itoa(i.Instances), strconv.Itoa(i.LeftOut), "", ""})
		}
		if e := r.Export; e != nil {
			rows = append(rows, []string{r.Name, r.Type, e.Cluster, "export", e.State, "", "", "", strconv.Itoa(e.Entries), strconv.Itoa(e.Pending)})
		}
	}
	titles := []string{"REGISTRY", "TYPE", "CLUSTER", "DIRECTION", "STATE", "SERVICES", "INSTANCES", "LEFT OUT", "ENTRIES", "PENDING"}
	if err := plain.Table(out, titles, rows); err != nil {
		return err
	}
	var notes []string
	for _, r := range all {
		notes = append(notes, interpret.RegistryErrors(r)...)
	}
	plain.Paragraph(out, notes)
	return nil
}

// writeRegistry also writes why entries are left out.
func writeRegistry(out io.Writer, r answers.Registry) error {
	if err := writeRegistries(out, []answers.Registry{r}); err != nil {
		return err
	}
	var notes []string
	for _, i := range r.Imports {
		for _, reason := range i.Reasons {
			notes = append(notes, i.Cluster+" leaves out: "+reason)
		}
		for _, collision := range i.Collisions {
			notes = append(notes, i.Cluster+" has names that collide: "+collision)
		}
	}
	plain.Paragraph(out, notes)
	return nil
}
