package store

import (
	"fmt"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

func newStoreArmCommand() *cobra.Command {
	var decision v1alpha1.StoreDecision
	cmd := &cobra.Command{
		Use:   "arm NAME",
		Short: "Let a store fail over without a person",
		Long: `Show the Store's spec.failover, and ask for a standing approval. It lasts until you edit spec.failover, disarm the
store, or restore the estate. Arming again lifts the limits that earlier failovers have set.`,
		Args: cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			s, err := c.Stores().Get(cmd.Context(), args[0], metav1.GetOptions{})
			if err != nil {
				return err
			}
			if s.Status.Failover == nil {
				return process.Usagef("store %s has nothing to arm: add spec.failover", s.Name)
			}

			if len(s.Spec.Members) == 2 && s.Spec.NeedsAllMembers() && !s.Spec.Failover.WithoutStandby {
				fmt.Fprintln(cmd.ErrOrStderr(), "Warning: this pair only proposes failovers until you set spec.failover.withoutStandby.")
			}
			if decision.PlanHash == "" {
				if err := confirmFailover(cmd, s); err != nil {
					return err
				}
				decision.PlanHash = s.Status.Failover.PlanHash
			}

			armed, err := c.Act(cmd.Context(), v1alpha1.KindStore, s.Name, v1alpha1.StoreApprove, &decision)
			if err == nil && !cli.WriteWaiting(cmd.OutOrStdout(), armed) {
				fmt.Fprintf(cmd.OutOrStdout(), "%s is armed. `pentad store show %[1]s` says whether it could fail over now.\n", s.Name)
			}
			return err
		}),
	}

	cmd.Flags().StringVar(&decision.PlanHash, "plan-hash", "", "approve the terms with this `hash`, without a question")
	cli.YesFlag(cmd)
	return cmd
}

func confirmFailover(cmd *cobra.Command, s *v1alpha1.Store) error {
	terms, err := cli.YAML(s.Spec.Failover)
	if err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "# plan %s\n%s", s.Status.Failover.PlanHash, terms)

	if s.Spec.Failover.AcceptDataLoss {
		fmt.Fprintf(cmd.OutOrStdout(), "# A failover loses acknowledged writes. Its target may be %s behind.\n", s.Spec.LossLimitOrDefault())
	}
	return cli.Confirm(cmd, "Let "+s.Name+" fail over on these terms without a person?")
}

func newStoreDisarmCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "disarm NAME",
		Short: "Withdraw the standing approval of a store's failover",
		Args:  cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			_, err := c.Act(cmd.Context(), v1alpha1.KindStore, args[0], v1alpha1.StoreRevoke, &v1alpha1.StoreDecision{})
			if err == nil {
				fmt.Fprintf(cmd.OutOrStdout(), "%s is disarmed: no failover starts. One that has started continues.\n", args[0])
			}
			return err
		}),
	}
}
