package feed

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/proto"
)

const snapshotPath, journalPath = "d/c%2Fx.feed", "d/c%2Fx.journal"

// journaled is a set with the feed c/x on a disk in memory.
type journaled struct {
	t    testing.TB
	disk *memFS
	set  *Set
	log  *Log
}

func openJournaled(t testing.TB, disk *memFS) journaled {
	t.Helper()
	set, err := OpenSet("d", Options{FS: disk, Tombstones: TombstonePolicy{MaxCount: 3}})
	if err != nil {
		t.Fatal(err)
	}
	return journaled{t, disk, set, set.Log("c/x")}
}

// sliceSized returns a record with the size of a slice of ten endpoints.
func sliceSized(key, version int) Change {
	return change(fmt.Sprint(key), fmt.Sprintf("%220d", version))
}

func newJournaled(t testing.TB, records int) journaled {
	j := openJournaled(t, newMemFS())
	j.begin(records)
	j.save()
	return j
}

func (j journaled) begin(records int) {
	var whole []Change
	for key := range records {
		whole = append(whole, sliceSized(key, 0))
	}
	j.log.Begin(j.log.Highest().Incarnation+1, whole)
}

// save does one round of Run.
func (j journaled) save() {
	j.t.Helper()
	d := saver{set: j.set, dirty: map[ID]bool{"c/x": true}}
	if err := d.saveAll(toJournal); err != nil && !j.disk.full {
		j.t.Fatal(err)
	}
}

func (j journaled) state() string {
	return fmt.Sprint(j.log.Position(), j.log.Digest(), j.log.Len(), j.log.Label())
}

func (j journaled) afterPowerCut() journaled { return openJournaled(j.t, j.disk.afterPowerCut()) }

// withoutJournal returns what a build of level 4 reads.
func (j journaled) withoutJournal() journaled {
	disk := j.disk.afterPowerCut()
	delete(disk.names, journalPath)
	return openJournaled(j.t, disk)
}

func TestEverySaveSurvivesAPowerCutAndTheJournalIsBounded(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	j := newJournaled(t, 30)
	history, journals := map[string]bool{j.state(): true}, 0
	for step := range 2000 {
		switch rng.IntN(60) {
		case 0:
			j.begin(30)
		case 1:
			j.log.SetLabel(fmt.Sprint(step))
		case 2: // a repair changes records without a new position
			j.log.Restart(j.log.Position(), []Change{change("repaired", strings.Repeat("x", step))})
		case 3:
			j = j.afterPowerCut()
		}
		for range rng.IntN(6) {
			c, to := sliceSized(rng.IntN(40), step), j.log.Position()
			if to.Seq++; rng.IntN(3) == 0 {
				c.Value = nil
			}
			j.log.CommitAt(to, c)
		}
		j.disk.full = rng.IntN(20) == 0
		j.save()
		history[j.state()] = true
		got := j.afterPowerCut()
		consistent(t, got.log)
		if !history[got.state()] || !j.disk.full && (got.state() != j.state() || !maps.Equal(contents(got.log), contents(j.log))) {
			t.Fatalf("step %d: got %s, want %s", step, got.state(), j.state())
		}
		if old := j.withoutJournal().state(); !history[old] {
			t.Fatalf("step %d: the snapshot alone has %s, which never existed", step, old)
		}
		if journal := j.disk.names[journalPath]; journal != nil {
			if journals++; len(journal.data) > len(j.disk.names[snapshotPath].data) {
				t.Fatalf("step %d: the journal is larger than the snapshot", step)
			}
		}
	}
	if journals < 1000 {
		t.Errorf("only %d saves left a journal", journals)
	}
}

func TestADamagedJournalGivesTheLastStateBeforeTheDamage(t *testing.T) {
	j := newJournaled(t, 10)
	var before []string // by the offset of the damage
	for key := range 3 {
		state := j.state()
		j.log.Commit(change("a", fmt.Sprint(key)), gone(fmt.Sprint(key)))
		j.save()
		for len(before) < len(j.disk.names[journalPath].data) {
			before = append(before, state)
		}
	}
	for at, want := range before {
		for name, damage := range map[string]func(*memFile){
			"cut":     func(f *memFile) { f.data = f.data[:at] },
			"changed": func(f *memFile) { f.data[at] ^= 0x80 },
		} {
			disk := j.disk.afterPowerCut()
			damage(disk.names[journalPath])
			got := openJournaled(t, disk)
			if got.state() != want {
				t.Fatalf("%s at %d: got %s, want %s", name, at, got.state(), want)
			}
			got.log.CommitAt(Position{1, 9}, change("later", "1"))
			if got.save(); got.afterPowerCut().state() != got.state() {
				t.Fatalf("%s at %d: the next save is lost", name, at)
			}
		}
	}
}

