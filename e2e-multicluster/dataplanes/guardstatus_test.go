//go:build linux && e2e

package dataplanes

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// The cell's instances stay ready in the catalog, so only the missing requests for permits show the fault.
func TestAFrozenSidecarIsReportedUntilItRunsAgain(t *testing.T) {
	s := startGuardedShop(t)
	writable := func(want string) {
		t.Helper()
		until(t, "the condition Writable is "+want, func() error {
			users, err := s.operator.Unitizations().Get(s.ctx, "users", metav1.GetOptions{})
			if err != nil {
				return err
			}
			if c := meta.FindStatusCondition(users.Status.Conditions, v1alpha1.ConditionWritable); c == nil || !strings.HasPrefix(fmt.Sprint(c.Status, " ", c.Reason), want) {
				return fmt.Errorf("got %v", c)
			}
			return nil
		})
	}
	writable("True")
	s.must(s.old.sidecar.Signal(syscall.SIGSTOP))
	writable("False NoGuard")
	s.must(s.old.sidecar.Signal(syscall.SIGCONT))
	writable("True")
}
