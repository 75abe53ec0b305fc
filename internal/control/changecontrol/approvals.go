package changecontrol

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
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

// subject is what people approve in an object now. hash is empty if there is nothing.
type subject struct {
	approvals  *[]v1alpha1.Approval
	hash, step string
}

func subjectOf(object v1alpha1.Object) subject {
	open := func(approvals *[]v1alpha1.Approval, hash string, is bool) subject {
		if !is {
			hash = ""
		}
		return subject{approvals: approvals, hash: hash}
	}
	switch o := object.(type) {
	case *v1alpha1.Switchover:
		return open(&o.Status.Approvals, o.Status.PlanHash, o.Status.Phase == v1alpha1.PhasePlanned)
	case *v1alpha1.TrafficShift:
		if p := o.Status.Proposal; p != nil {
			return open(&o.Status.Approvals, p.PlanHash, true)
		}
		return open(&o.Status.Approvals, o.Status.PlanHash, o.Status.Phase == v1alpha1.ShiftPlanned)
	case *v1alpha1.LoadTest:
		return open(&o.Status.Approvals, o.Status.PlanHash, o.Status.Phase == v1alpha1.LoadTestPlanned)
	case *v1alpha1.Recovery:
		return open(&o.Status.Approvals, o.Status.PlanHash, !o.Status.Phase.Ended())
	case *v1alpha1.RecoveryPlan:
		return open(&o.Status.Approvals, o.Status.PlanHash, true)
	case *v1alpha1.Application:
		s := subject{approvals: &o.Status.Approvals}
		if at := o.Status.Rollout; at != nil && at.ApprovedBy == "" { // the time tells a retried rollout from the first one
			s.hash, s.step = fmt.Sprintf("%d/%d/%d", o.Status.Release.Number, o.Generation, at.Since.Unix()), strconv.Itoa(int(at.Step)+1)
		}
		return s
	}
	return subject{approvals: new([]v1alpha1.Approval)}
}

// approvalOf returns a decision as an Approval, and whether it is one of the decisions that may need two people. The rules of the kind
// check that the body has the present hash.
func (r Request) approvalOf(object v1alpha1.Object, action string, body runtime.Object) (a v1alpha1.Approval, approves bool) {
	s := subjectOf(object)
	a = v1alpha1.Approval{Action: action, PlanHash: s.hash, Step: s.step, By: r.User, At: metav1.NewMicroTime(r.At)}
	switch d := body.(type) {
	case *v1alpha1.SwitchoverApproval:
		a.IgnorePrecheck = d.IgnorePrecheck
	case *v1alpha1.RecoveryDecision:
		a.Step, a.IgnorePrecheck = d.Step, d.IgnorePrecheck
		if action == approve { // an approval plans the run again, so it may be for a newer hash than the status has
			a.PlanHash = d.PlanHash
		}
	}
	if run, ok := object.(*v1alpha1.Recovery); ok && action == v1alpha1.RecoverySkip {
		step := run.Status.Step(a.Step)
		return a, step != nil && step.Approval != nil
	}
	return a, action == approve || a.IgnorePrecheck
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
		if app, ok := object.(*v1alpha1.Application); ok {
			v.Approvals, v.Stores = r.unfrozen(app, glass), true
		}
	}
	a, approves := r.approvalOf(object, action, body)
	switch {
	case approves && needsTwo(r.Lookup, object):
		v.count(object, a, glass)
	case approves || a.Step != "" && action == v1alpha1.RecoverySkip:
		v.settle(a)
	case action == v1alpha1.RecoveryRevoke:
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
	_, standing := object.(*v1alpha1.RecoveryPlan)
	switch {
	case other >= 0:
		first := agreeing[other].Approval
		first.Waits = false
		v.settle(a)
		v.By, v.Approvals = first.By+" and "+a.By, append(v.Approvals, first, a)
	case glass != nil && !standing: // a standing approval would outlast the hour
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
	if run, ok := object.(*v1alpha1.Recovery); ok && len(run.Status.Decisions) > 0 {
		if both := run.Status.Decisions[len(run.Status.Decisions)-1].By; strings.HasSuffix(both, " and "+user) {
			return both
		}
	}
	return user
}

// Stands reports whether a plan has a standing approval from as many people as the Estate asks for now.
func Stands(lookup v1alpha1.Lookup, p *v1alpha1.RecoveryPlan) bool {
	return p.Status.Approval != nil && (armedByTwo(p) || !needsTwo(lookup, p))
}

func armedByTwo(p *v1alpha1.RecoveryPlan) bool {
	given := p.Status.Approval
	return given != nil && slices.ContainsFunc(p.Status.Approvals, func(a v1alpha1.Approval) bool {
		return !a.Waits && a.PlanHash == given.PlanHash && a.At.Equal(&given.At)
	})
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