// A build of level 4 replaces and deletes snapshots, and leaves their journals.
func TestAJournalAppliesOnlyToItsOwnSnapshot(t *testing.T) {
	j := newJournaled(t, 10)
	j.log.Commit(gone("1"))
	j.save()
	old := j.withoutJournal()
	old.log.SetLabel("another cluster")
	old.save()
	old.disk.names[journalPath] = j.disk.names[journalPath]
	if got := openJournaled(t, old.disk).state(); got != old.state() {
		t.Errorf("got %s, want %s", got, old.state())
	}
	delete(old.disk.names, snapshotPath)
	if got := openJournaled(t, old.disk); !got.log.Position().IsZero() || len(old.disk.names) > 0 {
		t.Errorf("without a snapshot: got %s and the files %v", got.state(), old.disk.names)
	}
	if err := j.set.Remove("c/x"); err != nil || j.disk.names[journalPath] != nil {
		t.Errorf("a removal left the journal: %v", err)
	}
}

func TestTheSnapshotCatchesUpAfterTenMinutesAndAtAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJournaled(t, 10)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go j.set.Run(ctx)
		for i, event := range []func(){func() { time.Sleep(journalAge) }, stop} {
			j.log.Commit(sliceSized(i, 1))
			time.Sleep(20 * time.Second)
			if j.afterPowerCut().state() != j.state() || j.withoutJournal().state() == j.state() {
				t.Fatalf("change %d didn't go to the journal", i)
			}
			event()
			synctest.Wait()
			if got := j.withoutJournal().state(); got != j.state() {
				t.Fatalf("change %d: the snapshot has %s, want %s", i, got, j.state())
			}
		}
	})
}

// FuzzJournal reads any bytes as a journal, and as the frame of an entry. The log must stay consistent.
func FuzzJournal(f *testing.F) {
	j := newJournaled(f, 2)
	snapshot, saved := j.disk.names[snapshotPath].data, j.log.stored()
	j.log.Commit(gone("1"), change("a", ""))
	j.save()
	frame, err := proto.Marshal(j.log.changesSince(saved))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(frame)
	f.Add(j.disk.names[journalPath].data)
	f.Fuzz(func(t *testing.T, data []byte) {
		l, err := readSnapshot(bytes.NewReader(snapshot), Options{})
		if err != nil {
			t.Fatal(err)
		}
		d := &onDisk{log: l, sum: xxhash.New()}
		d.Write(snapshot)
		d.replay(data)
		l.applyEntry(data)
		consistent(t, l)
	})
}

// BenchmarkDiskUnderChurn counts the bytes written in a simulated hour with ten changes a second. The floor is the size of
// the changed records, and the peer is a snapshot at each save.
func BenchmarkDiskUnderChurn(b *testing.B) {
	const minutes, interval, changes = 60, 5 * time.Second, 50
	for _, endpoints := range []int{30_000, 300_000} {
		b.Run(fmt.Sprintf("%d endpoints", endpoints), func(b *testing.B) {
			for b.Loop() {
				j, rng := newJournaled(b, endpoints/10), rand.New(rand.NewPCG(1, 2))
				var now time.Duration
				j.set.opts.Now = func() time.Duration { return now }
				snapshot, floor, peer := j.disk.written, 0, 0
				for ; now < minutes*time.Minute; now += interval {
					for range changes {
						c := sliceSized(rng.IntN(endpoints/10), rng.Int())
						j.log.Commit(c)
						floor += len(c.Key) + len(c.Value)
					}
					j.save()
					peer += snapshot
				}
				written := float64(j.disk.written - snapshot)
				b.ReportMetric(written/minutes/1e6, "MB/min")
				b.ReportMetric(written/float64(floor), "x-changes")
				b.ReportMetric(written/float64(peer), "x-snapshots")
			}
		})
	}
}
