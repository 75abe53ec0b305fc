package drill

import (
	"context"
	"fmt"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

// extend gives the running shift a later end, which must hold only after a new approval.
func (s *sale) extend(ctx context.Context) error {
	shifts, end := s.client.TrafficShifts(), time.Now().Add(2*time.Hour).UTC().Format(time.RFC3339)
	var proposed *v1alpha1.TrafficShift
	err := s.persist(ctx, saleWaits, func(ctx context.Context) (err error) {
		proposed, err = shifts.Extend(ctx, shiftName, v1alpha1.ShiftProposal{End: end})
		return err
	})
	if err != nil {
		return fmt.Errorf("extend the shift: %w", err)
	}
	if proposed.Status.Proposal == nil || proposed.Status.Extension != nil {
		return fmt.Errorf("the extension doesn't wait for an approval: %s", proposed.Status.Message)
	}
	if err := s.decide(ctx, v1alpha1.ShiftApprove, v1alpha1.ShiftDecision{PlanHash: proposed.Status.Proposal.PlanHash}, "extended"); err != nil {
		return err
	}
	return s.await(ctx, func() string {
		page, err := shifts.Explain(ctx, shiftName)
		if err != nil {
			return err.Error()
		}
		if page.End != end {
			return fmt.Sprintf("the shift ends at %s, not at %s", page.End, end)
		}
		return ""
	})
}
