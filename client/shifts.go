package client

import (
	"context"
	"fmt"
	"net/url"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// TrafficShifts returns the client for TrafficShifts.
func (c *Client) TrafficShifts() TrafficShifts {
	return TrafficShifts{resourceOf[*v1alpha1.TrafficShift, *v1alpha1.TrafficShiftList](c, v1alpha1.KindTrafficShift)}
}

// TrafficShifts is the client for TrafficShifts. Its decisions return the changed shift. If the shift's phase doesn't allow a decision, the
// error is invalid (apierrors.IsInvalid). Repeating a decision has no effect.
type TrafficShifts struct {
	Resource[*v1alpha1.TrafficShift, *v1alpha1.TrafficShiftList]
}

// Approve approves the plan with this status.planHash. If the plan is another one, the error is a conflict (apierrors.IsConflict).
func (s TrafficShifts) Approve(ctx context.Context, name, planHash string) (*v1alpha1.TrafficShift, error) {
	return s.Decide(ctx, name, v1alpha1.ShiftApprove, v1alpha1.ShiftDecision{PlanHash: planHash})
}

// Decide posts a decision. action is v1alpha1.ShiftApprove, ShiftRollback, ShiftResume or ShiftEnd.
func (s TrafficShifts) Decide(ctx context.Context, name, action string, decision v1alpha1.ShiftDecision) (*v1alpha1.TrafficShift, error) {
	decision.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("ShiftDecision"))
	return s.decide(ctx, name, action, &decision)
}

// Extend proposes a later end or higher peaks. To put them in force, call Approve with status.proposal.planHash.
func (s TrafficShifts) Extend(ctx context.Context, name string, proposal v1alpha1.ShiftProposal) (*v1alpha1.TrafficShift, error) {
	proposal.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("ShiftProposal"))
	return s.decide(ctx, name, v1alpha1.ShiftExtend, &proposal)
}

// Explain returns the plan of a shift with the present load, as the server that answers first sees it. It needs no leader.
func (s TrafficShifts) Explain(ctx context.Context, name string) (*answers.Shift, error) {
	found := &answers.Shift{}
	if err := s.client.answer(ctx, "/v1/shifts/"+url.PathEscape(name), nil, found); err != nil {
		return nil, fmt.Errorf("explain traffic shift %q: %w", name, err)
	}
	return found, nil
}
