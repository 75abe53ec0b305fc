package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/internal/tooling/setup/machine"
	"pentad.dev/pentad/process"
)

func newRemoveCommand() *cobra.Command {
	var flags loginFlags
	var dir string
	var force bool
	cmd := &cobra.Command{
		Use:   "remove",
		Short: "Give databases and applications back to their own units, with their data",
		Long: `Undo a setup. Run the command first in the setup's directory: it ends failovers and plans, so that nothing moves any more. Then run
it with sudo on each database's first machine, and last on all others. No data is deleted. If root uses the directory on one of the
machines, it must name it with --dir.`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := os.Stat(dir)
			switch {
			case err == nil && (!machine.Installed() || os.Geteuid() != 0 || cmd.Flags().Changed("dir")):
				return release(cmd, setup.Directory(dir))
			case !machine.Installed():
				return process.Usagef("pentad setup has installed nothing on this machine, and there is no directory %s", dir)
			}

			login, err := flags.login()
			if err != nil {
				return err
			}
			plan, err := machine.Remove(cmd.Context(), login, force)
			if err != nil {
				return err
			}

			showPlan(cmd.OutOrStdout(), plan)
			if err := carryOut(cmd, plan); err != nil {
				return err
			}
			fmt.Fprintln(cmd.OutOrStdout(), "\nPentad no longer runs on this machine.")
			return nil
		},
	}

	dirFlag(cmd, &dir)
	flags.register(cmd)
	cli.YesFlag(cmd)
	cmd.Flags().BoolVar(&force, "force", false, "on a machine: don't ask the estate; stop all other members first, or two may take writes")
	return cmd
}

// release makes the estate let go of its databases.
func release(cmd *cobra.Command, dir setup.Directory) error {
	e, err := connect(cmd, dir)
	if err != nil {
		return err
	}
	defer e.Close()

	if e.layout.History.Applied {
		if err := e.await(cmd.Context(), "Checking the databases", e.areHome); err != nil {
			return err
		}
		if err := e.await(cmd.Context(), "Looking for jobs", e.showJobs); err != nil {
			return err
		}
		if err := cli.Confirm(cmd, "End all failovers and recovery plans?"); err != nil {
			return err
		}
		if err := e.await(cmd.Context(), "Ending failovers and plans", e.letGo); err != nil {
			return err
		}
	}

	var first []string
	for _, name := range e.layout.History.Databases {
		first = append(first, e.layout.Databases[name].Primary)
	}
	plain.Line(e.out, "Nothing moves any more. Run `sudo pentad setup remove` on %s now, and then on all other machines.",
		plain.Few(slices.Compact(slices.Sorted(slices.Values(first))), len(first)))
	return nil
}

// showJobs names the jobs that setup hasn't installed, and so can't give back.
func (e *estate) showJobs(ctx context.Context) error {
	all, err := e.Jobs(ctx)
	if err != nil {
		return err
	}

	var jobs []string
	for _, job := range all.Jobs {
		if _, installed := e.layout.Applications[job.Name]; !installed {
			jobs = append(jobs, job.Name+", last on "+job.Instance)
		}
	}
	writeList(e.out, "These jobs will run nowhere until you remove `pentad run` from their commands, on one machine only:", jobs)
	return nil
}

// areHome returns an error unless each database is open on the machine that has its own unit.
func (e *estate) areHome(ctx context.Context) error {
	for _, name := range e.layout.History.Databases {
		store, err := e.Stores().Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return err
		}

		if store.Status.Switchover != "" {
			return fmt.Errorf("switchover %s is moving %s", store.Status.Switchover, name)
		}
		if origin := e.layout.Databases[name].Primary; store.Status.Primary != store.Spec.Primary {
			return process.Usagef("%w: the primary of %s is in %s, and only %s has its own unit: move it back first, with "+
				"`pentad recovery failback %s`", errHopeless, name, store.Status.Primary, origin, setup.PlanName(store.Spec.Primary))
		}
	}
	return nil
}

// letGo deletes the plans, turns the failovers off, and begins a maintenance of all members. No Disaster then relies on a permit.
func (e *estate) letGo(ctx context.Context) error {
	for _, name := range e.layout.Plans() {
		if err := e.RecoveryPlans().Delete(ctx, name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}

	for _, o := range e.layout.Objects() {
		if store, ok := o.(*v1alpha1.Store); ok {
			if err := e.beginMaintenance(ctx, store); err != nil && !apierrors.IsNotFound(err) {
				return err
			}
		}
	}
	return e.areHome(ctx) // a failover may have been faster
}

// beginMaintenance declares it as setup's own, so that `pentad setup apply` takes it back.
func (e *estate) beginMaintenance(ctx context.Context, store *v1alpha1.Store) error {
	now, err := e.Stores().Get(ctx, store.Name, metav1.GetOptions{})
	if err != nil {
		return err
	}

	if now.Spec.Failover != nil || len(now.Spec.Maintenance) < len(now.Spec.Members) {
		store.Spec.Failover = nil
		for _, m := range store.Spec.Members {
			store.Spec.Maintenance = append(store.Spec.Maintenance,
				v1alpha1.MemberMaintenance{Center: m.Center, Since: metav1.Now(), Reason: "pentad setup remove"})
		}
		if _, err := e.Stores().Apply(ctx, store, metav1.ApplyOptions{FieldManager: manager, Force: true}); err != nil {
			return err
		}
	}

	state, err := e.StoreState(ctx, store.Name)
	if err != nil {
		return err
	}
	for _, m := range state.Members {
		if m.Center == state.Primary && !unreported(m) && (m.Maintenance == nil || m.Maintenance.State != answers.MaintenanceConfirmed) {
			return errors.New("the keeper on " + m.Cluster + " has not confirmed that yet")
		}
	}
	return nil
}
