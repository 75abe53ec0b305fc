package server

import (
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/internal/control/overview"
)

// Reconciliation lists what a restored estate waits for, as served by the API's page /pentad/reconciliation.
type Reconciliation = answers.Reconciliation

// Invitation allows one agent or relay to join, as returned by the API's pages under /pentad/invitations.
type Invitation = answers.Invitation

// IdentityState is what the estate knows about the certificates of an identity, as served by the API's page /pentad/identities.
type IdentityState = answers.Identity

// ClusterStatus is a declared cluster as one server hears it.
type ClusterStatus = overview.ClusterStatus

// Member is a server, as served by the API's page /pentad/servers.
type Member = answers.Member

// Members is the API's page /pentad/servers.
type Members = answers.Members

// Explanation says what a switchover waits for, as served by the API's page /pentad/switchovers/NAME.
type Explanation = answers.Explanation

// Step is one step of a switchover that has not begun, as it would go now.
type Step = answers.SwitchoverStep

// ShiftStatus is a traffic shift in a line.
type ShiftStatus = overview.ShiftStatus

// Status is the server's status page.
type Status = overview.Status

// Held explains why clusters that were silent for longer than keepFor are not withdrawn.
type Held = overview.Held

// ApplicationProblem names an Application that is Stalled, or not Ready after its rollout.
type ApplicationProblem = overview.ApplicationProblem

// PlanStatus is a RecoveryPlan with its condition Ready.
type PlanStatus = overview.PlanStatus

// RecoveryStatus is a Recovery that has not ended.
type RecoveryStatus = overview.RecoveryStatus

// StoreStatus sums up a Store with keepers, as one server knows it.
type StoreStatus = overview.StoreStatus

// DrainStatus is a drained center, with what is left there.
type DrainStatus = overview.DrainStatus

// Token is a token that was created, as served by the API's page /pentad/tokens.
type Token = answers.Token

// Leadership names the leader, as served by the API's page /pentad/leadership.
type Leadership struct {
	Leader string `json:"leader"`
	Term   uint64 `json:"term"`
}
