package server

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/switchover"
)

// declareLikeDB declares another store with the same centers as db, and returns its members.
func (u *units) declareLikeDB(name string) map[string]*member {
	db, err := u.api.Stores().Get(u.t.Context(), "db", metav1.GetOptions{})
	check(u.t, err)

	members := map[string]*member{}
	for _, m := range db.Spec.Members {
		address := loopback.Address(u.t)
		members[m.Center] = newMember(u.t, address, name, m.Center, m.Center == db.Spec.Primary)
		m.Webhook.URL = "http://" + address + "/fence"
	}

	create(u.t, u.api.Stores(), &v1alpha1.Store{ObjectMeta: named(name), Spec: db.Spec})
	return members
}

func TestASwitchoverWaitsForEveryStoreOfAUnit(t *testing.T) {
	t.Parallel()
	u := newUnits(t, 3, unitsOptions{})
	pay := u.declareLikeDB("pay")
	eventually(t, "level of additionalStores", patient, func() bool {
		return u.servers[u.leader()].machine.Level() >= v1alpha1.LevelOfFields(v1alpha1.KindUnitization)
	})

	movePay := func(center string) {
		u.begin(center, v1alpha1.SwitchoverSpec{
			Mode:   v1alpha1.SwitchoverPlanned,
			Stores: []v1alpha1.StoreTarget{{Store: "pay", ToPrimary: center}},
		})
		u.reaches(center, switchover.PhaseDone, patient)
	}

	// The store joins the unit with a token above the epoch of the unit's shards.
	movePay("sz-a")
	eventually(t, "update of the unit", patient, func() bool {
		o, err := u.api.Unitizations().Get(t.Context(), "users", metav1.GetOptions{})
		check(t, err)

		o.Spec.Units[0].AdditionalStores = []string{"pay"}
		_, err = u.api.Unitizations().Update(t.Context(), o, metav1.UpdateOptions{})
		return err == nil
	})
	if r, _ := u.state().MapAt("users", 0); r.Since < u.state().Stores["pay"].Token {
		t.Errorf("pay refuses the writes of %+v", r)
	}

	movePay("hz-a")
	if len(u.read("hz-a").Status.Plan) != 1 || u.members["hz-a"].called(fence.Fence) > 0 {
		t.Error("a move of pay must freeze the unit's shards, and leave db open")
	}

	w := u.write()
	w.flows(0, "rz01.hz-a")

	pay["sh-a"].hold(fence.CatchUp)
	u.begin("out", evacuate(v1alpha1.SwitchoverPlanned, "hz-a"))
	u.reaches("out", switchover.PhaseCatchingUp, patient)
	eventually(t, "wait for pay alone", patient, func() bool {
		waiting := u.explain("out").Waiting
		return strings.Contains(waiting, "store pay") && !strings.Contains(waiting, "store db")
	})
	if u.members["sh-a"].called(fence.Promote) > 0 {
		t.Error("db was promoted before pay had caught up")
	}

	pay["sh-a"].let(fence.CatchUp)
	u.reaches("out", switchover.PhaseDone, patient)
	w.flows(0, "rz01.sh-a")
	w.stop()

	check(t, apart(w.all(), true))
	for name, members := range map[string]map[string]*member{"db": u.members, "pay": pay} {
		check(t, oneOpen(members))
		if !members["sh-a"].takes() {
			t.Errorf("%s takes no writes in sh-a", name)
		}
	}
}
