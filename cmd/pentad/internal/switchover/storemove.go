package switchover

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

const AcceptDataLossHelp = "accept that a Disaster may lose acknowledged writes"

// NewStoreMoveCommand returns pentad store move.
func NewStoreMoveCommand() *cobra.Command {
	var spec v1alpha1.SwitchoverSpec
	var to, fact string
	var withoutStandby bool
	cmd := &cobra.Command{
		Use:   "move NAME --to CENTER",
		Short: "Plan a switchover of one store",
		Long: `Create a Switchover that moves the primary of a store, and show its plan and its precheck. Nothing moves until you approve it. The
store needs no Unitization. See docs/guides/connect/stores/pairs.md for --without-standby.`,
		Args: cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if to == "" {
				return process.Usagef("--to: must name the center of the new primary: `pentad store show %s` lists the members", args[0])
			}
			spec.Stores = []v1alpha1.StoreTarget{{Store: args[0], ToPrimary: to}}
			if fact != "" {
				spec.OldPrimaries = []v1alpha1.OldPrimary{{Store: args[0], Fact: v1alpha1.OldPrimaryFact(fact)}}
			}
			if withoutStandby {
				spec.WithoutStandby = args
			}
			return planSwitchover(cmd, c, args[0], spec)
		}),
	}
	flags := cmd.Flags()
	flags.StringVar(&to, "to", "", "the `center` of the new primary")
	flags.StringVar((*string)(&spec.Mode), "mode", string(v1alpha1.SwitchoverPlanned), "the `mode`: Planned, Drill or Disaster")
	flags.StringVar(&fact, "old-primary", "", "the `fact` that you confirm about an unreachable primary in a Disaster: PoweredOff or BreakGlass")
	flags.BoolVar(&withoutStandby, "without-standby", false, "open a Synchronous store in a Disaster, although too few members are left to acknowledge")
	flags.BoolVar(&spec.AcceptDataLoss, "accept-data-loss", false, AcceptDataLossHelp)
	return cmd
}

func newSwitchoverRedoCommand() *cobra.Command {
	var withoutStandby []string
	var acceptDataLoss bool
	cmd := &cobra.Command{
		Use:   "redo NAME --without-standby STORE",
		Short: "Plan a Disaster again, so that Synchronous stores go on without a standby",
		Long: `Create a Disaster that takes the place of a switchover which waits for missing members, and show its plan and its precheck. It begins
when you approve it. A running Disaster is aborted first if it can be, and is otherwise superseded. See docs/guides/connect/stores/pairs.md.`,
		Args: cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if len(withoutStandby) == 0 {
				return process.Usagef("--without-standby: must name a store: `pentad switchover explain %s` says which ones wait", args[0])
			}
			old, err := c.Switchovers().Get(cmd.Context(), args[0], metav1.GetOptions{})
			if err != nil {
				return err
			}
			if _, err := redoSpec(old, withoutStandby); err != nil {
				return err
			}
			if old.Status.Phase.Running() && old.Status.CommitEpoch == "" {
				if old, err = abortIfPossible(cmd, c, old.Name); err != nil {
					return err
				}
			}
			spec, err := redoSpec(old, withoutStandby)
			if err != nil {
				return err
			}
			spec.AcceptDataLoss = spec.AcceptDataLoss || acceptDataLoss
			return planSwitchover(cmd, c, old.Name, spec)
		}),
	}
	cmd.Flags().StringSliceVar(&withoutStandby, "without-standby", nil, "the `stores` that open without waiting for a standby")
	cmd.Flags().BoolVar(&acceptDataLoss, "accept-data-loss", false, AcceptDataLossHelp)
	return cmd
}

// abortIfPossible returns a switchover after an attempt to abort it. The servers refuse that if it is committed, or has superseded one that was.
func abortIfPossible(cmd *cobra.Command, c *client.Client, name string) (*v1alpha1.Switchover, error) {
	s, err := c.Switchovers().Abort(cmd.Context(), name, "it is planned again without a standby")
	if apierrors.IsInvalid(err) {
		return c.Switchovers().Get(cmd.Context(), name, metav1.GetOptions{})
	} else if err == nil {
		fmt.Fprintf(cmd.OutOrStdout(), "%s: %s\n\n", s.Name, s.Status.Phase)
	}
	return s, err
}

// redoSpec returns the spec of a Disaster that takes the place of old, and opens more stores without a standby.
func redoSpec(old *v1alpha1.Switchover, withoutStandby []string) (v1alpha1.SwitchoverSpec, error) {
	spec, phase := *old.Spec.DeepCopy(), old.Status.Phase
	for _, store := range withoutStandby {
		if !slices.ContainsFunc(old.Status.StorePlan, func(p v1alpha1.PlannedStore) bool { return p.Store == store }) {
			return spec, process.Usagef("--without-standby: switchover %q doesn't close a store %q: use `pentad store move`", old.Name, store)
		}
	}
	switch {
	case phase == v1alpha1.PhaseDone || phase == v1alpha1.PhaseSuperseded:
		return spec, process.Usagef("switchover %q is %s: use `pentad store move`", old.Name, phase)
	case phase.Running() && old.Status.CommitEpoch != "":
		// The old primaries are fenced. A fact would now be about the new ones, so none is copied.
		spec = v1alpha1.SwitchoverSpec{
			Mode: v1alpha1.SwitchoverDisaster, Supersedes: old.Name, AcceptDataLoss: spec.AcceptDataLoss, WithoutStandby: spec.WithoutStandby,
		}
		for _, p := range old.Status.StorePlan {
			spec.Stores = append(spec.Stores, v1alpha1.StoreTarget{Store: p.Store, ToPrimary: p.ToPrimary})
		}
	case spec.Mode != v1alpha1.SwitchoverDisaster:
		return spec, process.Usagef("switchover %q is no Disaster, and is not committed: abort it, and use `pentad store move`", old.Name)
	case phase.Running():
		spec.Supersedes = old.Name
	case phase == v1alpha1.PhaseAborted:
		spec.Supersedes = "" // that switchover has ended
	}
	spec.Deadline, spec.WithoutStandby = nil, slices.Compact(slices.Sorted(slices.Values(append(spec.WithoutStandby, withoutStandby...))))
	return spec, nil
}
