package store

import (
	"context"
	"fmt"
	"io"
	"slices"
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
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence"
)

// confirmationPoll is the time between two questions whether the keepers have confirmed.
const confirmationPoll = 250 * time.Millisecond

// maintenanceOptions are the flags of pentad store maintenance.
type maintenanceOptions struct {
	members []string
	reason  string
	force   bool
	wait    time.Duration
}

func newStoreMaintenanceCommand() *cobra.Command {
	var o maintenanceOptions
	begin := &cobra.Command{
		Use:   "begin NAME",
		Short: "Put the members of a store into maintenance, and wait until their keepers confirm it",
		Long: `Put members into maintenance. You may then stop, upgrade and configure their databases: the keepers don't restart, repoint, rewind or copy
them. A planned switchover from or to such a member is refused. A Disaster is not, and starts a database that you have stopped.

Don't begin your work unless the command succeeds. See docs/guides/connect/stores/maintenance.md.`,
		Example: `  pentad store maintenance begin orders --member sh-a --reason "alice: upgrade to 15.9"`,
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return o.begin(cmd.Context(), cmd.OutOrStdout(), c, args[0])
		}),
	}
	begin.Flags().StringVar(&o.reason, "reason", "", "who works on the members and why, for other operators")
	end := &cobra.Command{
		Use:   "end NAME",
		Short: "End a maintenance, and wait until the keepers confirm it",
		Long: `Give members back to their keepers, which start the databases and carry out the order in force. The command refuses while a server that
was started by hand still runs, or while a keeper doesn't report: no permit ends such a server.`,
		Example: `  pentad store maintenance end orders`,
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return o.end(cmd.Context(), cmd.OutOrStdout(), c, args[0])
		}),
	}
	end.Flags().BoolVar(&o.force, "force", false, "end it anyway, because you know that no server runs without its keeper")
	for _, cmd := range []*cobra.Command{begin, end} {
		cmd.Args = cli.ExactArgs("NAME")
		cmd.Flags().StringSliceVar(&o.members, "member", nil, "the `center` of a member; may be repeated (default: all members)")
		cmd.Flags().DurationVar(&o.wait, "wait", time.Minute, "how long to wait for the keepers")
		cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("member") && len(o.members) == 0 {
				return process.Usagef("--member: is empty: name a center, or leave the flag out for all members")
			}
			if o.wait <= 0 {
				return process.Usagef("--wait: %s must be above 0s", o.wait)
			}
			return nil
		}
	}
	cmd := &cobra.Command{Use: "maintenance", Short: "Take databases out of their keepers' care, and give them back", Args: cli.ExactArgs()}
	cmd.AddCommand(begin, end)
	return cmd
}

// chosen returns the centers of the members that the flags name.
func (o *maintenanceOptions) chosen(s answers.Store) ([]string, error) {
	if s.Driver == v1alpha1.DriverWebhook {
		return nil, process.Usagef("store %s has the driver webhook, which has no keepers and no maintenance", s.Name)
	}
	var all []string
	for _, m := range s.Members {
		all = append(all, m.Center)
	}
	for _, center := range o.members {
		if !slices.Contains(all, center) {
			return nil, process.Usagef("--member: %q is no member of store %s, which has %s", center, s.Name, strings.Join(all, ", "))
		}
	}
	return slices.DeleteFunc(all, func(center string) bool { return len(o.members) > 0 && !slices.Contains(o.members, center) }), nil
}

// findCheck returns the first check that has one of the names, at one of the members.
func findCheck(s answers.Store, members []string, names ...string) (answers.StoreCheck, bool) {
	for _, c := range s.Checks {
		if slices.Contains(members, c.Member) && slices.Contains(names, c.Name) {
			return c, true
		}
	}
	return answers.StoreCheck{}, false
}

func (o *maintenanceOptions) begin(ctx context.Context, out io.Writer, c *client.Client, name string) error {
	state, err := c.StoreState(ctx, name)
	if err != nil {
		return err
	}
	members, err := o.chosen(state.Store)
	if err != nil {
		return err
	}
	if old, found := findCheck(state.Store, members, fence.CheckKeeper); found {
		return process.Usagef("member %s: %s: %s", old.Member, old.Finding, old.Remedy)
	}
	store, err := editStoreSpec(ctx, c, name, func(spec *v1alpha1.StoreSpec) {
		for _, center := range members {
			if m := spec.MaintenanceOf(center); m == nil {
				spec.Maintenance = append(spec.Maintenance, v1alpha1.MemberMaintenance{Center: center, Since: metav1.Now(), Reason: o.reason})
			}
		}
		for i, m := range spec.Maintenance {
			if o.reason != "" && slices.Contains(members, m.Center) {
				spec.Maintenance[i].Reason = o.reason
			}
		}
	})
	if err != nil {
		return err
	}
	err = o.await(ctx, out, c, name, members, func(m answers.StoreMember) bool {
		return m.Maintenance != nil && m.Maintenance.State == answers.MaintenanceConfirmed
	})
	if err != nil {
		return fmt.Errorf("%w. Don't work on the database yet. The request stays: run this command again, or `pentad store maintenance end %s`", err, name)
	}
	writeMaintenanceAdvice(out, store, members)
	return nil
}

