package v1alpha1

import (
	"iter"
	"slices"
	"strings"
	"testing"
)

func databaseIn(replication StoreReplication, centers ...string) *Store {
	s := &Store{Spec: StoreSpec{Primary: centers[0], Replication: replication}, Status: StoreStatus{Primary: centers[0]}}
	s.Name = "orders"
	for _, center := range centers {
		s.Spec.Members = append(s.Spec.Members, StoreMember{Center: center, Postgres: &DatabaseDriver{}})
	}
	return s
}

// withLoneStore adds a Store that no unit uses to a Lookup.
type withLoneStore struct{ Lookup }

func (withLoneStore) Stores() iter.Seq[*Store] {
	return slices.Values([]*Store{databaseIn(ReplicationAsynchronous, "hz-a", "sh-a")})
}

func TestWarningsAboutStores(t *testing.T) {
	trio := databaseIn(ReplicationSynchronous, "hz-a", "hz-b", "sh-a")
	leaving := func(region string, stores ...StoreTarget) *Switchover {
		return &Switchover{Spec: SwitchoverSpec{Mode: SwitchoverDisaster, Evacuate: &Evacuation{Region: region}, Stores: stores}}
	}
	for name, c := range map[string]struct {
		object, old Object
		want        string // empty: no warning
	}{
		"a synchronous pair":   {databaseIn(ReplicationSynchronous, "hz-a", "sh-a"), nil, "each commit needs all 2 members"},
		"an asynchronous pair": {databaseIn(ReplicationAsynchronous, "hz-a", "sh-a"), nil, ""},
		"three members":        {trio, trio, ""},
		"made synchronous":     {trio, databaseIn(ReplicationAsynchronous, "hz-a", "hz-b", "sh-a"), "until the standbys have caught up"},
		"a store stays behind": {leaving("hangzhou"), nil, `store "orders" has its primary in hz-a and stays there`},
		"the store moves too":  {leaving("hangzhou", StoreTarget{"orders", "sh-a"}), nil, ""},
		"another region":       {leaving("shanghai"), nil, ""},
	} {
		got := strings.Join(Warnings(c.object, c.old, withLoneStore{estate()}, nil), "; ")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestTheFieldsForSingleStoresAreValidatedAndNeedLevel5(t *testing.T) {
	for want, spec := range map[string]SwitchoverSpec{
		"":                                   {Mode: SwitchoverDisaster, Stores: []StoreTarget{{"orders", "sh-a"}}, WithoutStandby: []string{"orders"}},
		"spec.withoutStandby: Forbidden":     {Mode: SwitchoverPlanned, Stores: []StoreTarget{{"orders", "sh-a"}}, WithoutStandby: []string{"orders"}},
		"spec.withoutStandby[1]: Duplicate":  {Mode: SwitchoverDisaster, ReturnToBaseline: true, WithoutStandby: []string{"orders", "orders"}},
		"spec.stores[1].store: Duplicate":    {Mode: SwitchoverPlanned, Stores: []StoreTarget{{"orders", "sh-a"}, {"orders", "hz-a"}}},
		"spec.stores[0].toPrimary: Required": {Mode: SwitchoverPlanned, Stores: []StoreTarget{{Store: "orders"}}},
		"spec.stores: Too many":              {Mode: SwitchoverPlanned, Stores: make([]StoreTarget, MaxSwitchoverStores+1)},
	} {
		s := &Switchover{Spec: spec}
		s.Name = "x"
		got := ""
		if errs := ValidateSwitchover(s); len(errs) > 0 {
			got = errs[0].Error()
		}
		if level, _ := LevelOf(s); level != 5 || (got == "") != (want == "") || !strings.HasPrefix(got, want) {
			t.Errorf("got %q at level %d, want %q at level 5", got, level, want)
		}
	}
}
