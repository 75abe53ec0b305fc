// Package drain has the commands pentad center and pentad region.
package drain

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/object"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

const drainHelp = `Callers use the endpoints there only after all others, so the traffic of plain services leaves at once. A service without a
healthy endpoint elsewhere stays in use. No unit moves in. Units and stores leave by a Switchover: the command creates it, and
says how to approve it.

The drain is not part of the Center's spec, so applying manifests again doesn't undo it. "pentad status" shows what is left.`

// place is a kind of place that can be drained: a center or a region.
type place struct {
	kind string
	// centers returns the centers of a place that run workloads.
	centers func(ctx context.Context, c *client.Client, name string) ([]string, error)
	// evacuation returns the evacuation that moves units and stores out of a place.
	evacuation func(name string) v1alpha1.Evacuation
}

// NewCenterCommand returns pentad center.
func NewCenterCommand() *cobra.Command {
	cmd := newPlaceCommand(place{
		kind: "center",
		centers: func(ctx context.Context, c *client.Client, name string) ([]string, error) {
			center, err := c.Centers().Get(ctx, name, metav1.GetOptions{})
			if err == nil && center.Spec.Role == v1alpha1.CenterArbiter {
				return nil, process.Usagef("center %q is an Arbiter: it has no traffic to drain", name)
			}
			return []string{name}, err
		},
		evacuation: func(name string) v1alpha1.Evacuation { return v1alpha1.Evacuation{Center: name} },
	})
	cmd.AddCommand(object.Commands(v1alpha1.KindCenter, (*client.Client).Centers)...)
	return cmd
}

// NewRegionCommand returns pentad region.
func NewRegionCommand() *cobra.Command {
	cmd := newPlaceCommand(place{
		kind: "region", centers: centersOf,
		evacuation: func(name string) v1alpha1.Evacuation { return v1alpha1.Evacuation{Region: name} },
	})
	cmd.AddCommand(object.RegionCommands()...)
	return cmd
}

// centersOf returns the centers of a region that run workloads.
func centersOf(ctx context.Context, c *client.Client, region string) (names []string, err error) {
	all, err := c.Centers().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	var regions []string
	for _, center := range all.Items {
		regions = append(regions, center.Spec.Region)
		if center.Spec.Region == region && center.Spec.Role != v1alpha1.CenterArbiter {
			names = append(names, center.Name)
		}
	}
	if len(names) == 0 {
		slices.Sort(regions)
		return nil, process.Usagef("region %q has no center that runs workloads: choose one of %s", region, strings.Join(slices.Compact(regions), ", "))
	}
	return names, nil
}

func newPlaceCommand(p place) *cobra.Command {
	cmd := &cobra.Command{Use: p.kind, Short: "List " + p.kind + "s, take the traffic out of one, and bring it back", Args: cli.ExactArgs()}
	cmd.AddCommand(newDrainCommand(p), newUndrainCommand(p))
	return cmd
}

func newDrainCommand(p place) *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "drain NAME",
		Short: "Take all traffic out of a " + p.kind,
		Long:  "Take all traffic out of a " + p.kind + ".\n\n" + drainHelp,
		Args:  cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			centers, err := p.centers(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			outlook, err := c.DrainOutlook(cmd.Context(), centers...)
			if err != nil {
				return err
			}
			out := cmd.OutOrStdout()
			if dryRun {
				fmt.Fprintf(out, "Nothing was changed. If %s %s is drained:\n", p.kind, args[0])
				writeOutlook(out, outlook)
				return nil
			}
			for _, center := range centers {
				drain, err := c.DrainCenter(cmd.Context(), center)
				if err != nil {
					return err
				}
				fmt.Fprintf(out, "Center %s is drained by %s since %s.\n", center, drain.By, drain.Since.Format(time.RFC3339))
			}
			writeOutlook(out, outlook)
			if len(outlook.Units) == 0 {
				return nil
			}
			return evacuate(cmd.Context(), out, c, p.evacuation(args[0]))
		}),
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "change nothing; only show what would leave and what would stay")
	return cmd
}

