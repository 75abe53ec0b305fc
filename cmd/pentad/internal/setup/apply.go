package setup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/tooling/setup"
)

// manager owns the fields that setup declares. It doesn't take over those that an operator has changed.
const manager = "pentad-setup"

func newApplyCommand() *cobra.Command {
	var dir string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "apply",
		Short: "Declare everything at the servers, and wait until it is protected",
		Long: `Declare the objects of the last "pentad setup", wait for the standbys and the applications, and arm the failovers and the recovery
plans. You may interrupt the command, and run it again. After a region was lost, it also arms that region's plan again.

Exit status: 0 everything is protected, 1 a check is red, 3 the command was interrupted, timed out, or lacks evidence.`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			e, err := connect(cmd, setup.Directory(dir))
			if err != nil {
				return err
			}
			defer e.Close()

			ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			return e.apply(ctx, func(question string) error { return cli.Confirm(cmd, question) })
		},
	}

	dirFlag(cmd, &dir)
	cli.YesFlag(cmd)
	cmd.Flags().DurationVar(&timeout, "timeout", 12*time.Hour, "give up after this `time`; the copy of a large database takes hours")
	return cmd
}

func (e *estate) apply(ctx context.Context, confirm func(question string) error) error {
	var changes []string
	if err := e.await(ctx, "Connecting to the servers", func(ctx context.Context) (err error) {
		changes, err = e.changes(ctx)
		return err
	}); err != nil {
		return err
	}

	if writeList(e.out, "Changes:", changes); len(changes) > 0 {
		if err := confirm("Make these changes?"); err != nil {
			return err
		}
		fmt.Fprintln(e.out)
	}

	e.layout.History.Applied = true
	if err := e.dir.Record(e.layout.History); err != nil {
		return err
	}
	if err := e.await(ctx, "Declaring the objects", e.declare); err != nil {
		return err
	}

	for _, name := range e.layout.History.Databases {
		if err := e.await(ctx, "Protecting the database "+name, func(ctx context.Context) error { return e.protect(ctx, name) }); err != nil {
			return err
		}
	}
	for _, name := range e.layout.History.Applications {
		if err := e.await(ctx, "Checking the application "+name, func(ctx context.Context) error { return e.serves(ctx, name) }); err != nil {
			return err
		}
	}
	if err := e.await(ctx, "Arming the recovery plans", e.armPlans); err != nil {
		return err
	}
	return e.report(ctx)
}

// changes describes what apply would do. It fails until a majority of the servers answers.
func (e *estate) changes(ctx context.Context) (changes []string, _ error) {
	var missing []string
	for _, want := range e.layout.Objects() {
		kind, name := v1alpha1.KindOf(want), want.GetName()
		got, err := e.OfKind(kind).Get(ctx, name, metav1.GetOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return nil, fmt.Errorf("a new estate begins when all its servers are installed, and this machine must reach them: %w", err)
		}

		differs := err != nil || !v1alpha1.SpecEqual(got, want)
		if differs {
			missing = append(missing, kind+" "+name)
		}

		switch got := got.(type) {
		case *v1alpha1.Store:
			if err != nil {
				changes = append(changes, "copy "+name+" to its standbys, and then restart it and its applications once  [users notice this]")
			}
			if differs || !armed(got) {
				changes = append(changes, "let "+name+" fail over without a person")
			}
		case *v1alpha1.RecoveryPlan:
			if differs || !planArmed(got) {
				changes = append(changes, "let "+name+" run without a person when its region has been silent for a minute")
			}
		}
	}

	if len(missing) > 0 {
		changes = slices.Insert(changes, 0, "declare "+strings.Join(missing, ", "))
	}
	return changes, nil
}

func armed(s *v1alpha1.Store) bool {
	f := s.Status.Failover
	return f != nil && f.Approval.Covers(f.PlanHash)
}

func planArmed(p *v1alpha1.RecoveryPlan) bool {
	return p.Status.Approval.Covers(p.Status.PlanHash) && p.Status.Fired == nil
}

