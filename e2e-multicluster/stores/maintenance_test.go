//go:build e2e

package stores

import (
	"os"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
)

func (e *estate) maintenance(pattern, command string) {
	e.Helper()
	e.shows(pattern, strings.Fields("store maintenance "+command)...)
}

func TestAnAdministratorWorksOnMembersInMaintenance(t *testing.T) {
	for _, driver := range []string{v1alpha1.DriverPostgres, v1alpha1.DriverMySQL} {
		t.Run(driver, func(t *testing.T) {
			p := start(t, dev.BankConfig{Driver: driver, NoPermits: true})
			hz, sh := p.machine("hz-a"), p.machine("sh-a")
			p.maintenance("have confirmed: hz-a, sh-a", "begin pair --reason alice")
			p.shows(`store pair, member sh-a is in maintenance since .*\(alice\)`, "status")
			approval := p.plan("store move pair --to sh-a")
			p.shows("only a Disaster can move the store", append(approval, "--ignore-precheck")...)
			sh.restartWithConnections(222)
			hz.restartWithConnections(222)
			p.write("hz-a", "1")

			// No fuse would end a primary that is started by hand, so the keeper halts it.
			hz.stop()
			writable := append(hz.command, "--read-only=0")
			if hz.postgres {
				writable = hz.command
				p.must(os.RemoveAll(hz.dir + "/data/standby.signal"))
			}
			p.until("the server is halted", p.startIn(hz.dir, writable...))
			if log, _ := os.ReadFile(p.data + "/logs/" + p.keeperOf("hz-a") + ".log"); !strings.Contains(string(log), "started by hand accepts writes") {
				t.Fatal("the server has ended for another reason")
			}
			p.maintenance("The keeper of hz-a is in charge", "end pair --member hz-a")
			p.succeeds("the primary is open again", func() error { return p.exec("hz-a", patience, "INSERT INTO notes VALUES (2)") })

			// The primary fails while the standby runs by hand. The Disaster takes the standby back.
			sh.stop()
			readOnly := sh.command
			if !sh.postgres {
				readOnly = append(readOnly, "--read-only", "--skip-slave-start")
			}
			ended := p.startIn(sh.dir, readOnly...)
			p.shows("Red +sh-a +foreign", "store", "show", "pair")
			p.maintenance("stop that server first", "end pair")
			p.powerOff("hz-a")
			p.moves("store move pair --to sh-a --mode Disaster --without-standby --old-primary PoweredOff")
			p.write("sh-a", "3")
			if !ended() || !p.has("sh-a", "1") || !p.has("sh-a", "2") {
				t.Fatal("the new primary must run under its keeper, and have all acknowledged writes")
			}
			p.powerOn("hz-a")
			p.maintenance("The keeper of sh-a is in charge", "end pair")
			p.awaitGuarantee()
		})
	}
}

func TestAPairTakesWritesDuringTheMaintenanceOfItsStandby(t *testing.T) {
	p := start(t, dev.BankConfig{Driver: v1alpha1.DriverPostgres, NoPermits: true})
	p.maintenance("Writes hang if you stop too many", "begin pair --member sh-a")
	p.moves("store move pair --to hz-a --mode Disaster --without-standby")
	p.write("hz-a", "1")
	p.until("the standby follows", func() bool { return p.has("sh-a", "1") })
	p.shows(`sh-a +maintenance +it is in maintenance since \S+\n`, "store", "show", "pair")
	p.machine("sh-a").stop()
	p.write("hz-a", "2")

	// A Disaster starts the stopped standby, and reports what it lacks.
	p.powerOff("hz-a")
	disaster := p.moves(p.shows("run `pentad (store move pair --to sh-a [^`]*)`", "store", "show", "pair") + " --old-primary PoweredOff")
	p.write("sh-a", "3")
	p.powerOn("hz-a")
	p.shows(`lost: [1-9]\d* transaction`, "switchover", "explain", disaster)
}
