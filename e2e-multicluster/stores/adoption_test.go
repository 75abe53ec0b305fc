//go:build e2e

package stores

import (
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/e2e-multicluster/released"
)

const lossyDisaster = "store move pair --to sh-a --mode Disaster --accept-data-loss"

// startAsynchronous starts an asynchronous pair of PostgreSQL servers with holdsPermit.
func startAsynchronous(t *testing.T, keeperBinary string) *pair {
	return startPair(t, dev.BankConfig{Driver: v1alpha1.DriverPostgres, Asynchronous: true, KeeperBinary: keeperBinary})
}

// declareAnew replaces the Store by a new one, about which the log knows nothing.
func (p *pair) declareAnew(spec v1alpha1.StoreSpec) {
	p.must(p.client.Stores().Delete(p.Context(), "pair", metav1.DeleteOptions{}))

	store := &v1alpha1.Store{ObjectMeta: metav1.ObjectMeta{Name: "pair"}, Spec: spec}
	_, err := p.client.Stores().Create(p.Context(), store, metav1.CreateOptions{})
	p.must(err)
}

func (p *pair) setHoldsPermit(value bool) {
	p.succeeds("the Store is edited", func() error {
		store := p.object()
		store.Spec.HoldsPermit = value

		_, err := p.client.Stores().Update(p.Context(), store, metav1.UpdateOptions{})
		return err
	})
}

func TestADisasterOpensNoSecondWriterBesideAPrimaryWithoutAKeeper(t *testing.T) {
	p := startAsynchronous(t, "")

	// Only the standby has a keeper. The primary runs as it did before Pentad.
	hz := p.machine("hz-a")
	p.powerOff("hz-a")
	p.must(os.RemoveAll(hz.dir + "/data/standby.signal"))
	ended := p.startIn(hz.dir, hz.command...)
	p.succeeds("the primary runs by hand", func() error { return p.exec("hz-a", patience, "INSERT INTO notes VALUES (1)") })
	p.declareAnew(p.object().Spec)
	p.shows("Green +sh-a +role", "store", "show", "pair")

	status := p.shows(`(?s).*UNKNOWN whether users can write.*`, "status")
	if !strings.Contains(status, "the adoption is unfinished") || strings.Contains(status, "--mode Disaster") {
		t.Error("status must say that the adoption is unfinished, and suggest no Disaster")
	}
	if out, _ := p.run("doctor"); !strings.Contains(out, "the adoption is unfinished") {
		t.Errorf("doctor must name the store:\n%s", out)
	}

	approval := p.plan(lossyDisaster)
	if out, err := p.run(approval...); err == nil || !strings.Contains(out, "the adoption is unfinished") {
		t.Errorf("the precheck must refuse the Disaster:\n%s", out)
	} else {
		p.shows(`: (Approved|Frozen|Fencing)\n`, append(approval, "--ignore-precheck")...)
	}

	// The permits end and the standby is fenced, but that proves nothing about the primary.
	p.until("the permits have ended", func() bool {
		sw, err := p.client.Switchovers().Get(p.Context(), approval[2], metav1.GetOptions{})
		return err == nil && sw.Status.WaitedOut
	})
	p.shows(`no report from\s+hz-a\s|, Done\n`, "switchover", "explain", approval[2])
	p.write("hz-a", "2")
	if p.exec("sh-a", patience, "INSERT INTO notes VALUES (3)") == nil {
		t.Fatal("both databases take writes")
	}

	// With its keeper, the primary reports the fence, and nothing is lost.
	p.startIn(hz.dir, filepath.Join(filepath.Dir(hz.command[0]), "pg_ctl"), "stop", "-D", "data")
	p.until("the primary has stopped", ended)
	p.powerOn("hz-a")
	p.shows(`, Done\n`, "switchover", "explain", approval[2])
	p.write("sh-a", "3")
	if !p.has("sh-a", "2") {
		t.Error("the new primary lacks the last write of the old one")
	}
}

func TestAnAdoptionCanBeFinishedAfterAnAbortedDisaster(t *testing.T) {
	p := startAsynchronous(t, "")
	hz := p.machine("hz-a")
	stop := hz.restartByHand()
	p.declareAnew(p.object().Spec)
	p.shows("Green +sh-a +role", "store", "show", "pair")

	approval := p.plan(lossyDisaster + " --old-primary PoweredOff")
	p.shows(`: (Approved|Frozen|Fencing)\n`, approval...)
	p.shows(`hz-a\s+still\s+accepts\s+writes`, "switchover", "explain", approval[2])
	p.write("hz-a", "2")
	p.shows("Aborted", "switchover", "abort", approval[2])

	// The primary gets its first keeper only now.
	stop()
	entries, err := os.ReadDir(hz.dir + "/keeper")
	p.must(err)
	for _, entry := range entries {
		p.must(os.RemoveAll(filepath.Join(hz.dir, "keeper", entry.Name())))
	}
	p.powerOn("hz-a")

	p.must(os.WriteFile(filepath.Join(hz.dir, "keeper", p.shows(`create the file \S*(resolved)`, "store", "show", "pair")), nil, 0o600))
	p.succeeds("the primary takes writes", func() error { return p.exec("hz-a", patience, "INSERT INTO notes VALUES (3)") })
	p.awaitHealth()
	if !p.has("hz-a", "2") {
		t.Error("the primary has lost a write")
	}
}

func TestAPermitThatIsTurnedOnLaterCountsOnceAReleasedKeeperHoldsIt(t *testing.T) {
	p := startAsynchronous(t, released.Binary(t))

	p.setHoldsPermit(false)
	p.powerOff("hz-a")
	p.setHoldsPermit(true)
	p.shows("--old-primary PoweredOff", "status")
	if got := p.object().Status.Unproven; got != v1alpha1.UnprovenPermit {
		t.Fatalf("got status.unproven %q, want Permit", got)
	}

	p.powerOn("hz-a")
	p.until("the permit is recorded", func() bool { return p.object().Status.Unproven == "" })
	p.awaitHealth()

	p.powerOff("hz-a")
	p.moves(lossyDisaster)
	p.write("sh-a", "1")
}

func TestAStoreIsSynchronousOnlyOnceItsCommitsWait(t *testing.T) {
	p := startAsynchronous(t, "")

	spec := p.object().Spec
	spec.Replication = v1alpha1.ReplicationSynchronous
	p.declareAnew(spec)
	p.shows("commits wait for 0 standbys", "store", "show", "pair")

	out, err := p.run(strings.Fields("store move pair --to sh-a --mode Disaster --without-standby")...)
	if err == nil || !strings.Contains(out, "--accept-data-loss") {
		t.Fatalf("a Disaster must need acceptDataLoss:\n%s", out)
	}

	admin, err := sql.Open(p.driver, p.store.Member("hz-a").AdminDSN)
	p.must(err)
	defer admin.Close()

	for _, statement := range []string{"ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()"} {
		_, err = admin.Exec(statement)
		p.must(err)
	}
	p.awaitGuarantee()
}