// declare is refused for a moment while a new estate raises its level.
func (e *estate) declare(ctx context.Context) error {
	for _, o := range e.layout.Objects() {
		_, err := e.OfKind(v1alpha1.KindOf(o)).Apply(ctx, o, metav1.ApplyOptions{FieldManager: manager})
		if apierrors.HasStatusCause(err, metav1.CauseTypeFieldManagerConflict) {
			return fmt.Errorf("%w: somebody has changed what setup declares: undo that, or go on with kubectl and objects.yaml: %w",
				errHopeless, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// protect arms a database's failover once its keeper runs it. It returns nil when a failover could run, and would lose nothing.
func (e *estate) protect(ctx context.Context, name string) error {
	store, err := e.Stores().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	state, err := e.StoreState(ctx, name)
	if err != nil {
		return err
	}

	if store.Status.Unproven != "" {
		return e.adoptionObstacle(state)
	}
	if !armed(store) && store.Status.Failover != nil {
		_, err := e.Act(ctx, v1alpha1.KindStore, name, v1alpha1.StoreApprove, &v1alpha1.StoreDecision{PlanHash: store.Status.Failover.PlanHash})
		return errors.Join(err, errors.New("its failover was just armed"))
	}

	if err := redChecks(state.Checks, ""); err != nil {
		return err
	}
	switch failover := store.Status.Failover; {
	case store.Status.Degraded != "":
		return errors.New("its commits don't wait for a standby yet")
	case failover == nil || failover.Target == "" || failover.Obstacle != "":
		return fmt.Errorf("no standby could take over yet: see `pentad store show %s`", name)
	}
	return nil
}

// adoptionObstacle says why the existing database is not under its keeper yet. Its standbys come first.
func (e *estate) adoptionObstacle(state *answers.OneStore) error {
	for _, m := range state.Members {
		if m.Center == state.Primary {
			continue
		}
		if m.Reported.IsZero() {
			return fmt.Errorf("the standby on %s has not reported: install its bundle there", m.Cluster)
		}
		if m.Doing != "" {
			return fmt.Errorf("the standby on %s: %s", m.Cluster, m.Doing)
		}
		if err := redChecks(state.Checks, m.Center); err != nil {
			return err
		}
	}

	machine := e.layout.Databases[state.Name].Primary
	if err := redChecks(state.Checks, state.Primary); err != nil && !slices.ContainsFunc(state.Members, unreported) {
		return err
	}
	return fmt.Errorf("%s has not handed it to its keeper yet: install the bundle there, or read `journalctl -u pentad-adopt`", machine)
}

func unreported(m answers.StoreMember) bool { return m.Reported.IsZero() }

// redChecks describes the red checks of a member, or of all if center is empty.
func redChecks(checks []answers.StoreCheck, center string) error {
	var red []string
	for _, c := range checks {
		if c.Light == answers.Red && (center == "" || c.Member == center) {
			name, advice := strings.TrimSpace(c.Name+" "+c.Member), strings.TrimSuffix(c.Finding+": "+c.Remedy, ": ")
			red = append(red, fmt.Sprintf("check %s is red: %s", name, advice))
		}
	}

	if len(red) == 0 {
		return nil
	}
	return errors.New(strings.Join(red, "; "))
}

// serves returns nil when an application is ready on each of its machines.
func (e *estate) serves(ctx context.Context, name string) error {
	app := e.layout.Applications[name]
	if app.Port == 0 {
		return nil // a worker doesn't register
	}

	service, err := e.Service(ctx, name, client.Page{})
	if err != nil {
		return err
	}
	for _, endpoint := range service.Endpoints {
		if endpoint.Labels[v1alpha1.LabelUnusedStore] != "" {
			return fmt.Errorf("on %s it has never connected to %s, so it would not follow a move: give it that address for its database, "+
				"restart %s, and open a page that needs the database", endpoint.Cluster, e.layout.DatabaseAddress(name), app.Unit)
		}
	}
	serving := func(e answers.Endpoint) bool { return e.State == "Ready" && e.Labels[v1alpha1.LabelNotServing] == "" }
	if !slices.ContainsFunc(service.Endpoints, serving) {
		return fmt.Errorf("it doesn't serve on any machine yet: read `journalctl -u %s` there", app.Unit)
	}

	for _, machine := range app.Machines {
		ready := func(e answers.Endpoint) bool { return e.Cluster == machine && e.State == "Ready" }
		if !slices.ContainsFunc(service.Endpoints, ready) {
			return fmt.Errorf("it is not ready on %s: install the bundle there, or read `journalctl -u %s`", machine, app.Unit)
		}
	}
	return nil
}

func (e *estate) armPlans(ctx context.Context) error {
	for _, name := range e.layout.Plans() {
		plan, err := e.RecoveryPlans().Get(ctx, name, metav1.GetOptions{})
		if err == nil && !planArmed(plan) {
			_, err = e.RecoveryPlans().Decide(ctx, name, v1alpha1.RecoveryApprove, v1alpha1.RecoveryDecision{PlanHash: plan.Status.PlanHash})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
