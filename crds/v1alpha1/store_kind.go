package v1alpha1

import (
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// DefaultWebhookTimeout is the default timeout of a webhook.
const DefaultWebhookTimeout = 2 * time.Second

// ConditionMembersObey is the type of a Store's condition that is False while the driver of a member fails to carry out the order
// in force. The condition exists after the first such failure.
const ConditionMembersObey = "MembersObey"

// Reasons of ConditionMembersObey.
const (
	// ReasonDriverFailed: the message has the members and the errors of their drivers.
	ReasonDriverFailed = "DriverFailed"
	// ReasonAllObey: all members carry out their orders again.
	ReasonAllObey = "AllObey"
)

// ConditionPrecheckPasses is the type of a Store's condition that is False while a check of a member is red. Only stores with keepers have it.
const ConditionPrecheckPasses = "PrecheckPasses"

// Reasons of ConditionPrecheckPasses.
const (
	// ReasonCheckRed: the message has the members, the findings and what to do.
	ReasonCheckRed = "CheckRed"
	// ReasonNoCheckRed: all checks are green or yellow.
	ReasonNoCheckRed = "NoCheckRed"
)

// storeKind describes the kind Store.
var storeKind = &description[*Store, StoreSpec, StoreStatus]{
	Names:   Names{Kind: KindStore, Plural: "stores", Singular: "store", Short: []string{"st"}},
	Level:   1,
	New:     func() *Store { return &Store{} },
	NewList: func() runtime.Object { return &StoreList{} },
	Parts:   func(s *Store) (*StoreSpec, *StoreStatus) { return &s.Spec, &s.Status },
	Common:  func(s *StoreStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Default:            DefaultStore,
	Validate:           ValidateStore,
	ValidateUpdate:     ValidateStoreUpdate,
	ValidateReferences: validateStoreReferences,
	ValidateDelete:     validateStoreDelete,

	Ready:    func(s *Store) readiness { return ifWritable(s.Status.Conditions, storeReady(s)) },
	Reported: []string{ConditionMembersObey, ConditionPrecheckPasses, ConditionKeepersInCharge, ConditionWritable},
	Actions:  map[string]func() runtime.Object{StoreApprove: newStoreDecision, StoreRevoke: newStoreDecision},

	Scope: (*Scope).addStore,

	Feed: toAgentsAndRelays,

	Columns: []column[*Store]{
		{"Primary", "The center of the member that takes writes now.", func(s *Store) any {
			return orUnset(s.Status.Primary)
		}},
		{"State", "Open takes writes, Closed does not.", func(s *Store) any { return orUnset(string(s.Status.State)) }},
		{"Token", "The highest token ordered; the store refuses lower ones.", func(s *Store) any {
			return orUnset(s.Status.Token)
		}},
		{"Replication", "What an acknowledged write means.", func(s *Store) any {
			if s.Status.Degraded != "" {
				return string(s.Spec.Replication) + ",Degraded"
			}
			return string(s.Spec.Replication)
		}},
		{"Switchover", "The one that moves the store now.", func(s *Store) any { return orUnset(s.Status.Switchover) }},
		writableColumn(func(s *Store) []metav1.Condition { return s.Status.Conditions }),
	},
	Wide: []column[*Store]{
		{"Members", "The centers of the members, the declared primary first.", func(s *Store) any { return members(s) }},
		{"Permit", "Whether a primary that is cut off closes by itself.", func(s *Store) any {
			return strconv.FormatBool(s.Spec.HoldsPermit)
		}},
		{"Driver", "How Pentad controls the members.", func(s *Store) any {
			if s.Spec.Driver() == DriverPatroni {
				return DriverPatroni + " (no fence)"
			}
			return s.Spec.Driver()
		}},
	},
	Selectors: func(s *Store) fields.Set {
		return fields.Set{
			"spec.primary": s.Spec.Primary, "status.primary": s.Status.Primary,
			"status.state": string(s.Status.State), "status.switchover": s.Status.Switchover,
		}
	},
}

// DefaultStore sets the defaults: asynchronous replication, which guarantees less, and a timeout for webhooks.
func DefaultStore(store *Store) {
	if store.Spec.Replication == "" {
		store.Spec.Replication = ReplicationAsynchronous
	}
	if f := store.Spec.Failover; f != nil {
		defaultDuration(&f.After, DefaultFailoverAfter)
	}
	for i := range store.Spec.Members {
		if webhook := store.Spec.Members[i].Webhook; webhook != nil && webhook.Timeout == nil {
			webhook.Timeout = &metav1.Duration{Duration: DefaultWebhookTimeout}
		}
	}
}

func validateStoreDelete(store *Store, lookup Lookup) field.ErrorList {
	if by := store.Status.Switchover; by != "" {
		return inUse(store, "switchover %q moves it now: wait until it has ended, or abort it", by)
	}
	for unitization := range lookup.Unitizations() {
		for _, unit := range unitization.Spec.Units {
			if slices.Contains(unit.AdditionalStores, store.Name) {
				return inUse(store, "unit %q of unitization %q has data there: remove it from additionalStores first",
					unit.Name, unitization.Name)
			}
			if unit.Store == store.Name {
				return inUse(store, "unit %q of unitization %q has its data there: delete the unit first",
					unit.Name, unitization.Name)
			}
		}
	}
	return nil
}

// members returns the centers of a store's members, the declared primary first.
func members(store *Store) string {
	centers := []string{store.Spec.Primary}
	for _, member := range store.InForce().Spec.Members {
		if member.Center != store.Spec.Primary {
			centers = append(centers, member.Center)
		}
	}
	return strings.Join(centers, ",")
}

// storeReady reports whether the store accepts writes.
func storeReady(store *Store) readiness {
	switch status := &store.Status; {
	case status.State != StoreOpen && status.Switchover != "":
		return notReady("Closed", "it takes no writes: switchover "+status.Switchover+" moves it")
	case status.State != StoreOpen:
		return notReady("Closed", "it takes no writes: nobody has decided yet which member is the primary")
	case store.Spec.MaintenanceOf(status.Primary) != nil:
		return primaryInMaintenance(store.Spec.MaintenanceOf(status.Primary))
	case status.TwoWritersPossible != "":
		return ready("TwoWritersPossible", "it takes writes in "+status.Primary+"; since switchover "+
			status.TwoWritersPossible+" it may have had two writers: compare both sides")
	case status.Degraded != "":
		return ready("Degraded", "it takes writes in "+status.Primary+", but a Disaster may lose acknowledged ones, because "+status.Degraded)
	default:
		return ready("Open", "it takes writes in "+status.Primary)
	}
}
