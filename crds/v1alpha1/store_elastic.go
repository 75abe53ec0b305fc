package v1alpha1

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// AllMembers returns spec.members, and then the elastic member if there is one. The caller must not modify the result.
func (s *StoreSpec) AllMembers() []StoreMember {
	if s.ElasticMember == nil {
		return s.Members
	}
	return append(slices.Clip(s.Members), *s.ElasticMember)
}

// IsElastic reports whether the elastic member is in a center.
func (s *StoreSpec) IsElastic(center string) bool {
	return s.ElasticMember != nil && s.ElasticMember.Center == center
}

// Joined returns a shallow copy of the store in which the elastic member is the last of spec.members.
func (s *Store) Joined() *Store {
	joined := *s
	joined.Spec.Members, joined.Spec.ElasticMember = s.Spec.AllMembers(), nil
	return &joined
}

// InForce returns the store with exactly those members in spec.members that count for commits and fences now. The caller must not modify
// the result, or write it to the API.
func (s *Store) InForce() *Store {
	if !s.Status.ElasticJoined {
		return s
	}
	return s.Joined()
}

// memberPath returns the path of an entry of AllMembers.
func (s *StoreSpec) memberPath(i int) *field.Path {
	if i == len(s.Members) {
		return field.NewPath("spec", "elasticMember")
	}
	return field.NewPath("spec", "members").Index(i)
}

func validateElasticMember(path *field.Path, store *Store) field.ErrorList {
	member := store.Spec.ElasticMember
	switch {
	case member == nil:
		return nil
	case store.Spec.Driver() != DriverPostgres:
		return field.ErrorList{field.Forbidden(path, "needs the driver postgres, but the store has the driver "+store.Spec.Driver()+": add the member to spec.members")}
	case len(store.Spec.Members) >= MaxStoreMembers:
		return field.ErrorList{field.Forbidden(path, fmt.Sprintf("a store has at most %d members, including this one: remove one", MaxStoreMembers))}
	case hasMember(store, member.Center):
		return field.ErrorList{duplicate(path.Child("center"), member.Center, "a store has one member in a center")}
	}
	return slices.Concat(validateLabel(path.Child("center"), member.Center, "cd-a"), validateLabel(path.Child("cluster"), member.Cluster, "cd-a-vm"),
		validateDriver(path, driversOf(member)))
}

// elasticMemberKept refuses to replace an elastic member that has joined, because its successor would count without any data.
func elasticMemberKept(path *field.Path, store, old *Store) field.ErrorList {
	if now := store.Spec.ElasticMember; old.Status.ElasticJoined && now != nil && !old.Spec.IsElastic(now.Center) {
		return field.ErrorList{field.Invalid(path.Child("center"), now.Center,
			"the present elastic member has joined the store: end its traffic shift, or remove spec.elasticMember first")}
	}
	return nil
}

// SharedStore returns a store whose primary both shifts move, or an empty string.
func (s *TrafficShiftStatus) SharedStore(other *TrafficShiftStatus) string {
	for _, own := range s.StorePlan {
		if slices.ContainsFunc(other.StorePlan, func(p PlannedStore) bool { return p.Store == own.Store }) {
			return own.Store
		}
	}
	return ""
}
