package v1alpha1

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// MemberMaintenance puts one member of a store into maintenance.
type MemberMaintenance struct {
	// center is the member's center.
	Center string `json:"center"`
	// since is when the maintenance began. Pentad warns when it lasts longer than four hours.
	Since metav1.Time `json:"since"`
	// reason tells other operators who works on the member, and why. It is one line of at most 200 bytes.
	// +optional
	Reason string `json:"reason,omitempty"`
}

const (
	// LongMaintenance is the duration of a maintenance above which Pentad warns.
	LongMaintenance = 4 * time.Hour
	// maxMaintenanceReason limits spec.maintenance[].reason, in bytes.
	maxMaintenanceReason = 200
)

// ConditionKeepersInCharge is the type of a Store's condition that is False while spec.maintenance names a member. The condition exists after the
// first maintenance.
const ConditionKeepersInCharge = "KeepersInCharge"

// Reasons of ConditionKeepersInCharge.
const (
	// ReasonMaintenance: the keepers have confirmed the maintenance. The message has the members, and since when. It is also a reason of
	// ConditionReady, which is Unknown while the primary is in maintenance.
	ReasonMaintenance = "Maintenance"
	// ReasonLongMaintenance: a member has been in maintenance for longer than LongMaintenance.
	ReasonLongMaintenance = "LongMaintenance"
	// ReasonMaintenanceUnconfirmed: a keeper has not confirmed the maintenance, so it may still restart its database. The message says why.
	ReasonMaintenanceUnconfirmed = "MaintenanceUnconfirmed"
	// ReasonNoMaintenance: spec.maintenance is empty.
	ReasonNoMaintenance = "NoMaintenance"
)

// MaintenanceOf returns the maintenance of the member in a center, or nil. The caller must not modify it.
func (s *StoreSpec) MaintenanceOf(center string) *MemberMaintenance {
	if i := slices.IndexFunc(s.Maintenance, func(m MemberMaintenance) bool { return m.Center == center }); i >= 0 {
		return &s.Maintenance[i]
	}
	return nil
}

func validateMaintenance(path *field.Path, store *Store) (errs field.ErrorList) {
	all := store.Spec.Maintenance
	switch {
	case len(all) > MaxStoreMembers:
		return field.ErrorList{field.TooMany(path, len(all), MaxStoreMembers)}
	case len(all) > 0 && !store.Spec.HasKeepers():
		return field.ErrorList{field.Forbidden(path, "the driver webhook has no keepers, and so no maintenance: remove the field")}
	}
	for i, m := range all {
		at := path.Index(i)
		if !hasMember(store, m.Center) {
			errs = append(errs, field.Invalid(at.Child("center"), m.Center, "must be the center of one of spec.members: "+strings.Join(centers(store), ", ")))
		} else if store.Spec.MaintenanceOf(m.Center) != &all[i] {
			errs = append(errs, duplicate(at.Child("center"), m.Center, "a member has one entry"))
		}
		if year := m.Since.UTC().Year(); year < 2000 || year > 9999 {
			errs = append(errs, field.Invalid(at.Child("since"), m.Since.UTC().Format(time.RFC3339), "must be when the maintenance began, such as 2026-01-31T22:00:00Z"))
		}
		if len(m.Reason) > maxMaintenanceReason {
			errs = append(errs, field.TooLong(at.Child("reason"), "", maxMaintenanceReason))
		} else if strings.ContainsFunc(m.Reason, unicode.IsControl) {
			errs = append(errs, field.Invalid(at.Child("reason"), m.Reason, "must be one line without control characters"))
		}
	}
	return errs
}

// maintenanceKept refuses a change of spec.maintenance. The proof that an old primary is closed depends on it.
func maintenanceKept(path *field.Path, store, old *Store, why string) field.ErrorList {
	if apiequality.Semantic.DeepEqual(store.Spec.Maintenance, old.Spec.Maintenance) {
		return nil
	}
	return field.ErrorList{field.Forbidden(path, "a maintenance can't begin or end: "+why)}
}

// primaryInMaintenance is the readiness of an open store whose administrator may have stopped the primary.
func primaryInMaintenance(m *MemberMaintenance) readiness {
	return readiness{metav1.ConditionUnknown, ReasonMaintenance, fmt.Sprintf("its primary %s is in maintenance since %s, so it may be stopped",
		m.Center, m.Since.UTC().Format(time.RFC3339))}
}
