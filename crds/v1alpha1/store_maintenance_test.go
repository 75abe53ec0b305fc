package v1alpha1

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// maintainedStore returns a valid, open Store whose primary is in maintenance.
func maintainedStore() *Store {
	s := databaseIn(ReplicationAsynchronous, "hz-a", "sh-a")
	for i := range s.Spec.Members {
		m := &s.Spec.Members[i]
		m.Cluster, m.Postgres = m.Center+"-vm", &DatabaseDriver{Address: m.Center + ".example.com:5432", Keeper: m.Center + ".example.com:7450"}
	}
	s.Status.State = StoreOpen
	s.Spec.Maintenance = []MemberMaintenance{{Center: "hz-a", Since: metav1.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}}
	return s
}

func TestAMaintenanceIsValidatedAndNeedsLevel5(t *testing.T) {
	for want, edit := range map[string]func(*StoreSpec){
		"[]":                              func(*StoreSpec) {},
		`[0].center: Invalid value: "sz"`: func(s *StoreSpec) { s.Maintenance[0].Center = "sz" },
		"[1].center: Duplicate":           func(s *StoreSpec) { s.Maintenance = append(s.Maintenance, s.Maintenance[0]) },
		"[0].since: Invalid":              func(s *StoreSpec) { s.Maintenance[0].Since = metav1.Time{} },
		"[0].reason: Too long":            func(s *StoreSpec) { s.Maintenance[0].Reason = strings.Repeat("x", maxMaintenanceReason+1) },
		"[0].reason: Invalid":             func(s *StoreSpec) { s.Maintenance[0].Reason = "two\nlines" },
		"spec.maintenance: Too many":      func(s *StoreSpec) { s.Maintenance = make([]MemberMaintenance, MaxStoreMembers+1) },
	} {
		s := maintainedStore()
		edit(&s.Spec)
		got := fmt.Sprint(ValidateStore(s))
		if level, _ := LevelOf(s); level != 5 || !strings.Contains(got, want) {
			t.Errorf("got %s at level %d, want %s at level 5", got, level, want)
		}
	}
}

func TestAMaintenanceDoesNotEndDuringASwitchover(t *testing.T) {
	for switchover, want := range map[string]int{"": 0, "flood": 1} {
		old, ended := maintainedStore(), maintainedStore()
		old.Status.Switchover, ended.Spec.Maintenance = switchover, nil
		if got := ValidateStoreUpdate(ended, old); len(got) != want {
			t.Errorf("with the switchover %q: got %v, want %d errors", switchover, got, want)
		}
	}
}

func TestAStoreIsNotKnownToBeReadyWhileItsPrimaryIsInMaintenance(t *testing.T) {
	for primary, want := range map[string]string{"hz-a": "{Unknown Maintenance", "sh-a": "{True"} {
		s := maintainedStore()
		s.Status.Primary = primary
		if got := fmt.Sprint(storeReady(s)); !strings.HasPrefix(got, want) {
			t.Errorf("with the primary %s: got %s, want %s", primary, got, want)
		}
	}
}
