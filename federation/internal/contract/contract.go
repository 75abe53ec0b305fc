// Package contract defines what a kind that acts gives to the state machine and to the leader. See docs/contributing/kinds.md.
package contract

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/unitization/shift"
	"pentad.dev/pentad/unitization/switchover"
)

// Level is the level of the estate from which the commands UpdateStatus and Act, actors and owner references exist.
const Level = 5

// Kind is the behaviour of a kind that acts. O is a pointer to its type.
//
// The functions from Admit to Records are its rules. They run in the state machine of every server, so they must be pure: no clock,
// no random numbers, no I/O. Admit, Step and Act get a copy of the object and write its status. An error refuses the whole command.
type Kind[O v1alpha1.Object] struct {
	// Admit checks a declaration against the state, and writes the first status. old is nil for a creation. Admit may be nil, and
	// must be if the description derives the status.
	Admit func(v View, object, old O, at time.Time) field.ErrorList
	// Step checks a status that the leader proposes, and copies what it accepts into object. It must be set.
	Step func(v View, object O, step Step[O]) field.ErrorList
	// Own checks an object that a step creates. owner is as it was before the step. If Own returns an approver, the same entry
	// approves the new object. Own may be nil.
	Own func(v View, owner O, owned v1alpha1.Object) (approver string, errs field.ErrorList)
	// Approve approves a new object in the name of its owner's approver. It is nil if no owner may do that.
	Approve func(v View, object O, by string, at time.Time) field.ErrorList
	// Effects returns what the same entry does to other objects when a step, an action or Approve has changed old into object. It may be nil.
	Effects func(v View, object, old O, at time.Time) Effects
	// Act carries out an action of the description. If it leaves the status as it is, nothing is written.
	Act func(v View, object O, action Action) field.ErrorList
	// Tend runs after each step or action that changes owner, for a copy of each object that it controlled before. It may write the
	// copy's status. If it returns false, the same entry deletes the object. Tend may be nil.
	Tend func(v View, owner O, owned v1alpha1.Object) (keep bool)
	// Finished reports whether a step has ended the object's work. Then the same entry deletes it. Finished may be nil.
	Finished func(O) bool
	// Succeed is called for each deleted object of another kind. It may return an object with a name, a spec and a status, which the
	// same entry creates. Succeed may be nil.
	Succeed func(v View, deleted v1alpha1.Object, at time.Time) (O, bool)
	// Records returns the object's records in the intent feed. It may be nil.
	Records func(O) []feed.Change
	// Owns has the kinds of the objects that steps may create, and what happens to them when the owner is deleted.
	Owns map[string]Fate

	// Open returns the controller of one server. It must be set.
	Open func(Env) Controller[O]
	// Watches names other kinds. A change of any of their objects reconciles all objects of this kind. A change of an owned object
	// always reconciles its owner.
	Watches []string
	// Report is a kind of record in the agents' reports, or empty. A change of one reconciles the object that its key names.
	Report string
	// Reported returns the name of the object that the key of a report is about. Nil: the key is the name.
	Reported func(key string) string

	// Name is the name of the kind. Any sets it.
	Name string
}

// Effects are changes of other objects. They can't refuse a command, so each must be possible in the View that it was made from.
type Effects struct {
	// Aborts roll Switchovers back.
	Aborts []switchover.Abort
	// Drains has the new drain of each named Center. Nil undrains it.
	Drains map[string]*v1alpha1.Drain
	// Joins says for each named Store whether its elastic member is a full member.
	Joins map[string]bool
	// Proofs names the Stores whose primaries must prove that their standbys have all writes.
	Proofs []string
	// Statuses are copies of other objects of kinds that act, with a new status. These changes have no further effects.
	Statuses []v1alpha1.Object
}

// Fate is what happens to an owned object when its owner is deleted.
type Fate int

const (
	// Deleted objects go with their owner.
	Deleted Fate = iota + 1
	// Orphaned objects stay, without the reference.
	Orphaned
)

// View is the replicated state at one revision. Callers must not change what it returns.
type View interface {
	Revision() uint64
	// Incarnation is a decimal number that changes when the estate is restored from a backup.
	Incarnation() string
	Lookup() v1alpha1.Lookup
	Ownership() switchover.State
	// World returns the declared objects in the form that plans need.
	World() switchover.World
	// Plan returns the shards and the stores that a switchover would move now.
	Plan(v1alpha1.SwitchoverSpec) (moves []v1alpha1.PlannedMove, stores []string, errs field.ErrorList)
	// Deadline returns the time until which a switchover can be approved.
	Deadline(*v1alpha1.Switchover) time.Time
}

