package controller

import (
	"fmt"
	"slices"
	"strings"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/unitization/switchover"
)

const (
	// storeStart is how long a new Store gets no condition PrecheckPasses while a member has no findings. An early condition would delay the
	// first useful one by a minute.
	storeStart = 30 * time.Second
	// maxMeasured limits the measurements in one entry, so that it stays below 1 MiB. The others follow in the next rounds.
	maxMeasured = 1000
	// measureRetry is how long the leader waits after a proposal of measurements that failed or was refused.
	measureRetry = 10 * time.Second
)

// precheckObservations returns the conditions PrecheckPasses and KeepersInCharge that each Store should have.
func precheckObservations(all []stores.Evidence) (observed []observation) {
	for _, e := range all {
		state := stores.State(e)
		care := stores.MaintenanceCondition(state)
		care.Message = clipped(care.Message, intent.MaxText)
		if len(e.Store.Spec.Maintenance) > 0 || meta.FindStatusCondition(e.Store.Status.Conditions, care.Type) != nil { // so never below level 5
			observed = append(observed, observation{Object: e.Store, Shown: e.Store.Status.Conditions, Condition: care})
		}
		starting := e.Now.Sub(e.Store.CreationTimestamp.Time) < storeStart &&
			slices.ContainsFunc(state.Members, func(m answers.StoreMember) bool { return m.State == answers.MemberUnknown })
		if starting || state.Switchover != "" { // a switchover restarts and reconnects members, so their checks are red for a while
			continue
		}
		c := stores.Condition(state)
		c.Message = clipped(c.Message, intent.MaxText)
		observed = append(observed, observation{Object: e.Store, Shown: e.Store.Status.Conditions, Condition: c, Implied: !e.Store.Spec.HasKeepers()})
	}
	return observed
}

// measurements returns the entries of status.measured that are missing or outdated.
func measurements(all []stores.Evidence, level uint32) (due []*intentpb.Measurement) {
	for _, e := range all {
		if !e.Store.Spec.HasKeepers() && level < model.WebhookFindingsLevel {
			continue
		}
		for _, move := range e.Moves {
			had, want := v1alpha1.MeasuredStore{Store: move.Store}, stores.Measured(stores.Measure(e, move))
			if i := slices.IndexFunc(move.Status.Measured, func(m v1alpha1.MeasuredStore) bool { return m.Store == move.Store }); i >= 0 {
				had = move.Status.Measured[i]
			}
			if want.Lost != nil {
				want.Lost.Uncounted = clipped(want.Lost.Uncounted, intent.MaxUncounted)
				if level < v1alpha1.RecoveriesLevel {
					want.Lost.Span.Duration = 0
				} else if had.Lost != nil && had.Lost.Transactions == want.Lost.Transactions { // keepers forget old moves
					want.Lost.Span.Duration = max(want.Lost.Span.Duration, had.Lost.Span.Duration)
				}
			}
			if !apiequality.Semantic.DeepEqual(had, want) && len(due) < maxMeasured {
				due = append(due, intent.Measurement(move.Switchover, want))
			}
		}
	}
	return due
}

// resyncs returns a proposal for each degraded store whose standbys have caught up.
func resyncs(state switchover.State, all []stores.Evidence) (proposals []proposal) {
	for _, e := range all {
		if owned := state.Stores[e.Store.Name]; owned != nil && owned.NeedsResync() && stores.CaughtUp(e) {
			proposals = append(proposals, proposal{why: "the standbys of the degraded store " + e.Store.Name + " have caught up", command: &intentpb.Command{
				Operation: &intentpb.Command_Resync{Resync: &intentpb.Resync{Store: e.Store.Name, Token: owned.Token}},
			}})
		}
	}
	return proposals
}

// measureProposal returns the proposal that writes measurements.
func measureProposal(due []*intentpb.Measurement) proposal {
	why := "the members of store " + due[0].GetStore() + " have measured it"
	if len(due) > 1 {
		why += fmt.Sprintf(", and there are %d more measurements", len(due)-1)
	}
	return proposal{why: why, switchover: due[0].GetSwitchover(), command: &intentpb.Command{
		Operation: &intentpb.Command_SetMeasured{SetMeasured: &intentpb.SetMeasured{Measurements: due}},
	}}
}

// clipped returns at most the first n bytes of a text, without cutting a character.
func clipped(text string, n int) string { return strings.ToValidUTF8(text[:min(len(text), n)], "") }
