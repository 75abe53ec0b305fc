//go:build e2e

package patroni

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

var openA = fence.Order{Action: fence.Open, Member: "a"}

// want waits until Inspect has such a check, while a is the primary.
func (s *site) want(name string, light fence.Light, finding string) {
	s.t.Helper()
	eventually(s.t, func() error { return s.has(openA, name, light, finding) })
}

// move moves the primary as planned. It uses three tokens.
func move(from, to *site, token uint64) {
	from.t.Helper()
	to.obey(fence.Fence, "", token, none)
	to.obey(fence.CatchUp, to.name, token, from.obey(fence.Fence, "", token, none))
	to.obey(fence.Promote, to.name, token+1, none)
	to.obey(fence.Open, to.name, token+2, none)
	from.obey(fence.Open, to.name, token+2, none)
}

// run runs a command in the site's directory.
func (s *site) run(program string, args ...string) {
	s.t.Helper()
	if output, err := s.command(program, args...).CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v: %s", program, err, output)
	}
}

// archive is a directory with WAL that all sites share. A site stops archiving while its directory has the file stall.
type archive struct{ dir, mode string }

func (a *archive) use(s *site) {
	if a.dir == "" {
		a.dir = filepath.Join(s.dir, "archive")
		s.run("mkdir", a.dir)
	}
	s.parameters["archive_mode"] = a.mode
	s.parameters["archive_command"] = fmt.Sprintf("test ! -e ../stall && cp %%p ../next && mv ../next %s/%%f", a.dir)
	s.local["recovery_conf"] = block{"restore_command": fmt.Sprintf("cp %s/%%f %%p", a.dir)}
}

// await ends the primary's segment, and waits until the archive has it.
func (a *archive) await(primary *site) {
	var name string
	must(primary.t, primary.exec("SELECT pg_walfile_name(pg_switch_wal() - 1)", &name))
	eventually(primary.t, func() error { _, err := os.Stat(filepath.Join(a.dir, name)); return err })
}

// An old primary that reads the archive at its restart replays the new timeline instead of its own last commits, or doesn't start at all.
func TestAnOldPrimaryIsCountedBeforeItReadsASharedArchive(t *testing.T) {
	t.Parallel()
	for name, sql := range map[string]string{"without a checkpoint": "SELECT", "with a checkpoint": "CHECKPOINT"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shared := &archive{mode: "on"}
			a, b := startDiverged(t, func(a *site) { must(t, a.exec(sql)) }, shared.use)
			shared.await(b)
			a.obey(fence.Open, "b", 4, none)
			a.wantLost(2)
			a.wantWrites("1 10")
		})
	}
}

// Patroni restarts a crashed primary with the archive before the keeper can act. That server never starts, so nothing can count its commits.
func TestACrashedPrimaryThatHasReadASharedArchiveIsRewoundWithAnUnknownLoss(t *testing.T) {
	t.Parallel()
	shared := &archive{mode: "on"}
	a, b := startDiverged(t, (*site).kill, shared.use)
	shared.await(b)
	a.start()
	eventually(t, func() error {
		_, err := os.Stat(filepath.Join(a.dir, "data", "pg_wal", "00000002.history"))
		return err
	})
	a.obey(fence.Open, "b", 4, none)
	a.wantWrites("1 10")
	if len(a.losses) == 0 || slices.ContainsFunc(a.losses, func(l fence.Loss) bool { return l.Uncounted == "" }) {
		t.Errorf("got the losses %+v, want an unknown one", a.losses)
	}
}

