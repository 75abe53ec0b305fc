package v1alpha1

import "fmt"

// AdoptionLevel is the lowest level at which the proofs of a switchover depend on what was observed at a store's members.
const AdoptionLevel = 6

// StoreUnproven is a part of a Store's spec that has not been observed at its members.
//
// +enum
type StoreUnproven string

const (
	// UnprovenPrimary means that the adoption is unfinished: no keeper or webhook has shown the declared primary open.
	UnprovenPrimary StoreUnproven = "Primary"
	// UnprovenPermit means that the Store has holdsPermit, but its primary is not known to hold one.
	UnprovenPermit StoreUnproven = "Permit"
)

// SpecVersion identifies the present spec among all specs of Stores with this name.
func (s *Store) SpecVersion() string { return fmt.Sprintf("%s/%d", s.UID, s.Generation) }

// ClosesUnreached reports whether a Disaster can prove that an unreachable primary is closed, without spec.oldPrimaries.
func (s *Store) ClosesUnreached() bool {
	byPermit := s.Spec.HoldsPermit && s.Spec.MaintenanceOf(s.Status.Primary) == nil
	return s.Status.Unproven == "" && (byPermit || s.Spec.Driver() == DriverQuorum)
}

// Promises reports whether the other members can keep the primary open while no server grants it a permit.
func (s *Store) Promises(lookup Lookup) bool {
	return s.Spec.HoldsPermit && s.Spec.HasKeepers() && len(s.Spec.Members) > 1 && EstateLevel(lookup) >= FailoverLevel
}