func (o *maintenanceOptions) end(ctx context.Context, out io.Writer, c *client.Client, name string) error {
	state, err := c.StoreState(ctx, name)
	if err != nil {
		return err
	}
	members, err := o.chosen(state.Store)
	if err != nil {
		return err
	}
	var awaited []string
	for _, m := range state.Members {
		if !slices.Contains(members, m.Center) {
			continue
		}
		foreign, found := findCheck(state.Store, []string{m.Center}, fence.CheckForeign)
		silent := m.State == answers.MemberUnknown
		switch {
		case o.force || m.Maintenance == nil:
		case found:
			return process.Usagef("member %s: %s: stop that server first, or add --force", m.Center, foreign.Finding)
		case silent:
			return process.Usagef("member %s: its keeper doesn't report, so a server may run there by hand: start the keeper, "+
				"or add --force if you know that none does", m.Center)
		}
		if !silent {
			awaited = append(awaited, m.Center)
		}
	}
	_, err = editStoreSpec(ctx, c, name, func(spec *v1alpha1.StoreSpec) {
		spec.Maintenance = slices.DeleteFunc(spec.Maintenance, func(m v1alpha1.MemberMaintenance) bool { return slices.Contains(members, m.Center) })
	})
	if err != nil {
		return err
	}
	if err := o.await(ctx, out, c, name, awaited, func(m answers.StoreMember) bool { return m.Maintenance == nil }); err != nil {
		return fmt.Errorf("%w. The maintenance ends when the keeper gets its next order: see `pentad store show %s`", err, name)
	}
	for _, center := range members {
		if slices.Contains(awaited, center) {
			plain.Line(out, "The keeper of %s is in charge of its database.", center)
		} else {
			plain.Line(out, "The keeper of %s doesn't report. It takes charge when it gets its next order.", center)
		}
	}
	plain.Line(out, "`pentad store show %s` says when the members are up and follow the primary.", name)
	return nil
}

func editStoreSpec(ctx context.Context, c *client.Client, name string, edit func(*v1alpha1.StoreSpec)) (*v1alpha1.Store, error) {
	for attempt := 1; ; attempt++ {
		store, err := c.Stores().Get(ctx, name, metav1.GetOptions{})
		if err == nil {
			edit(&store.Spec)
			store, err = c.Stores().Update(ctx, store, metav1.UpdateOptions{})
		}
		if !apierrors.IsConflict(err) || attempt == cli.UpdateAttempts {
			return store, cli.AsUsage(err)
		}
	}
}

// await returns when all the members are done. It writes for which ones it waits.
func (o *maintenanceOptions) await(ctx context.Context, out io.Writer, c *client.Client, name string, members []string, done func(answers.StoreMember) bool) error {
	ctx, cancel := context.WithTimeout(ctx, o.wait)
	defer cancel()
	why, shown := "no server has answered", ""
	for {
		state, err := c.StoreState(ctx, name)
		if err != nil && ctx.Err() == nil {
			why = err.Error()
		} else if err == nil {
			var left, reasons []string
			for _, m := range state.Members {
				if slices.Contains(members, m.Center) && !done(m) {
					left, reasons = append(left, m.Center), append(reasons, maintenanceLine(m))
				}
			}
			if len(left) == 0 {
				return nil
			}
			if why = strings.Join(reasons, "; "); shown != strings.Join(left, ", ") {
				shown = strings.Join(left, ", ")
				plain.Line(out, "waiting for the keepers of %s", shown)
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("not confirmed within %s: %s", o.wait, why)
		case <-time.After(confirmationPoll):
		}
	}
}

func maintenanceLine(m answers.StoreMember) string {
	if m.Maintenance == nil {
		return "member " + m.Center + " is not in maintenance"
	}
	return "member " + m.Center + " " + stores.DescribeMaintenance(*m.Maintenance)
}

// maintenanceLines describes each member that is in maintenance, or should be.
func maintenanceLines(s answers.Store) (lines []string) {
	for _, m := range s.Members {
		if m.Maintenance != nil {
			lines = append(lines, maintenanceLine(m))
		}
	}
	return lines
}

// writeMaintenanceAdvice writes what an administrator may do now.
func writeMaintenanceAdvice(out io.Writer, store *v1alpha1.Store, members []string) {
	spec := &store.InForce().Spec
	plain.Line(out, "In maintenance, as the keepers have confirmed: %s.", strings.Join(members, ", "))
	if driver := spec.Driver(); driver == v1alpha1.DriverPatroni || driver == v1alpha1.DriverQuorum {
		plain.Line(out, "  - You may stop, upgrade and configure the database. Its keeper repairs nothing. Don't promote a standby.")
		plain.Line(out, "  - A Disaster can use the member only while its database runs, and is not paused.")
	} else {
		plain.Line(out, "  - You may stop, upgrade and configure the database. It stays stopped, also after a crash or a reboot.")
		plain.Line(out, "  - To start it, create the file `start` in the keeper's dataDir. The keeper halts a server that you start by hand if it accepts writes.")
		plain.Line(out, "  - A Disaster starts the database, also in the middle of your work. To prevent that, stop the keeper too.")
	}
	plain.Line(out, "  - Planned switchovers from or to these members are refused. A Disaster is not.")
	if primary := store.Status.Primary; slices.Contains(members, primary) {
		plain.Line(out, "  - %s is the primary: the store takes no writes while it is stopped.", primary)
		if spec.HoldsPermit {
			plain.Line(out, "  - A Disaster now needs the fence of %s, or your word that it is powered off. The end of its permit is not enough.", primary)
		}
	}
	others := 0
	for _, m := range spec.Members {
		if m.Center != store.Status.Primary && spec.MaintenanceOf(m.Center) == nil {
			others++
		}
	}
	if needed := spec.AcknowledgementsNeeded(); others < needed {
		plain.Line(out, "  - WARNING: a commit waits for %d of the standbys, and %d are outside the maintenance. Writes hang if you stop too many.", needed, others)
	}
	plain.Line(out, "When you are done, run `pentad store maintenance end %s --member %s`.", store.Name, strings.Join(members, ","))
}