// An older copy of the data directory stands for a node that lags, and wins a failover inside its cluster.
func TestALossBeforeTheForkIsNotTakenForNothing(t *testing.T) {
	t.Parallel()
	a, b := startAdopted(t)
	a.kill()
	a.run("cp", "-a", "data", "lagging")
	a.start()
	eventually(t, func() error { return a.exec("CREATE TABLE filler AS SELECT generate_series(1, 20000)") })
	must(t, a.write(1))
	b.wantWrites("1")
	position := b.obey(fence.Fence, "", 2, none)
	a.kill()
	a.run("sh", "-c", "rm -r data && mv lagging data")
	a.start()
	eventually(t, func() error { return a.write(2) })
	b.obey(fence.Promote, "b", 3, none)
	b.obey(fence.Open, "b", 4, none)
	if own := a.obey(fence.Fence, "", 4, none); own.Compare(position) >= 0 {
		t.Fatalf("the old primary is at %s, want it before %s", own, position)
	}
	target, _ := a.step(openB).Target()
	must(t, a.driver.leave(t.Context(), a.step(openB), target))
	if len(a.losses) != 1 || a.losses[0].Uncounted == "" {
		t.Errorf("got the losses %+v, want an unknown one", a.losses)
	}
}

func TestWithoutWalinspectAPlannedMoveStillProvesThatNothingIsLost(t *testing.T) {
	t.Parallel()
	a, b := startAdopted(t)
	must(t, errors.Join(a.exec("DROP EXTENSION pg_walinspect"), a.write(1)))
	move(a, b, 2)
	if want := []fence.Loss{{}}; !slices.Equal(a.losses, want) {
		t.Errorf("got the losses %+v, want %+v", a.losses, want)
	}
}

func TestALongReadAtTheStandbyIsRedAndDoesNotHoldUpAMove(t *testing.T) {
	t.Parallel()
	a, b := startAdopted(t, func(s *site) {
		s.parameters["max_standby_streaming_delay"], s.parameters["max_standby_archive_delay"] = -1, -1
	})
	b.wantWrites("")
	reader, err := b.connect(t.Context())
	must(t, err)
	defer reader.Close(t.Context())
	_, err = reader.Exec(t.Context(), "BEGIN; TABLE writes")
	must(t, err)
	must(t, errors.Join(a.exec("ALTER TABLE writes ADD note text"), a.write(1)))
	b.want(fence.CheckConflicts, fence.Red, "replay waits")
	move(a, b, 2)
	b.wantWrites("1")
}

// useUpConnections connects as an ordinary role until the server refuses.
func (s *site) useUpConnections() {
	app := &databases{cfg: s.driver.db.cfg}
	app.cfg.User = "app"
	eventually(s.t, func() error {
		for {
			conn, err := app.connect(s.t.Context(), server{address: s.database})
			if err != nil {
				return contains(err, "53300")
			}
			s.t.Cleanup(func() { _ = conn.Close(s.t.Context()) })
		}
	})
}

func TestUsedUpConnectionsAreRedAndDoNotStopADisaster(t *testing.T) {
	t.Parallel()
	a, b := startAdopted(t, func(s *site) { s.parameters["max_connections"] = 25 })
	must(t, a.exec("CREATE ROLE app LOGIN PASSWORD '"+password+"'"))
	b.want(fence.CheckConnections, fence.Green, "are free")
	b.useUpConnections()
	b.want(fence.CheckConnections, fence.Red, "no connection")
	b.want(fence.CheckServer, fence.Green, "")
	a.kill()
	b.obey(fence.Fence, "", 2, none)
	b.obey(fence.Promote, "b", 3, none)
	b.obey(fence.Open, "b", 4, none)
	must(t, b.write(1))
}

func TestAReadOnlyDefaultIsRed(t *testing.T) {
	t.Parallel()
	_, b := startAdopted(t)
	must(t, errors.Join(b.exec("ALTER SYSTEM SET default_transaction_read_only = on"), b.exec("SELECT pg_reload_conf()")))
	b.want(fence.CheckConnections, fence.Red, "default_transaction_read_only")
}

