package v1alpha1

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestAFailoverThatCannotWorkIsRefusedByField(t *testing.T) {
	for want, edit := range map[string]func(*StoreSpec){
		"spec.failover: Forbidden: nothing would fence":     func(s *StoreSpec) { s.HoldsPermit = false },
		"spec.failover: Forbidden: the store has only one":  func(s *StoreSpec) { s.Members = s.Members[:1] },
		`spec.failover.to[1]: Unsupported value: "x"`:       func(s *StoreSpec) { s.Failover.To = []string{"b", "x"} },
		`spec.failover.to[1]: Duplicate value: "b"`:         func(s *StoreSpec) { s.Failover.To = []string{"b", "b"} },
		`spec.failover.after: Invalid value: "1s"`:          func(s *StoreSpec) { s.Failover.After.Duration = time.Second },
		"spec.failover.withoutStandby: Invalid value: true": func(s *StoreSpec) { s.Failover.WithoutStandby = true },
		"spec.failover.acceptDataLoss: Invalid value: true": func(s *StoreSpec) { s.Failover.AcceptDataLoss = true },
		"spec.failover: Forbidden: needs the driver postgres": func(s *StoreSpec) {
			for i := range s.Members {
				s.Members[i].Postgres, s.Members[i].Webhook = nil, &WebhookDriver{URL: "http://" + s.Members[i].Center + ".test"}
			}
		},
	} {
		store := &Store{
			ObjectMeta: metav1.ObjectMeta{Name: "db"},
			Spec:       StoreSpec{Primary: "a", Replication: ReplicationSynchronous, HoldsPermit: true, Failover: &StoreFailover{}},
		}
		for _, center := range []string{"a", "b", "c"} {
			driver := &DatabaseDriver{Address: center + ".test:1", Keeper: center + ".test:2"}
			store.Spec.Members = append(store.Spec.Members, StoreMember{Center: center, Cluster: center, Postgres: driver})
		}
		DefaultStore(store)
		if level, _ := LevelOf(store); level != FailoverLevel || len(ValidateStore(store)) > 0 {
			t.Fatalf("got level %d and %v, want a valid store of level 6", level, ValidateStore(store))
		}

		edit(&store.Spec)
		if got := ValidateStore(store).ToAggregate(); got == nil || !strings.Contains(got.Error(), want) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
