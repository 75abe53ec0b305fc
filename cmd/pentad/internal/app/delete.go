package app

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
)

func newDeleteCommand() *cobra.Command {
	var now bool
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete an application, and ten minutes later its objects in all clusters",
		Long: `Delete an Application. Its objects run for ten more minutes, and stay if you apply it again in that time. --now also works for an
Application that is deleted already.`,
		Args: cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			ctx, out, name := cmd.Context(), cmd.OutOrStdout(), args[0]
			missing := c.Applications().Delete(ctx, name, metav1.DeleteOptions{})
			if missing != nil && !apierrors.IsNotFound(missing) {
				return missing
			}
			all, err := c.Removals().List(ctx, metav1.ListOptions{})
			if err != nil {
				return cmp.Or(missing, fmt.Errorf("the deletion of %s was accepted, but its progress is unknown; run the command again: %w", name, err))
			}
			removals := slices.DeleteFunc(all.Items, func(r v1alpha1.Removal) bool { return r.Spec.Application != name })
			if len(removals) == 0 && missing != nil {
				return missing
			}
			if _, err := c.Applications().Get(ctx, name, metav1.GetOptions{}); err == nil {
				return fmt.Errorf("%s still exists: it has finalizers, or was applied again", name)
			}
			plain.Line(out, "%s is deleted.", name)
			for _, r := range removals {
				if now {
					if _, err := c.Removals().Confirm(ctx, r.Name); err != nil && !apierrors.IsNotFound(err) {
						return err
					}
				}
				plain.Line(out, "%s", fate(&r, now))
			}
			return nil
		}),
	}
	cmd.Flags().BoolVar(&now, "now", false, "remove the objects without the wait")
	return cmd
}

// NewRemovalCommand returns "pentad removal". Its action comes from the description of the kind.
func NewRemovalCommand() *cobra.Command {
	return &cobra.Command{Use: "removal", Short: "Confirm the removal of a deleted application's objects", Args: cli.ExactArgs()}
}

func fate(r *v1alpha1.Removal, now bool) string {
	switch {
	case r.Spec.Deletion == v1alpha1.DeletionOrphan:
		return "Its objects keep running, because spec.deletion was Orphan."
	case now || len(r.Status.Removing) > 0:
		return "Its objects are being removed. `pentad app list` names it until all clusters have finished."
	}
	return fmt.Sprintf("Its objects are removed at %s. To keep them, apply it again, or run `kubectl delete removal %s`.", plain.Date(r.Spec.After.Time), r.Name)
}
