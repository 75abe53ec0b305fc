package postgres

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

func TestTheFilterAdmitsOnlyTheStoresOwnSegments(t *testing.T) {
	dir := filepath.Join(t.TempDir(), `it's 100%f "$odd"`)
	d := &Driver{site: fence.Site{Folder: dir}}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	expect := func(name string, admitted bool) {
		t.Helper()
		cmd := exec.Command("/bin/sh", "-c", strings.NewReplacer("%%", "%", "%f", name, "%p", "path", "%r", "oldest").Replace(d.restoreCommand()))
		cmd.Dir = dir
		want, status := "", 1
		if admitted {
			want, status = name+" path oldest %f\n", 0
		}
		if got, err := cmd.CombinedOutput(); string(got) != want || cmd.ProcessState.ExitCode() != status {
			t.Errorf("%s: got %q (%v), want %q and the status %d", name, got, err, want, status)
		}
	}
	must(os.MkdirAll(filepath.Join(dir, walFolder), 0o700))
	must(writeIfChanged(d.ownFile(commandName), commandScript(`echo '%f' "%p" %r %%f`)))
	w := &wal{spans: []span{{9, 0}, {10, 0x1_0200_0100}}, end: 0x1_0500_0000, segmentSize: 16 << 20}
	must(d.admitArchive(w, false))
	expect("0000000900000000000000FF", true)
	expect("000000090000000100000001", true)
	expect("000000090000000100000002", false)
	expect("0000000A0000000100000004", true)
	expect("0000000A0000000100000005", false)
	expect("0000000B.history", false)
	must(d.admitArchive(w, true))
	expect("0000000A0000000100000007", true)
	must(writeIfChanged(filepath.Join(dir, walFolder, historyName(11)), "9\t1/2000100\treason\n\n10\t1/7000028\treason\n"))
	expect("0000000A0000000100000007", false)
	expect("0000000B0000000100000007", true)
	must(d.blockArchive())
	expect("0000000B0000000100000007", false)
}

func TestTheBacklogHasNoLostOrUnfinishedSegment(t *testing.T) {
	w := &wal{spans: []span{{1, 0}, {2, 0x200100}}, end: 0x400100, segmentSize: 1 << 20}
	got := backlog(w, []string{
		"000000010000000000000001.done", "000000010000000000000002.ready", "000000010000000000000002.partial.ready", "00000002.history.ready",
		"000000020000000000000002.ready", "000000020000000000000004.ready", "00000003.history.ready", "../postgresql.conf.ready",
	})
	want := []string{"000000010000000000000002.partial", "00000002.history", "000000020000000000000002", "000000020000000000000003"}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestASegmentNameIsReadAsItWasWritten(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	for range 500 {
		w := wal{segmentSize: 1 << (20 + random.IntN(11))}
		timeline, at := random.Uint32(), lsn(random.Uint64())
		name := w.segmentName(timeline, at)
		if got, start := parseWALName(name, w.segmentSize); got != timeline || start != w.segmentStart(at) {
			t.Fatalf("%s: got %d and %s, want %d and %s", name, got, start, timeline, w.segmentStart(at))
		}
	}
}

func FuzzParseWALName(f *testing.F) {
	f.Add("000000010000000000000002.00000028.backup")
	f.Fuzz(func(t *testing.T, name string) {
		if timeline, _ := parseWALName(name, 1<<20); timeline != 0 && (name[:8] != historyName(timeline)[:8] || strings.ContainsAny(name, "/ \n'$")) {
			t.Fatalf("%q has the timeline %d", name, timeline)
		}
	})
}
