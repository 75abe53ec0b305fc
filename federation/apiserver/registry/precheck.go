package registry

import (
	"context"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/audit"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver/actor"
)

const (
	// ignoredChecksAnnotation is the annotation in the audit log that lists the red checks of an approval with ignorePrecheck.
	ignoredChecksAnnotation = "pentad.dev/ignored-checks"
	// maxNamedChecks limits the red checks in a refusal and in the audit log.
	maxNamedChecks = 10
)

// Precheck stops the approval of a switchover while a check of its stores or target cells is red. Findings are not replicated, so the state
// machine can't do that. The zero value stops nothing.
type Precheck struct {
	// Red describes the red checks that matter for a switchover, as this server knows them.
	Red func(*v1alpha1.Switchover) []string
	// RedTargets does the same for its target cells. It may be nil.
	RedTargets func(*v1alpha1.Switchover) []string
	// Unready returns which replicas a planned switchover waits for, or an empty string. It may be nil.
	Unready func(switchover string) string
	// Warnings returns warnings about the target cells of a new switchover. It may be nil.
	Warnings func(context.Context, *v1alpha1.Switchover) []string
	// Ignored is called after a user has approved a switchover despite red checks. It must be set if Red is.
	Ignored func(ctx context.Context, s *v1alpha1.Switchover, user string, red []string)
}

// precheck refuses an approval while a check is red, unless the approval ignores the precheck. It returns the ignored checks.
func (r *mainREST) precheck(ctx context.Context, body, object runtime.Object) (ignored []string, err error) {
	approval, ok := body.(*v1alpha1.SwitchoverApproval)
	if !ok || r.refs.precheck.Red == nil {
		return nil, nil
	}
	s := object.(*v1alpha1.Switchover)
	if s.Status.Phase != v1alpha1.PhasePlanned || s.Spec.DryRun { // the state machine answers these
		return nil, nil
	}
	var red []string
	var errs field.ErrorList
	add := func(plan string, lines []string) {
		if more := len(lines) - maxNamedChecks; more > 0 {
			lines = append(lines[:maxNamedChecks], fmt.Sprintf("%d more checks are red", more))
		}
		for _, line := range lines {
			red, errs = append(red, line), append(errs, field.Forbidden(field.NewPath("status", plan), line))
		}
	}
	add("storePlan", r.refs.precheck.Red(s))
	if r.refs.precheck.RedTargets != nil {
		add("plan", r.refs.precheck.RedTargets(s))
	}
	switch {
	case len(red) == 0:
		return nil, nil
	case approval.IgnorePrecheck:
		audit.AddAuditAnnotation(ctx, ignoredChecksAnnotation, strings.Join(red, "; "))
		return red, nil
	}
	return nil, r.invalid(s.Name, append(errs, field.Invalid(field.NewPath("ignorePrecheck"), false,
		"the precheck is red: correct what it found, or set ignorePrecheck (`pentad switchover approve --ignore-precheck`) to begin anyway")))
}

// reportIgnored reports the red checks that an accepted approval has ignored.
func (r *mainREST) reportIgnored(ctx context.Context, object runtime.Object, ignored []string) {
	if len(ignored) == 0 {
		return
	}
	user := ""
	if who, ok := actor.User(ctx); ok {
		user = who.GetName()
	}
	r.refs.precheck.Ignored(ctx, object.(*v1alpha1.Switchover), user, ignored)
}

// warnings returns the warnings for a new object.
func (p Precheck) warnings(ctx context.Context, object runtime.Object) []string {
	if s, ok := object.(*v1alpha1.Switchover); ok && p.Warnings != nil {
		return p.Warnings(ctx, s)
	}
	return nil
}
