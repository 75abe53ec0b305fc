package v1alpha1

import (
	"fmt"
	"strings"
	"testing"
)

func elasticStore() *Store {
	s := maintainedStore()
	s.Spec.Maintenance = nil
	s.Spec.ElasticMember = &StoreMember{Center: "cd-a", Cluster: "cd-a-vm", Postgres: &DatabaseDriver{Address: "cd:5432", Keeper: "cd:7450"}}
	return s
}

func TestAnElasticMemberIsValidatedAndNeedsLevel5(t *testing.T) {
	for want, edit := range map[string]func(*StoreSpec){
		"[]":                                             func(*StoreSpec) {},
		"spec.elasticMember.center: Duplicate":           func(s *StoreSpec) { s.ElasticMember.Center = "sh-a" },
		"spec.elasticMember.cluster: Required":           func(s *StoreSpec) { s.ElasticMember.Cluster = "" },
		"spec.elasticMember: Required":                   func(s *StoreSpec) { s.ElasticMember.Postgres = nil },
		"spec.elasticMember.postgres.address: Duplicate": func(s *StoreSpec) { s.ElasticMember.Postgres = s.Members[0].Postgres },
		"spec.elasticMember.mysql: Forbidden":            func(s *StoreSpec) { s.ElasticMember.MySQL, s.ElasticMember.Postgres = s.ElasticMember.Postgres, nil },
		"needs the driver postgres":                      func(s *StoreSpec) { s.Members[0].MySQL, s.Members[0].Postgres = s.Members[0].Postgres, nil },
		"spec.primary: Invalid":                          func(s *StoreSpec) { s.Primary = "cd-a" },
		"spec.shadow.address: Invalid":                   func(s *StoreSpec) { s.Shadow = &StoreShadow{Database: "shop", Address: "cd:5432"} },
	} {
		s := elasticStore()
		edit(&s.Spec)
		got := fmt.Sprint(ValidateStore(s))
		if level, _ := LevelOf(s); level != 5 || !strings.Contains(got, want) {
			t.Errorf("got %s at level %d, want %s at level 5", got, level, want)
		}
	}
}

func TestAnElasticPrimaryCanOnlyBecomePermanent(t *testing.T) {
	old := elasticStore()
	old.Status.ElasticJoined, old.Status.Primary = true, "cd-a"
	for want, edit := range map[string]func(*StoreSpec){
		"[]":                    func(s *StoreSpec) { s.Members, s.ElasticMember = s.AllMembers(), nil },
		"it is the primary now": func(s *StoreSpec) { s.ElasticMember = nil },
		"has joined the store":  func(s *StoreSpec) { s.ElasticMember.Center = "xa-a" },
	} {
		s := old.DeepCopy()
		edit(&s.Spec)
		if got := fmt.Sprint(ValidateStoreUpdate(s, old)); !strings.Contains(got, want) || want == "[]" && got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
