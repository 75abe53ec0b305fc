//go:build e2e

package postgres_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/conformance"
)

// backUp returns a base backup that needs the archive, unless further flags say otherwise.
func (w world) backUp(member string, flags ...string) string {
	w.t.Helper()
	m, dir := w.member(member), filepath.Join(w.t.TempDir(), "backup")
	w.run("", "pg_basebackup", append([]string{"--pgdata", dir, "--checkpoint=fast", "--wal-method=none", "--no-sync",
		"--dbname", "postgres://pentad@" + m.Address + "/postgres?sslmode=disable&passfile=" + filepath.Join(m.Dir, "driver", "pgpass")}, flags...)...)
	return dir
}

// expectRestore restores a backup to this moment, as the guide to backups says, and compares it with the primary. The result takes the primary's port.
func (w world) expectRestore(backup, primary string) *conformance.Server {
	w.t.Helper()
	w.write(primary, 1)
	want := w.IDs(primary)
	var now string
	w.Must(w.admin(primary).QueryRow(w.t.Context(), "SELECT now()::text").Scan(&now))
	w.write(primary, 1)
	w.Node(primary).Database.Inspect(w.t.Context(), fence.Task{})
	w.fill(primary, 1)
	w.awaitArchiver(primary)
	for _, m := range w.Members {
		w.halt(m.Name)
	}
	w.Must(os.Remove(filepath.Join(backup, "standby.signal")))
	writeFile(w.t, filepath.Join(backup, "recovery.signal"), "")
	m := w.member(primary)
	_, port, _ := strings.Cut(m.Address, ":")
	server := w.startByHand(w.Node(primary).Server.Log, m.Command[0], "-D", backup, "-p", port, "-c", "archive_mode=off", "-c", "synchronous_standby_names=",
		"-c", "recovery_target_time="+now, "-c", "recovery_target_action=promote")
	w.await(primary, "SELECT NOT pg_is_in_recovery()")
	if got := w.IDs(primary); !slices.Equal(got, want) {
		w.t.Errorf("the restore has the ids %v, want %v", got, want)
	}
	return server
}

// movePlanned is Move with Task.Planned at the target's Open.
func (w world) movePlanned(token uint64, target string) {
	w.t.Helper()
	w.Give(fence.Order{Action: fence.CatchUp, Member: target, Token: token - 1, Position: w.Fence(token - 1)})
	w.Give(fence.Order{Action: fence.Promote, Member: target, Token: token - 1})
	step := fence.Step{Task: w.Task(target, opened(target, token)), Doing: func(string, string) {}}
	step.Planned = true
	w.Must(w.Node(target).Database.Open(w.t.Context(), step))
	w.Give(opened(target, token))
}

// fallBehind makes the archiver of a fail, and writes some segments.
func (w world) fallBehind() {
	w.t.Helper()
	w.alter("a", "archive_library = ''", "archive_command = 'false'")
	w.fill("a", 4)
	w.write("a", 1)
	w.AwaitCopies("a")
}

// recycle makes b remove its old segments.
func (w world) recycle() {
	w.alter("b", "wal_keep_size = 0")
	w.sql("a", "CHECKPOINT")
	w.write("a", 1)
	w.AwaitCopies("a")
	w.sql("b", "CHECKPOINT")
}

func TestARestoreCrossesASwitchoverWithALaggingArchiver(t *testing.T) {
	for name, move := range map[string]func(w world) (primary string){
		"planned": func(w world) string {
			w.alter("b", "restore_command = ''")
			w.expectCheck(w.Task("b", standing), fence.CheckArchive, fence.Yellow, "no restore_command")
			w.expectCheck(w.Task("a", standing), fence.CheckArchive, fence.Yellow, "the archiver fails")
			w.movePlanned(10, "b")
			return "b"
		},
		"archive_library": func(w world) string {
			w.configure(w.t, fmt.Sprintf("archive_command = ''\narchive_library = basic_archive\nbasic_archive.archive_directory = '%s'", w.Archive), "b")
			w.alter("b")
			w.movePlanned(10, "b")
			return "b"
		},
		"recycled at the target": func(w world) string {
			w.recycle()
			w.movePlanned(10, "b")
			return "b"
		},
		"and back": func(w world) string {
			w.movePlanned(10, "b")
			w.awaitArchiver("b")
			w.alter("a", "archive_command = DEFAULT", "restore_command = ''")
			w.expectCheck(w.Task("a", opened("b", 10)), fence.CheckArchive, fence.Yellow, "no restore_command")
			w.movePlanned(20, "a")
			return "a"
		},
		"aborted": func(w world) string {
			w.Give(fence.Order{Action: fence.CatchUp, Member: "b", Token: 10, Position: w.Fence(10)})
			w.Give(fence.Order{Action: fence.Promote, Member: "b", Token: 10})
			w.alter("a", "archive_command = DEFAULT")
			w.Give(fence.Order{Action: fence.Unfence, Member: "a", Token: 11})
			return "a"
		},
		"fenced between copy and mark": func(w world) string {
			wal := filepath.Join(w.member("a").Config.DataDir, "pg_wal")
			waiting, err := filepath.Glob(filepath.Join(wal, "archive_status/*.ready"))
			w.Must(err)
			name := strings.TrimSuffix(filepath.Base(waiting[0]), ".ready")
			writeFile(w.t, filepath.Join(w.Archive, name), readFile(w.t, filepath.Join(wal, name)))
			w.movePlanned(10, "b")
			return "b"
		},
		"disaster": func(w world) string {
			w.halt("a")
			w.Move(10, "b", "b")
			w.expectCheck(w.Task("b", opened("b", 10)), fence.CheckArchive, fence.Green)
			return "b"
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := archiving(t, "a", "b").start(t)
			backup := w.backUp("a")
			w.fallBehind()
			w.expectRestore(backup, move(w))
		})
	}
}

