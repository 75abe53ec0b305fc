//go:build e2e

package stores

import (
	"os"
	"os/exec"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
)

// The steps are those of docs/guides/connect/stores/mariadb.md.
func TestAnErrantMemberIsCopiedAnewAndAParameterChanges(t *testing.T) {
	p := start(t, dev.BankConfig{Driver: v1alpha1.DriverMySQL, NoPermits: true})
	copyAnew := func(replica, primary, id string) {
		p.has(replica, id) // it waits for the table
		m := p.machine(replica)
		m.administer("FLUSH PRIVILEGES")
		p.write(primary, id)
		p.shows("Red +"+replica+" +errant", "store", "show", "pair")
		p.until("the errant member has applied the write", func() bool { return p.has(replica, id) })
		p.powerOff(replica)
		p.must(exec.Command("find", m.dir+"/data", "-mindepth", "1", "-delete").Run())
		p.powerOn(replica)
		p.shows("Green +"+replica+" +errant", "store", "show", "pair")
		if !p.has(replica, id) {
			t.Fatalf("the copy at %s lacks a write", replica)
		}
	}
	changeParameter := func(center string) {
		path := p.machine(center).dir + "/my.cnf"
		text, err := os.ReadFile(path)
		p.must(err)
		p.must(os.WriteFile(path, append(text, "back_log = 77\n"...), 0o600))
		p.powerOff(center)
		p.powerOn(center)
		db, got := p.open(center), 0
		defer db.Close()
		p.until(center+" has the new parameter", func() bool { return db.QueryRow("SELECT @@back_log").Scan(&got) == nil && got == 77 })
	}
	copyAnew("sh-a", "hz-a", "1")
	changeParameter("sh-a")
	p.shows("lost: nothing", "switchover", "explain", p.moves("store move pair --to sh-a"))
	changeParameter("hz-a")
	copyAnew("hz-a", "sh-a", "2")
	p.awaitHealth()
}
