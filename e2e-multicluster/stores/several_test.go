//go:build e2e

package stores

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process/suite"
)

// movesFirstUnit moves the unit rz01 of the bank to a center, without naming a store.
func (e *estate) movesFirstUnit(name, center string, mode v1alpha1.SwitchoverMode) {
	e.Helper()

	s := &v1alpha1.Switchover{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.SwitchoverSpec{
		Mode:           mode,
		AcceptDataLoss: mode == v1alpha1.SwitchoverDisaster,
		Moves:          []v1alpha1.Move{{Unitization: "customers", Unit: "rz01", ToCenters: []string{center}}},
	}}
	s, err := e.client.Switchovers().Create(e.Context(), s, metav1.CreateOptions{})
	e.must(err)

	e.shows(`: (Approved|Frozen|Fencing)\n`, "switchover", "approve", name, "--plan-hash", s.Status.PlanHash)
	e.shows(`: \w+, Done\n`, "switchover", "explain", name)
}

func TestTwoDatabasesMoveWithTheirUnit(t *testing.T) {
	bank := dev.BankConfig{Driver: v1alpha1.DriverPostgres}
	suite.Need(t, bank.Validate())

	// The bank's Unitization has permits of 5 s, which must outlast an election.
	e := startEstate(t, "async", &bank, func(c *dev.Config) { c.ElectionTimeout = 600 * time.Millisecond })

	var databases []*pair
	for _, store := range e.site.Bank() {
		db := &pair{estate: e, store: store, driver: "pgx"}
		e.succeeds("the first primary takes writes", func() error { return db.exec("hz-a", patience, createNotes) })
		db.write("hz-a", "1")
		databases = append(databases, db)
	}

	e.succeeds("rz01 has both stores", func() error {
		u, err := e.client.Unitizations().Get(e.Context(), "customers", metav1.GetOptions{})
		if err != nil {
			return err
		}

		u.Spec.Units[0].AdditionalStores = []string{"async"}
		_, err = e.client.Unitizations().Update(e.Context(), u, metav1.UpdateOptions{})
		return err
	})

	e.movesFirstUnit("out", "sh-a", v1alpha1.SwitchoverPlanned)
	for _, db := range databases {
		db.write("sh-a", "2")
		if !db.has("sh-a", "1") {
			t.Errorf("%s has lost a write", db.store.Name)
		}
		if db.exec("hz-a", patience, "INSERT INTO notes VALUES (9)") == nil {
			t.Errorf("the old primary of %s takes writes", db.store.Name)
		}
		e.until("the old primary follows", func() bool { return db.has("hz-a", "2") })
	}

	// Only the second store fails.
	e.powerOff("sh-a")
	e.shows(`\(unit\s+rz01\)[^(]*store\s+async:`, "status")

	e.movesFirstUnit("back", "hz-a", v1alpha1.SwitchoverDisaster)
	e.shows("store async may be left at an EARLIER MOMENT", "switchover", "explain", "back")
	for _, db := range databases {
		db.write("hz-a", "3")
		if !db.has("hz-a", "2") {
			t.Errorf("%s has lost a write that was copied", db.store.Name)
		}
	}
}