func TestAGapInTheArchiveIsReported(t *testing.T) {
	w := archiving(t, "a", "b").start(t)
	w.expectCheck(w.Task("b", standing), fence.CheckArchive, fence.Green)
	w.alter("b", "archive_command = ''")
	w.expectCheck(w.Task("b", standing), fence.CheckArchive, fence.Red, "this member would not")
	w.alter("b", "archive_command = DEFAULT")
	w.fallBehind()
	w.sql("a", slices.Repeat([]string{"SELECT pg_logical_emit_message(false, '', ''), pg_switch_wal()"}, 64)...)
	w.recycle()
	w.expectCheck(w.Task("b", standing), fence.CheckArchive, fence.Red, "keeps only 0 bytes")
	w.halt("a")
	w.Move(10, "b", "b")
	task, gap := w.Task("b", opened("b", 10)), filepath.Join(w.member("b").Dir, "driver", "archive-gap")
	w.expectCheck(task, fence.CheckArchive, fence.Yellow, "neither the archive nor this member", gap)
	w.Must(os.Remove(gap))
	w.expectCheck(task, fence.CheckArchive, fence.Green)
}

func TestAMemberJoinsFromABackupThatNeedsTheArchive(t *testing.T) {
	w := archiving(t, "a", "b").start(t)
	backup := w.backUp("a")
	w.cutOff("b")
	w.write("a", 1)
	order := w.failOver()
	w.Must(os.RemoveAll(w.member("a").Config.DataDir))
	w.Must(os.Rename(backup, w.member("a").Config.DataDir))
	w.Give(order, "a")
	w.AwaitCopies("b")
	if w.expectLoss("a", 0, "a backup has replaced"); w.did("a", "copy") {
		t.Error("the member needed a whole copy")
	}
}

func TestAnArchiveCommandThatArchivesNothingIsNotGreen(t *testing.T) {
	w := archiving(t, "a", "b").start(t)
	w.alter("b", "archive_command = '/bin/true'")
	w.expectCheck(w.Task("b", standing), fence.CheckArchive, fence.Red, "this member would not")
	w.alter("b", "archive_command = 'cp %p /dev/null'")
	w.expectCheck(w.Task("b", standing), fence.CheckArchive, fence.Yellow, "differs from the primary's")
	w.movePlanned(10, "b")
	task := w.Task("b", opened("b", 10))
	w.fill("b", 1)
	w.expectCheck(task, fence.CheckArchive, fence.Yellow, "restore_command doesn't find")
	w.alter("b", "archive_command = DEFAULT")
	w.await("b", "SELECT current_setting('archive_command') !~ 'null'")
	w.fill("b", 2)
	w.expectCheck(task, fence.CheckArchive, fence.Green)
}

func TestAnotherPartialSegmentInTheArchiveDoesNotStopTheArchiver(t *testing.T) {
	w := archiving(t, "a", "b").start(t)
	w.cutOff("b")
	w.write("a", 1)
	w.Must(w.Node("a").Restart(t.Context()))
	w.Give(standing, "a") // archives its longer part of the segment
	w.awaitArchiver("a")
	w.failOver()
	w.await("b", "SELECT last_failed_wal LIKE '%.partial' FROM pg_stat_archiver")
}

func TestAStandbyCrossesTwoTimelinesThatShareAnArchivedSegment(t *testing.T) {
	w := archiving(t, "a", "b").start(t)
	w.write("a", 1)
	w.AwaitCopies("a")
	w.halt("b")

	for range 2 { // each opening after a crash begins a timeline
		w.halt("a")
		w.Must(w.Node("a").Restart(t.Context()))
		w.Give(opened("a", 0), "a")
	}
	w.write("a", 1)

	w.Give(opened("a", 0), "b")
	w.AwaitCopies("a")
}

func TestAPlannedFenceLetsTheArchiverFinishItsFile(t *testing.T) {
	w := archiving(t, "a", "b").start(t)
	w.Planned = true
	w.awaitArchiver("a")

	marks := t.TempDir()
	w.alter("a", "archive_command = 'touch "+marks+"/%f.begun && sleep 1 && touch "+marks+"/%f.ended'")
	w.fill("a", 3)
	w.await("a", "SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event = 'ArchiveCommand'")
	w.Fence(10)

	begun, _ := filepath.Glob(marks + "/*.begun")
	ended, _ := filepath.Glob(marks + "/*.ended")
	if len(begun) == 0 || len(begun) != len(ended) {
		t.Errorf("the archiver has begun %v, and ended %v", begun, ended)
	}
}
