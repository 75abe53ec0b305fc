package v1alpha1

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// FailoverLevel is the lowest level at which stores fail over by themselves, and their members give promises.
	FailoverLevel = 6

	// DefaultFailoverAfter, MinFailoverAfter and MaxFailoverAfter are the default and the limits of spec.failover.after.
	DefaultFailoverAfter = 5 * time.Second
	MinFailoverAfter     = 3 * time.Second
	MaxFailoverAfter     = time.Hour

	// StoreApprove and StoreRevoke are the actions that arm and disarm the failover of a Store.
	StoreApprove = "approve"
	StoreRevoke  = "revoke"

	// CauseAnnotation is on the Switchovers of failovers, and describes the failure.
	CauseAnnotation = "pentad.dev/cause"
)

// StoreFailover says when and how a store replaces a failed primary without a person.
type StoreFailover struct {
	// after is how long a member must fail without a break: 3s to 1h.
	// +optional
	// +default="5s"
	After *metav1.Duration `json:"after,omitempty"`
	// to lists the centers of the members that may become the primary. Empty: all of spec.members. Pentad prefers the
	// old primary's region, then a center with an active cell, and then the order of this list.
	// +optional
	// +listType=atomic
	To []string `json:"to,omitempty"`
	// withoutStandby lets a Synchronous pair go on with one member. The store is then degraded until the other is back.
	// +optional
	WithoutStandby bool `json:"withoutStandby,omitempty"`
	// acceptDataLoss lets an Asynchronous store fail over to a member that was at most spec.lossLimit behind.
	// +optional
	AcceptDataLoss bool `json:"acceptDataLoss,omitempty"`
}

// FailoverStatus is the state of a Store's automatic failover.
type FailoverStatus struct {
	// planHash identifies what an operator approves: spec.failover, and spec.lossLimit if a loss is accepted.
	PlanHash string `json:"planHash"`
	// approval is the standing approval. Another planHash ends it.
	// +optional
	Approval *Approval `json:"approval,omitempty"`
	// incarnation is the incarnation of the estate at that approval, so that a restore ends it too.
	// +optional
	Incarnation string `json:"incarnation,omitempty"`
	// target is the member that would take over if the primary failed now. It is empty if no failover would run.
	// +optional
	Target string `json:"target,omitempty"`
	// obstacle says why no failover would run now, and what to do.
	// +optional
	Obstacle string `json:"obstacle,omitempty"`
	// switchover is the last Switchover that the failover has started or proposed.
	// +optional
	Switchover string `json:"switchover,omitempty"`
	// cause says which failure led to that Switchover.
	// +optional
	Cause string `json:"cause,omitempty"`
	// awaitsMembers says that not all members have followed an open primary since the last failover.
	// +optional
	AwaitsMembers bool `json:"awaitsMembers,omitempty"`
	// recent has the times of the last three failovers to another primary.
	// +optional
	// +listType=atomic
	Recent []metav1.MicroTime `json:"recent,omitempty"`
}

// StoreDecision is the body of a POST to the subresources approve and revoke of a Store.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type StoreDecision struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// planHash must be status.failover.planHash for approve, and empty for revoke.
	// +optional
	PlanHash string `json:"planHash,omitempty"`
}

func newStoreDecision() runtime.Object { return &StoreDecision{} }

func (d *StoreDecision) validate(action string) field.ErrorList {
	return (&ShiftDecision{PlanHash: d.PlanHash}).validate(action)
}

// FailoverAfter returns spec.failover.after, or 0 without spec.failover.
func (s *StoreSpec) FailoverAfter() time.Duration {
	switch {
	case s.Failover == nil:
		return 0
	case s.Failover.After == nil:
		return DefaultFailoverAfter
	}
	return s.Failover.After.Duration
}

// FailoverHash returns the hash that arms the failover. It is empty without spec.failover.
func (s *StoreSpec) FailoverHash() string {
	if s.Failover == nil {
		return ""
	}

	terms := asJSON(s.Failover)
	if s.Failover.AcceptDataLoss {
		terms += s.LossLimitOrDefault().String()
	}
	sum := sha256.Sum256([]byte(terms))
	return hex.EncodeToString(sum[:16])
}

func validateStoreFailover(path *field.Path, store *Store) (errs field.ErrorList) {
	spec, f := &store.Spec, store.Spec.Failover
	if f == nil {
		return nil
	}
	if why := cannotFailOver(spec); why != "" {
		return field.ErrorList{field.Forbidden(path, why)}
	}

	if after := spec.FailoverAfter(); after < MinFailoverAfter || after > MaxFailoverAfter {
		errs = append(errs, field.Invalid(path.Child("after"), after.String(), "must be 3s to 1h"))
	}

	synchronous := spec.Replication == ReplicationSynchronous
	if f.WithoutStandby && (!synchronous || len(spec.Members) != 2) {
		errs = append(errs, field.Invalid(path.Child("withoutStandby"), true,
			"is only for a Synchronous store with two members: remove it"))
	}
	if f.AcceptDataLoss && synchronous {
		errs = append(errs, field.Invalid(path.Child("acceptDataLoss"), true,
			"is only for an Asynchronous store, because a Synchronous one fails over only without a loss: remove it"))
	}

	if len(f.To) > MaxStoreMembers {
		return append(errs, field.TooMany(path.Child("to"), len(f.To), MaxStoreMembers))
	}
	for i, center := range f.To {
		switch at := path.Child("to").Index(i); {
		case !hasMember(store, center):
			errs = append(errs, field.NotSupported(at, center, centers(store)))
		case slices.Contains(f.To[:i], center):
			errs = append(errs, duplicate(at, center, "name each member once"))
		}
	}
	return errs
}

// cannotFailOver says why a store can have no spec.failover, or returns an empty string.
func cannotFailOver(spec *StoreSpec) string {
	switch driver := spec.Driver(); {
	case driver != DriverPostgres && driver != DriverMySQL:
		return fmt.Sprintf("needs the driver postgres or mysql, whose keepers can fence a failed primary, "+
			"but the store has the driver %s: remove it", driver)
	case !spec.HoldsPermit:
		return "nothing would fence an unreachable primary: set spec.holdsPermit to true"
	case len(spec.Members) < 2:
		return "the store has only one member: add another to spec.members"
	}
	return ""
}
