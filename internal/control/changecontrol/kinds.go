package changecontrol

import (
	"maps"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
)

// kinds has the rules of every kind. Rules that need more than a line are in the file kind_KIND.go.
var kinds = map[string]rules{
	v1alpha1.KindApplication:   applicationRules,
	v1alpha1.KindCenter:        {writePasses: sameSpecAndLabels},
	v1alpha1.KindChangeFreeze:  changeFreezeRules,
	v1alpha1.KindCluster:       {writePasses: sameSpecAndLabels},
	v1alpha1.KindEntry:         {writePasses: sameSpec},
	v1alpha1.KindEstate:        estateRules,
	v1alpha1.KindLoadTest:      loadTestRules,
	v1alpha1.KindRecovery:      recoveryRules,
	v1alpha1.KindRecoveryPlan:  recoveryPlanRules,
	v1alpha1.KindRegistry:      {writePasses: sameSpec},
	v1alpha1.KindRelease:       {writePasses: sameSpec},
	v1alpha1.KindRemoval:       {writePasses: everyWrite, decisionPasses: noDecision},
	v1alpha1.KindServicePolicy: {writePasses: sameSpec},
	v1alpha1.KindStore:         storeRules,
	v1alpha1.KindSwitchover:    switchoverRules,
	v1alpha1.KindTenant:        tenantRules,
	v1alpha1.KindTrafficShift:  trafficShiftRules,
	v1alpha1.KindUnitization:   {writePasses: sameSpec},
}

// rules describes the approvals and freezes of one kind. Its functions get only objects of that kind. In a write, object is nil for a
// deletion, and old is nil for a creation. A field may be empty unless its comment says that it must be set.
type rules struct {
	// writePasses reports whether a write passes a freeze, because it changes nothing that runs or is a way out. It must be set.
	writePasses func(r Request, object, old v1alpha1.Object) bool
	// decisionPasses reports whether an action passes a freeze. It must be set if the kind has actions.
	decisionPasses func(r Request, object v1alpha1.Object, action string) bool
	// unfrozen returns status.approvals after a change has passed by break-glass, if later steps must know about that.
	unfrozen func(r Request, object v1alpha1.Object, glass *v1alpha1.BrokenGlass) []v1alpha1.Approval

	// objection says why a write needs break-glass even without a freeze, or returns an empty string.
	objection func(r Request, object, old v1alpha1.Object) string
	// validateDelete refuses a deletion even with break-glass.
	validateDelete func(r Request) field.ErrorList
	// warnings says what the author of an object may not expect.
	warnings func(lookup v1alpha1.Lookup, object v1alpha1.Object, now time.Time) []string

	// subject returns what people approve in an object now, and command returns what the second person runs. Both must be set if the
	// kind has the action approve.
	subject func(object v1alpha1.Object) subject
	command func(p Pending) string
	// read copies the body of a decision into a, and returns its effect. Nil: the action approve approves, and no other has an effect.
	read func(object v1alpha1.Object, body runtime.Object, a *v1alpha1.Approval) effect
	// unarmed reports whether an object would start work by itself, but lacks its standing approval.
	unarmed func(lookup v1alpha1.Lookup, object v1alpha1.Object) bool
}

// subject is what people approve in an object now.
type subject struct {
	// approvals points to status.approvals.
	approvals *[]v1alpha1.Approval
	// hash is empty if there is nothing to approve. step is set if only approvals of that step count.
	hash, step string
	// stepDone reports whether a step needs no more approvals. It may be nil.
	stepDone func(name string) bool
	// lastBy names who made the last decision, if the kind recognizes a repeated request by that name.
	lastBy string
	// standing means that the approval also covers later runs, so break-glass can't replace the second person.
	standing bool
	// disaster means that users may be unable to write while the approval waits.
	disaster bool
}

// effect is what a decision does to the approvals of its object.
type effect int

const (
	noEffect effect = iota
	// approves means that the decision may need two people.
	approves
	// settles drops the first approvals of the decision's step.
	settles
	// revokes drops all approvals.
	revokes
)

func rulesOf(object v1alpha1.Object) rules { return kinds[v1alpha1.KindOf(object)] }

// everyWrite is for kinds whose objects change nothing that runs until somebody approves or confirms them.
func everyWrite(Request, v1alpha1.Object, v1alpha1.Object) bool { return true }

// sameSpec passes updates of the metadata. Drains and pauses are annotations, so they pass.
func sameSpec(_ Request, object, old v1alpha1.Object) bool {
	return object != nil && old != nil && v1alpha1.SpecEqual(object, old)
}

// sameSpecAndLabels is for kinds whose labels place Applications.
func sameSpecAndLabels(r Request, object, old v1alpha1.Object) bool {
	return sameSpec(r, object, old) && maps.Equal(object.GetLabels(), old.GetLabels())
}

func noDecision(Request, v1alpha1.Object, string) bool { return false }

// hashIf returns the hash of a plan that is open for approval, or an empty string.
func hashIf(open bool, hash string) string {
	if !open {
		return ""
	}
	return hash
}

// usualEffect treats a decision that ignores a precheck like an approval.
func usualEffect(a *v1alpha1.Approval) effect {
	if a.Action == approve || a.IgnorePrecheck {
		return approves
	}
	return noEffect
}

// as returns an object in its type, or nil.
func as[O v1alpha1.Object](object v1alpha1.Object) O {
	typed, _ := object.(O)
	return typed
}
