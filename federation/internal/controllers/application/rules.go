package application

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/rollout"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/internal/control/changecontrol"
)

// spareReleases is how many releases before the newest one are kept although nothing uses them.
const spareReleases = 3

func admit(v contract.View, o, old *v1alpha1.Application, at time.Time) field.ErrorList {
	if old == nil {
		o.Status.Incarnation = v.Incarnation()
	}
	if old == nil || old.Generation != o.Generation {
		rollout.Declare(o, at)
	}
	return validateRecords(o)
}

// step takes a proposed status, if it may follow the present one.
func step(v contract.View, o *v1alpha1.Application, s contract.Step[*v1alpha1.Application]) field.ErrorList {
	next := &s.Proposed.Status
	var want []string
	if next.Releases != o.Status.Releases {
		want = []string{v1alpha1.ReleaseName(o.Name, next.Releases)}
	}
	err := rollout.Legal(&o.Status, next, v.Incarnation())
	if err == nil && !slices.Equal(s.Owned, want) {
		err = fmt.Errorf("the step creates the releases %q, but must create %q", s.Owned, want)
	}
	if err != nil {
		return field.ErrorList{field.Forbidden(field.NewPath("status"), err.Error())}
	}
	if rollout.BeginsStep(&o.Status, next) {
		if why := changecontrol.HoldsRollout(v.Lookup(), o, s.At); why != "" {
			return field.ErrorList{field.Forbidden(field.NewPath("status"), why)}
		}
	}
	o.Status = *next
	return validateRecords(o)
}

func act(v contract.View, o *v1alpha1.Application, a contract.Action) field.ErrorList {
	d := a.Body.(*v1alpha1.ApplicationDecision)
	if newest := strconv.FormatInt(o.Status.Release.Number, 10); d.Release != "" && d.Release != newest {
		return field.ErrorList{field.Invalid(field.NewPath("release"), d.Release,
			fmt.Sprintf("the newest release is %s: see `pentad app show %s`", newest, o.Name))}
	}
	if err := rollout.Decide(o, rollout.Decision{Action: a.Name, By: a.By, Reason: d.Reason, Incarnation: v.Incarnation(), At: a.At}); err != nil {
		return field.ErrorList{field.Invalid(field.NewPath("status", "phase"), string(o.Status.Phase), err.Error())}
	}
	return nil
}

// tend writes the verdict of a Release, and reports whether it is still needed.
func tend(_ contract.View, o *v1alpha1.Application, owned v1alpha1.Object) bool {
	release, s := owned.(*v1alpha1.Release), &o.Status
	number, status := release.Spec.Number, &release.Status
	switch {
	case number == s.LastGood.Number:
		status.Verdict, status.Message = v1alpha1.ReleaseGood, "it has passed all steps"
	case number == s.Release.Number && s.Failure != "":
		status.Verdict, status.Message = v1alpha1.ReleaseBad, s.Failure
	case number == s.Release.Number:
		status.Verdict, status.Message = "", ""
	}
	return number >= s.Releases-spareReleases || s.Uses(number)
}

// records returns an order for each cluster, and the weights of the canaries.
func records(o *v1alpha1.Application) (all []feed.Change) {
	add := func(kind, key string, value any) {
		encoded, _ := json.Marshal(value) // it has only strings and numbers
		all = append(all, feed.Change{Kind: kind, Key: key, Value: encoded})
	}
	weights := application.Weights{}
	for _, a := range o.Status.Clusters {
		order := application.OrderOf(o, a)
		if slices.Contains(rollout.Distrusted(&o.Status), a.Cluster) {
			order.Incarnation = rollout.NoIncarnation
		}
		add(application.KindAssignment, a.Cluster+"/"+o.Name, order)
		if a.Canary != nil {
			weights[a.Cluster] = a.Weight
		}
	}
	if len(weights) > 0 {
		add(application.KindWeights, o.Name, weights)
	}
	return all
}

func validateRecords(o *v1alpha1.Application) field.ErrorList {
	for _, r := range records(o) {
		if len(r.Value) > feed.MaxValue {
			return field.ErrorList{field.Forbidden(field.NewPath("status", "clusters"),
				fmt.Sprintf("the record %s would have more than %d bytes: split the application", r.Key, feed.MaxValue))}
		}
	}
	return nil
}