func writeOutlook(out io.Writer, o *client.DrainOutlook) {
	fmt.Fprintf(out, "  - plain services that leave: %d\n", o.Moved)
	for _, line := range o.Services {
		fmt.Fprintf(out, "  - stays: %s\n", line)
	}
	for _, line := range o.Units {
		fmt.Fprintf(out, "  - stays until a Switchover moves it: %s\n", line)
	}
}

// evacuate creates a Switchover that moves units and stores out, unless one is planned or running, and writes the next step.
func evacuate(ctx context.Context, out io.Writer, c *client.Client, what v1alpha1.Evacuation) error {
	all, err := c.Switchovers().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	at := slices.IndexFunc(all.Items, func(s v1alpha1.Switchover) bool {
		if s.Spec.Evacuate == nil || *s.Spec.Evacuate != what || s.Spec.DryRun || s.Status.Phase.Ended() {
			return false
		}
		if s.Status.Phase.Running() || s.Spec.Mode == v1alpha1.SwitchoverDisaster { // a drain must not suggest a plan that may lose data
			return s.Status.Phase.Running()
		}
		e, err := c.ExplainSwitchover(ctx, s.Name)
		return err == nil && !e.Obsolete
	})
	var s *v1alpha1.Switchover
	if at >= 0 {
		s = &all.Items[at]
	} else if s, err = c.Switchovers().Create(ctx, &v1alpha1.Switchover{
		ObjectMeta: metav1.ObjectMeta{GenerateName: drainPrefix(what)},
		Spec:       v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverPlanned, Evacuate: &what},
	}, metav1.CreateOptions{}); err != nil {
		return fmt.Errorf("plain services leave, but the units can't: %w", err)
	}
	if s.Status.Phase != v1alpha1.PhasePlanned {
		fmt.Fprintf(out, "Switchover %s moves the units. To follow it, run: pentad switchover explain %s\n", s.Name, s.Name)
		return nil
	}
	fmt.Fprintf(out, "Switchover %s is planned, and moves the units when you approve it: pentad switchover approve %s\n", s.Name, s.Name)
	return nil
}

// drainPrefix returns the metadata.generateName of a drain's Switchover, by which withdraw finds it.
func drainPrefix(what v1alpha1.Evacuation) string { return "drain-" + what.Region + what.Center + "-" }

// withdraw aborts the Switchovers that drains of a center or of its region have created, unless they have begun.
func withdraw(ctx context.Context, out io.Writer, c *client.Client, name string) error {
	center, err := c.Centers().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	all, err := c.Switchovers().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, s := range all.Items {
		switch what := s.Spec.Evacuate; {
		case what == nil || s.GenerateName != drainPrefix(*what) || s.Spec.Mode != v1alpha1.SwitchoverPlanned:
		case what.Center != name && what.Region != center.Spec.Region:
		case s.Status.Phase.Running():
			fmt.Fprintf(out, "Switchover %s has begun, and still moves units out of %s. To stop it, run: pentad switchover abort %[1]s\n", s.Name, name)
		case s.Status.Phase == v1alpha1.PhasePlanned:
			if _, err := c.Switchovers().Abort(ctx, s.Name, "withdrawn, because center "+name+" is no longer drained"); err != nil {
				return err
			}
			fmt.Fprintf(out, "Switchover %s is withdrawn.\n", s.Name)
		}
	}
	return nil
}

func newUndrainCommand(p place) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "undrain NAME",
		Short: "Bring the traffic back to a " + p.kind,
		Long: "Bring the traffic back to a " + p.kind + `. The traffic of plain services returns at once. Units stay where they are, until a
Switchover with returnToBaseline brings them back. If the drain's Switchover still waits for approval, it is withdrawn.`,
		Args: cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			centers, err := p.centers(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			for _, center := range centers {
				was, err := c.UndrainCenter(cmd.Context(), center)
				switch {
				case err != nil:
					return err
				case was:
					fmt.Fprintf(cmd.OutOrStdout(), "Center %s gets traffic again. If units have left it, run: pentad switchover create --to-baseline\n", center)
				default:
					fmt.Fprintf(cmd.OutOrStdout(), "Center %s was not drained.\n", center)
				}
				if err := withdraw(cmd.Context(), cmd.OutOrStdout(), c, center); err != nil {
					return fmt.Errorf("withdraw the Switchover of the drain: %w: run the command again", err)
				}
			}
			return nil
		}),
	}
	return cmd
}
