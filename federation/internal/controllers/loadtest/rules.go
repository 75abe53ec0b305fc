package loadtest

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/internal/checks"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/shift"
)

const planChanged = "the chain, its reserved keys or its shadows have changed since the test was planned: run it again"

func admit(v contract.View, o, old *v1alpha1.LoadTest, _ time.Time) field.ErrorList {
	if old != nil {
		o.Status.ObservedGeneration = o.Generation
		return nil
	}
	p := makePlan(v.Lookup(), &o.Spec)
	o.Status = v1alpha1.LoadTestStatus{
		ObservedGeneration: o.Generation, Phase: v1alpha1.LoadTestPlanned, Message: "the test waits for approval", Chain: p.chain, PlanHash: p.hash,
	}
	return p.errs
}

// step lets the leader start an approved test, and stop any test. Nothing leads back.
func step(v contract.View, o *v1alpha1.LoadTest, s contract.Step[*v1alpha1.LoadTest]) field.ErrorList {
	switch status, next := &o.Status, &s.Proposed.Status; {
	case next.Phase == v1alpha1.LoadTestRunning && status.Phase == v1alpha1.LoadTestPreparing:
		status.Phase, status.Message, status.StartedAt = next.Phase, "relays and guards have the test, and the checks are good", stamp(s.At)
		return mayStart(v, o, s.At)
	case next.Phase == v1alpha1.LoadTestStopping && !status.Phase.Ended():
		stop(o, next.Reason, next.Message, s.At)
	case next.Phase == v1alpha1.LoadTestStopped && status.Phase == v1alpha1.LoadTestStopping:
		status.Phase = next.Phase
	default:
		return refuse("phase %s can't follow %s", next.Phase, status.Phase)
	}
	return nil
}

// act carries out a decision of an operator. Repeating one changes nothing.
func act(v contract.View, o *v1alpha1.LoadTest, a contract.Action) field.ErrorList {
	switch d, status := a.Body.(*v1alpha1.LoadTestDecision), &o.Status; {
	case a.Name == v1alpha1.LoadTestStop:
		message := "stopped by " + a.By
		if d.Reason != "" {
			message += ": " + d.Reason
		}
		stop(o, v1alpha1.StopRequested, message, a.At)
	case d.PlanHash != status.PlanHash:
		return field.ErrorList{field.Invalid(field.NewPath("planHash"), d.PlanHash, fmt.Sprintf("must be %q, the test's status.planHash", status.PlanHash))}
	case status.Phase.Ended():
		return refuse("the test has stopped (%s), and each runs once: run another one", status.Message)
	case status.Phase == v1alpha1.LoadTestPlanned:
		status.Phase, status.Message, status.ApprovedBy = v1alpha1.LoadTestPreparing, shift.Shorten("approved by "+a.By), a.By
		return mayStart(v, o, a.At)
	}
	return nil
}

// stop keeps the first reason.
func stop(o *v1alpha1.LoadTest, reason v1alpha1.StopReason, message string, at time.Time) {
	status := &o.Status
	switch {
	case status.Phase.Ended():
		return
	case status.Phase == v1alpha1.LoadTestRunning:
		status.Phase = v1alpha1.LoadTestStopping
	default: // no marked call is on its way
		status.Phase = v1alpha1.LoadTestStopped
	}
	status.Reason, status.Message, status.StoppedAt = reason, shift.Shorten(message), stamp(at)
}

// mayStart checks the conditions for a start that the replicated state shows.
func mayStart(v contract.View, o *v1alpha1.LoadTest, at time.Time) field.ErrorList {
	for other := range v1alpha1.List[*v1alpha1.LoadTest](v.Lookup()) {
		if other.Name != o.Name && other.Status.Phase.Active() {
			return refuse("load test %s is %s, and an estate runs one at a time: wait until it is Stopped", other.Name, other.Status.Phase)
		}
	}
	if what := moving(v, at); what != "" {
		return refuse("%s: run the test after its end", what)
	}
	if makePlan(v.Lookup(), &o.Spec).hash != o.Status.PlanHash {
		return refuse(planChanged)
	}
	return nil
}

// moving names a switchover or a recovery that goes before any load test, or returns an empty string.
func moving(v contract.View, now time.Time) string {
	for s := range v.Lookup().Switchovers() {
		if s.Status.Phase.Running() {
			return "switchover " + s.Name + " has begun"
		}
		if s.Status.Phase == v1alpha1.PhasePlanned && s.Spec.Mode == v1alpha1.SwitchoverDisaster && !s.Spec.DryRun && now.Before(v.Deadline(s)) {
			return "switchover " + s.Name + " is planned for a disaster"
		}
	}
	for r := range v1alpha1.List[*v1alpha1.Recovery](v.Lookup()) {
		if r.Status.Phase.Running() {
			return "recovery " + r.Name + " has begun"
		}
	}
	return ""
}

// records returns the record for relays, and the record that makes agents run the queries.
func records(o *v1alpha1.LoadTest) []feed.Change {
	if !o.Status.Phase.Active() {
		return nil
	}
	record := &modelpb.Marking{
		Name: o.Name, Uid: string(o.UID), CredentialSha256: o.Spec.CredentialSHA256, Services: slices.Sorted(slices.Values(o.Status.Chain)),
	}
	switch o.Status.Phase {
	case v1alpha1.LoadTestPreparing:
		record.State = modelpb.MarkingState_MARKING_STATE_PREPARING
	case v1alpha1.LoadTestRunning:
		record.State = modelpb.MarkingState_MARKING_STATE_RUNNING
	}
	value, err := model.Encode(record)
	if err != nil {
		panic(fmt.Sprintf("intent: Marking %q cannot be encoded: %v", o.Name, err))
	}
	all := []feed.Change{{Kind: model.KindMarking, Key: o.Name, Value: value}}
	return append(all, checks.Order(queriesKey(o), string(o.UID), o.Spec.Checks, queryEvery)...)
}

// queriesKey has a slash, so that it is no shift's name.
func queriesKey(o *v1alpha1.LoadTest) string { return "loadtest/" + o.Name }

func stamp(at time.Time) *metav1.Time { return new(metav1.NewTime(at).Rfc3339Copy()) }

func refuse(format string, a ...any) field.ErrorList {
	return field.ErrorList{field.Forbidden(field.NewPath("status", "phase"), fmt.Sprintf(format, a...))}
}
