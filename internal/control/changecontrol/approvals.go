package changecontrol

import (
	"iter"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/reason"
)

const (
	// approve is the name of this action in every kind.
	approve = "approve"
	// secondWithin is how long a first approval waits for the second.
	secondWithin = 24 * time.Hour
	// maxApprovals is how many approvals a status keeps.
	maxApprovals = 32
)

// Verdict says what becomes of a decision that the rules of its kind accept.
type Verdict struct {
	// By names who decides, such as "alice and bob".
	By      string
	Refused field.ErrorList
	// Waits says that only Approvals may be stored, because a second person must agree.
	Waits bool
	// Stores says that Approvals must be stored even if the decision changes nothing else.
	Stores bool
	// Approvals is the object's next status.approvals.
	Approvals []v1alpha1.Approval
}

// Record writes the approvals into an object's status.
func (v Verdict) Record(object v1alpha1.Object) { *subjectOf(object).approvals = v.Approvals }

func subjectOf(object v1alpha1.Object) subject {
	if of := rulesOf(object).subject; of != nil {
		return of(object)
	}
	return subject{approvals: new([]v1alpha1.Approval)}
}

// approvalOf returns a decision as an Approval, with its effect. The state machine checks that the body has the present hash.
func (r Request) approvalOf(object v1alpha1.Object, action string, body runtime.Object) (v1alpha1.Approval, effect) {
	s := subjectOf(object)
	a := v1alpha1.Approval{Action: action, PlanHash: s.hash, Step: s.step, By: r.User, At: metav1.NewMicroTime(r.At)}

	does := usualEffect(&a)
	if read := rulesOf(object).read; read != nil {
		does = read(object, body, &a)
	}
	return a, does
}

func needsTwo(lookup v1alpha1.Lookup, object v1alpha1.Object) bool {
	spec := &estateOf(lookup).Spec
	return spec.Approvals != nil && spec.ApprovalsIn(v1alpha1.EnvironmentsOf(object, lookup)...) > 1
}

// Decide judges a decision about a stored object. It doesn't change the object.
func (r Request) Decide(object v1alpha1.Object, action string, body runtime.Object) Verdict {
	v := Verdict{By: r.User, Approvals: slices.Clone(*subjectOf(object).approvals)}
	glass := r.glassFor(object)
	if f := Frozen(r.Lookup, object, r.At); f != nil && !r.wayOut(object, action) {
		if glass == nil {
			v.Refused = forbid(action, f.refusal())
			return v
		}
		if unfrozen := rulesOf(object).unfrozen; unfrozen != nil {
			v.Approvals, v.Stores = unfrozen(r, object, glass), true
		}
	}
	a, does := r.approvalOf(object, action, body)
	switch {
	case does == approves && needsTwo(r.Lookup, object):
		v.count(object, a, glass)
	case does == approves, does == settles:
		v.settle(a)
	case does == revokes:
		v.Approvals, v.Stores = nil, true
	}
	v.Approvals = v.Approvals[max(0, len(v.Approvals)-maxApprovals):]
	return v
}

// count adds an approval where two are needed.
func (v *Verdict) count(object v1alpha1.Object, a v1alpha1.Approval, glass *v1alpha1.BrokenGlass) {
	agreeing := slices.DeleteFunc(Waiting(object, a.At.Time), func(first Pending) bool {
		return first.Action != a.Action || first.PlanHash != a.PlanHash || first.Step != a.Step || a.IgnorePrecheck && !first.IgnorePrecheck
	})
	other := slices.IndexFunc(agreeing, func(first Pending) bool { return !samePerson(first.By, a.By) })
	switch {
	case other >= 0:
		first := agreeing[other].Approval
		first.Waits = false
		v.settle(a)
		v.By, v.Approvals = reason.Approvers(first.By, a.By), append(v.Approvals, first, a)
	case glass != nil && !subjectOf(object).standing: // a standing approval would outlast the hour
		a.BreakGlass = glass.Reason
		v.settle(a)
		v.By, v.Approvals = a.By+" (break-glass)", append(v.Approvals, a)
	case len(agreeing) > 0:
		v.Refused = forbid(a.Action, "one person counts once: "+agreeing[0].String())
	default:
		v.Approvals = slices.DeleteFunc(v.Approvals, func(b v1alpha1.Approval) bool { return b.Waits && b.Step == a.Step && samePerson(b.By, a.By) })
		a.Waits = true
		v.By, v.Waits, v.Approvals = repeatedBy(object, a.By), true, append(v.Approvals, a)
	}
}

// settle drops the first approvals for a step or a plan that is decided now, so that none counts for a later decision.
func (v *Verdict) settle(decided v1alpha1.Approval) {
	v.Approvals = slices.DeleteFunc(v.Approvals, func(a v1alpha1.Approval) bool { return a.Waits && a.Step == decided.Step })
}

// repeatedBy returns both names if the user was the second person in a run's last decision. The run then recognizes a repeated request.
func repeatedBy(object v1alpha1.Object, user string) string {
	if both := subjectOf(object).lastBy; reason.IsSecondApprover(both, user) {
		return both
	}
	return user
}

// Withdraw yields each object in which a user's first approval waits, with a verdict that drops it. lookup must be a v1alpha1.Lister.
func Withdraw(lookup v1alpha1.Lookup, user string) iter.Seq2[v1alpha1.Object, Verdict] {
	own := func(a v1alpha1.Approval) bool { return a.Waits && samePerson(a.By, user) }
	return func(yield func(v1alpha1.Object, Verdict) bool) {
		for object := range approvable(lookup) {
			all := *subjectOf(object).approvals
			if slices.ContainsFunc(all, own) && !yield(object, Verdict{Approvals: slices.DeleteFunc(slices.Clone(all), own)}) {
				return
			}
		}
	}
}

// approvable yields the objects of all kinds that take approvals.
func approvable(lookup v1alpha1.Lookup) iter.Seq[v1alpha1.Object] {
	return func(yield func(v1alpha1.Object) bool) {
		for _, kind := range v1alpha1.Kinds() {
			if v1alpha1.Describe(kind).Decisions()[approve] == nil {
				continue
			}
			for object := range lookup.(v1alpha1.Lister).Objects(v1alpha1.New(kind)) {
				if !yield(object) {
					return
				}
			}
		}
	}
}