func TestAnArchiverThatIsBehindIsRedAndStandbysThatArchiveFillTheGap(t *testing.T) {
	t.Parallel()
	shared := &archive{mode: "always"}
	a, b := startAdopted(t, shared.use)
	a.want(fence.CheckArchive, fence.Green, "")
	a.run("touch", "stall")
	var names []string
	for id := range 5 {
		var name string
		must(t, errors.Join(a.write(id), a.exec("SELECT pg_walfile_name(pg_switch_wal() - 1)", &name)))
		names = append(names, name)
	}
	a.want(fence.CheckArchive, fence.Red, "wait for the archiver")
	move(a, b, 2)
	for _, name := range append(names, "00000002.history") {
		eventually(t, func() error { _, err := os.Stat(filepath.Join(shared.dir, name)); return err })
	}
}

// debianLayout keeps the configuration files outside the data directory.
func debianLayout(s *site) {
	s.run("sh", "-c", `mkdir etc && touch etc/pg_hba.conf etc/pg_ident.conf && echo "data_directory = '$PWD/data'" > etc/postgresql.conf`)
	s.local["config_dir"] = filepath.Join(s.dir, "etc")
}

// dropConfiguration removes the files that initdb has left in the data directory, as Debian's pg_createcluster does.
func (s *site) dropConfiguration() {
	s.run("sh", "-c", "rm -f data/postgresql.conf* data/postgresql.base.conf* data/pg_hba.conf* data/pg_ident.conf*")
}

func TestWithDebiansLayoutAtAllMembersARewindAndANewCopyWork(t *testing.T) {
	t.Parallel()
	a, b := startDiverged(t, func(*site) {}, debianLayout)
	a.dropConfiguration()
	b.dropConfiguration()
	a.obey(fence.Open, "b", 4, none)
	a.wantWrites("1 10")
	must(t, a.has(openB, fence.CheckSettings, fence.Green, ""))
	a.kill()
	a.reset(b)
	a.start()
	a.wantWrites("1 10")
}

func TestInspectNamesWhatAMoveWouldBreak(t *testing.T) {
	t.Parallel()
	a, b := startAdopted(t, (&archive{mode: "on"}).use, func(s *site) {
		if s.parameters["wal_level"] = "logical"; s.name == "b" {
			s.parameters["max_connections"] = 120
			debianLayout(s)
		}
	})
	must(t, errors.Join(a.exec("CREATE UNLOGGED TABLE cache ()"), a.exec("SELECT pg_create_logical_replication_slot('changes', 'pgoutput')")))
	a.want(fence.CheckUnlogged, fence.Yellow, "public.cache")
	a.want(fence.CheckSlots, fence.Yellow, "changes")
	a.want(fence.CheckArchive, fence.Yellow, "archive_mode = on")
	b.want(fence.CheckFolder, fence.Yellow, "won't start after a rewind")
	for s, want := range map[*site]string{a: "100", b: "120"} {
		if got := s.driver.Inspect(t.Context(), fence.Task{}).Settings; got["max_connections"] != want || got["archive_mode"] != "on" {
			t.Errorf("%s: got the settings %v, want max_connections = %s and an archive", s.name, got, want)
		}
	}
	a.configure(block{"postgresql": block{"parameters": block{"max_connections": 120}}})
	a.want(fence.CheckSettings, fence.Yellow, "pending restart")
	must(t, a.exec("ALTER ROLE pentad PASSWORD 'another'"))
	a.want(fence.CheckPrivileges, fence.Red, "can't log in again")
}

func TestAServerWithoutHintsAndChecksumsIsNotGreen(t *testing.T) {
	t.Parallel()
	a, _ := startAdopted(t, func(s *site) { s.parameters["wal_log_hints"] = "off" })
	var rewinds bool // Patroni 3.0 ignores the parameter, and initdb of PostgreSQL 18 turns checksums on
	must(t, a.exec("SELECT current_setting('wal_log_hints')::bool OR current_setting('data_checksums')::bool", &rewinds))
	if rewinds {
		a.want(fence.CheckSettings, fence.Green, "can rewind")
	} else {
		a.want(fence.CheckSettings, fence.Yellow, "neither data checksums nor wal_log_hints")
	}
}
