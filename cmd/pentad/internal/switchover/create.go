package switchover

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

func newSwitchoverCreateCommand() *cobra.Command {
	var s v1alpha1.Switchover
	var from v1alpha1.Evacuation
	var facts []string
	cmd := &cobra.Command{
		Use:   "create [NAME] --from-region REGION | --from-center CENTER | --to-baseline",
		Short: "Plan a switchover out of a region or a center, or back to the baseline",
		Long: `Create a Switchover, and show its plan, its checks and the command that approves it. Nothing moves until you approve it. Without
NAME, it gets a new name. If the place is down, use --mode Disaster. See docs/guides/run/switchover.md.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return cli.ExactArgs("NAME")(cmd, args)
			}
			s.Name = strings.Join(args, "")
			return completeSwitchover(&s, from, facts)
		},
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, _ []string) error { return createSwitchover(cmd, c, &s) }),
	}
	flags := cmd.Flags()
	flags.StringVar(&from.Region, "from-region", "", "move all units, with their stores, out of this `region`")
	flags.StringVar(&from.Center, "from-center", "", "move all units, with their stores, out of this `center`")
	flags.BoolVar(&s.Spec.ReturnToBaseline, "to-baseline", false, "move all units and stores back to where their specs declare them")
	flags.StringVar((*string)(&s.Spec.Mode), "mode", string(v1alpha1.SwitchoverPlanned), "the `mode`: Planned, Drill or Disaster")
	flags.BoolVar(&s.Spec.AcceptDataLoss, "accept-data-loss", false, AcceptDataLossHelp)
	flags.StringSliceVar(&facts, "old-primary", nil, OldPrimaryHelp)
	flags.StringVar(&s.Spec.Supersedes, "supersedes", "", "the `name` of a committed switchover that this Disaster takes over")
	return cmd
}

// completeSwitchover checks the flags that are no field of the spec, and writes them into s.
func completeSwitchover(s *v1alpha1.Switchover, from v1alpha1.Evacuation, facts []string) (err error) {
	place, prefix := from.Region+from.Center, "to-baseline-"
	if from.Region != "" && from.Center != "" || s.Spec.ReturnToBaseline == (place != "") {
		return process.Usagef("give exactly one of --from-region, --from-center and --to-baseline")
	}
	if place != "" {
		s.Spec.Evacuate, prefix = &from, "leave-"+place+"-"
	}
	if s.Name == "" {
		s.GenerateName = prefix
	}
	s.Spec.OldPrimaries, err = ParseOldPrimaries(facts)
	return err
}

const OldPrimaryHelp = "what you confirm about an unreachable primary in a Disaster, as `STORE=FACT`: PoweredOff or BreakGlass"

func ParseOldPrimaries(facts []string) (all []v1alpha1.OldPrimary, err error) {
	for _, text := range facts {
		store, fact, ok := strings.Cut(text, "=")
		if !ok {
			return nil, process.Usagef("--old-primary: %q must be STORE=PoweredOff or STORE=BreakGlass", text)
		}
		all = append(all, v1alpha1.OldPrimary{Store: store, Fact: v1alpha1.OldPrimaryFact(fact)})
	}
	return all, nil
}

// planSwitchover is createSwitchover for a name that starts with prefix.
func planSwitchover(cmd *cobra.Command, c *client.Client, prefix string, spec v1alpha1.SwitchoverSpec) error {
	return createSwitchover(cmd, c, &v1alpha1.Switchover{ObjectMeta: metav1.ObjectMeta{GenerateName: prefix + "-"}, Spec: spec})
}

// createSwitchover creates a Switchover, and shows its plan and the command that approves it.
func createSwitchover(cmd *cobra.Command, c *client.Client, s *v1alpha1.Switchover) error {
	s, err := c.Switchovers().Create(cmd.Context(), s, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	out := cmd.OutOrStdout()
	fmt.Fprintf(out, "%s: %s, waits for your approval\n", s.Name, s.Spec.Mode)
	WritePlan(out, s)
	// Any server may answer, also one that has not applied the creation yet.
	_ = wait.PollUntilContextTimeout(cmd.Context(), 50*time.Millisecond, 2*time.Second, true, func(ctx context.Context) (bool, error) {
		_, err := c.ExplainSwitchover(ctx, s.Name)
		return !apierrors.IsNotFound(err), nil
	})
	writeAllChecks(out, s, readChecks(cmd, c, s))
	fmt.Fprintf(out, "\nTo begin it, run: pentad switchover approve %s --plan-hash %s\n", s.Name, s.Status.PlanHash)
	return nil
}