// Step is a status that the leader proposes.
type Step[O v1alpha1.Object] struct {
	// Proposed is an empty object with the proposed status.
	Proposed O
	// Owned names the objects that the step creates.
	Owned []string
	// Waits is Result.Waits.
	Waits bool
	// At is the time on the proposer's clock.
	At time.Time
}

// Action is a decision of an operator.
type Action struct {
	// Name is a key of the description's Actions, and Body has the type that the description gives for it.
	Name string
	Body runtime.Object
	// By is the user of the command's actor.
	By string
	// At is the time on the proposer's clock.
	At time.Time
}

// Env is what a server knows beside the replicated state.
type Env struct {
	// View returns the present state of this server's replica.
	View func() View
	// Feeds holds the intent and the clusters' feeds.
	Feeds *feed.Set
	Loads Loads
	// AllLoads returns the load of each service that has had calls, and why load is unknown, if it is.
	AllLoads func() (map[string]load.Load, string)
	// Heard and Silent return functions that say which clusters this server hears now, and which have fallen silent. Just after
	// the server's start, a cluster may be neither.
	Heard, Silent func() func(cluster string) bool
	// Connected reports whether any server hears a cluster. Only the leader knows; "no" needs a majority of the voters.
	Connected func(cluster string) (connected, known bool)
	// Contacts returns the last answers that this server collected as the leader, or nil. Callers must not change them.
	Contacts func() *Contacts
	// Problems returns what each relay can't give its data planes. It may be nil.
	Problems func() map[string][]load.Problem
	// Guards returns what guards report about load tests, and why some may be missing.
	Guards func() ([]load.Guards, string)
	// Obstacle returns why the target cells of a plan can't take its shards now, or an empty string. It may be nil.
	Obstacle func([]v1alpha1.PlannedMove) string
	// Precheck returns the red checks that would stop the approval of a planned Switchover, or an empty string. It may be nil.
	Precheck func(*v1alpha1.Switchover) string
	// NotServing describes a program that should serve after some moves and doesn't, or returns an empty string. It may be nil.
	NotServing func([]v1alpha1.PlannedMove) string
	// Stores returns what the keepers' findings mean for the primaries that a shift moves, by store. It may be nil.
	Stores func(v1alpha1.Lookup, []v1alpha1.PlannedStore) map[string]shift.Store
	// Evidence returns what this server knows about the members of all Stores.
	Evidence func(v1alpha1.Lookup) []stores.Evidence
	// Unserved reports whether a target cell of a plan has no ready instance, although it doesn't wait for a store.
	Unserved func([]v1alpha1.PlannedMove) bool
	// Readiness says what a plan would do if its place died now.
	Readiness func(View, *v1alpha1.RecoveryPlan) answers.Readiness
}

// Loads is the load that data planes report. *load.Reader implements it.
type Loads interface {
	Service(name string) load.Load
	InForce(revision uint64) bool
}

// Controller is the part of a kind that may use clocks and reports.
type Controller[O v1alpha1.Object] struct {
	// NewReconciler is called on the leader, once for each object in each term. So a Reconciler may remember things about its
	// object. It must be set.
	NewReconciler func() Reconciler[O]
	// Run observes on every server until ctx ends. It may be nil.
	Run func(ctx context.Context)
	// Heartbeat is called on the leader when the command that runs an object shows that it is alive. It may be nil.
	Heartbeat func(types.UID)
	// Explain returns the answer to GET /v1/PLURAL/NAME, and List the answer to GET /v1/PLURAL. They run on any server, without a
	// quorum. Explain must be set, unless the table of routes has a row for that path.
	Explain func(v View, object O, about answers.About) any
	List    func(v View, about answers.About) any
}

// Reconciler returns the next step of an object. After an error it is called again, with growing pauses. Calls for one object
// never overlap, but those for different objects do.
type Reconciler[O v1alpha1.Object] func(ctx context.Context, r Request[O]) (Result, error)

// Request is the input of a Reconciler. It must not change Object.
type Request[O v1alpha1.Object] struct {
	View   View
	Object O
	Now    time.Time
	// Refusal is why the state machine refused the previous result, if it did.
	Refusal string
}

// Result is the output of a Reconciler. The zero Result does nothing until something changes.
type Result struct {
	// Status points to the status that Kind.Step gets. If it is nil, there is no step.
	Status any
	// Owned holds the objects that the step creates. Each needs a name and a spec; the rest of the metadata is added.
	Owned []v1alpha1.Object
	// Waits says that the step changes only the reason why the object waits.
	Waits bool
	// RequeueAfter, if positive, is when to reconcile the object again without a change.
	RequeueAfter time.Duration
}
