package switchover

import "slices"

// listed reports whether the primary is known to need a member's promise, whichever list of members it uses (STORE-60).
func (s *Store) listed(member string) bool {
	a := s.Adoption
	return member != s.Primary && member != a.Elastic && (!slices.Contains(a.Newcomers, member) || always.has(brokenNewcomerTrusted))
}

// promisesEndBy reports whether the fence of some members ends the promises that may keep the primary open. A member
// reports the fence of a Disaster only after its own promises have expired.
func (s *Store) promisesEndBy(fenced func(member string) bool) bool {
	if s.Adoption == nil || !s.Adoption.Keepers || len(s.Members) == 1 {
		return true
	}
	return slices.ContainsFunc(s.Members, func(member string) bool { return s.listed(member) && fenced(member) })
}

// promisesEnded is promisesEndBy for the members that have reported a fence.
func (s *Store) promisesEnded(reports map[string]Report) bool {
	return s.promisesEndBy(func(member string) bool {
		_, reported := reports[member]
		return reported
	})
}

// addNewcomers records the members that an edit has added or changed, and forgets those that are gone.
func (a *Adoption) addNewcomers(members, edited []string) {
	before := a.Newcomers
	a.Newcomers = nil

	for _, member := range members {
		if a.Keepers && (slices.Contains(before, member) || slices.Contains(edited, member)) {
			a.Newcomers = append(a.Newcomers, member)
		}
	}
}
