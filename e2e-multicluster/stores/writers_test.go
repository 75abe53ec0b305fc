//go:build e2e

package stores

import (
	"database/sql"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
)

// restartByHand replaces the keeper of a primary that is known to hold a permit by a server that takes writes without one.
// The function stops that server.
func (m machine) restartByHand() (stop func()) {
	m.until("the permit is recorded", func() bool { return m.object().Status.Unproven == "" })

	m.powerOff(m.center)
	m.must(os.RemoveAll(m.dir + "/data/standby.signal"))

	command := m.command
	if !m.postgres {
		command = append(slices.Clone(command), "--read-only=0")
	}
	ended := m.startIn(m.dir, command...)
	m.succeeds("the primary runs by hand", func() error { return m.exec(m.center, patience, "INSERT INTO notes VALUES (1)") })

	return func() {
		if m.postgres {
			m.startIn(m.dir, filepath.Join(filepath.Dir(m.command[0]), "pg_ctl"), "stop", "-D", "data")
		} else {
			m.administer("SHUTDOWN")
		}
		m.until("the old primary has stopped", ended)
	}
}

// The precheck needs some seconds to notice such a primary, and an operator may ignore it.
func TestADisasterWaitsWhileTheOldPrimaryTakesWritesWithoutItsPermit(t *testing.T) {
	for name, driver := range map[string]string{"PostgreSQL": v1alpha1.DriverPostgres, "MariaDB": v1alpha1.DriverMySQL} {
		t.Run(name, func(t *testing.T) {
			p := startPair(t, dev.BankConfig{Driver: driver, Asynchronous: true})
			stop := p.machine("hz-a").restartByHand()

			approval := p.plan(lossyDisaster)
			p.shows(`: (Approved|Frozen|Fencing)\n`, append(approval, "--ignore-precheck")...)
			p.shows(`hz-a\s+still\s+accepts\s+writes|, Done\n`, "switchover", "explain", approval[2])

			p.write("hz-a", "2")
			if p.exec("sh-a", patience, "INSERT INTO notes VALUES (3)") == nil {
				t.Fatal("both databases take writes")
			}

			// The estate's proxy accepts connections for a stopped server, so only the keeper can show that it is closed.
			stop()
			p.shows(`doesn't\s+answer\s+now`, "switchover", "explain", approval[2])
			p.powerOn("hz-a")
			p.shows(`, Done\n`, "switchover", "explain", approval[2])
			p.write("sh-a", "3")
		})
	}
}

func TestOnlyBreakGlassOpensAWriterBesideAPrimaryThatWasStartedByHand(t *testing.T) {
	p := startAsynchronous(t, "")
	stop := p.machine("hz-a").restartByHand()

	if status := p.shows(`(?s).*as\s+seen\s+from.*`, "status"); strings.Contains(status, "--mode Disaster") {
		t.Errorf("status must suggest no Disaster:\n%s", status)
	}

	approval := p.plan(lossyDisaster)
	if out, err := p.run(approval...); err == nil || !strings.Contains(out, "unable to close it") {
		t.Fatalf("the precheck must refuse the Disaster:\n%s", out)
	}

	p.shows(`: (Approved|Frozen|Fencing)\n`, append(p.plan(lossyDisaster+" --old-primary BreakGlass"), "--ignore-precheck")...)
	p.shows(`(?s)DATA AT RISK.*TWO WRITERS`, "status")
	p.shows("Red .*writers", "store", "show", "pair")
	if out, err := p.run("doctor"); err == nil || !strings.Contains(out, "TWO WRITERS") {
		t.Errorf("doctor must fail:\n%s", out)
	}

	stop()
}

func TestAStoreIsDegradedWhileASettingUndoesItsOrder(t *testing.T) {
	p := startAsynchronous(t, "")
	p.succeeds("the Store is edited", func() error {
		store := p.object()
		store.Spec.Replication = v1alpha1.ReplicationSynchronous

		_, err := p.client.Stores().Update(p.Context(), store, metav1.UpdateOptions{})
		return err
	})
	p.awaitGuarantee()
	p.moves("store move pair --to sh-a")
	p.awaitHealth()

	admin, err := sql.Open(p.driver, p.store.Member("sh-a").AdminDSN)
	p.must(err)
	defer admin.Close()

	waitFor := func(names string) {
		for _, statement := range []string{"ALTER SYSTEM SET synchronous_standby_names = " + names, "SELECT pg_reload_conf()"} {
			_, err = admin.Exec(statement)
			p.must(err)
		}
	}

	p.maintenance("have confirmed", "begin pair --member sh-a") // otherwise the keeper puts the setting back
	waitFor("''")
	p.until("the store is degraded", func() bool { return p.object().Status.Degraded != "" })
	out, err := p.run(strings.Fields("store move pair --to hz-a --mode Disaster --without-standby")...)
	if err == nil || !strings.Contains(out, "--accept-data-loss") {
		t.Fatalf("a Disaster must need acceptDataLoss:\n%s", out)
	}

	waitFor("'*'")
	p.maintenance("is in charge", "end pair")
	p.awaitGuarantee()
}
