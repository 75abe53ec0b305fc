package vm

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/internal/foundation/system"
)

// twoInstances returns a fleet without checks. Its file has two instances.
func twoInstances(t testing.TB) *fleet {
	f := newFleet(t, "")
	for _, name := range []string{"a", "b"} {
		f.servers[name] = &server{address: "127.0.0.1:" + map[string]string{"a": "7001", "b": "7002"}[name]}
		f.says(name)
	}
	return f
}

func TestAnAtomicReplacementIsTakenWithinMilliseconds(t *testing.T) {
	if !system.Linux {
		t.Skip("without the leases of Linux, every file must settle first")
	}

	f := twoInstances(t)
	f.replace()
	r, _ := startWith(t, f.path, never, func(*Source) {})
	check(t, r.shows(f.is("a", "READY"), f.is("b", "READY")))
	fastest := time.Hour
	const quick = settled // if the code waited, it would wait at least this long
	// The machine may be busy, so one quick result is enough.
	for deadline := time.Now().Add(soon); fastest >= quick && time.Now().Before(deadline); {
		delete(f.lines, "b")
		began := time.Now()
		f.replace()
		check(t, r.shows(f.is("a", "READY")))
		fastest = min(fastest, time.Since(began))
		f.says("b", "state: Draining")
		f.replace()
		check(t, r.shows(f.is("a", "READY"), f.is("b", "DRAINING")))
	}
	t.Logf("removal shown %s after the file was written", fastest)
	if fastest >= quick {
		t.Errorf("a removal was shown after %s, want milliseconds", fastest)
	}
}

func TestAnInPlaceWriteIsTaken(t *testing.T) {
	f := twoInstances(t)
	f.replace()
	r, _ := start(t, f.path, breakage{})
	check(t, r.shows(f.is("a", "READY"), f.is("b", "READY")))
	f.says("b", "state: Draining")
	check(t, os.WriteFile(f.path, []byte(f.text()), 0o600), r.shows(f.is("a", "READY"), f.is("b", "DRAINING")))
	f.says("b")
	check(t, os.WriteFile(f.path, []byte(f.text()), 0o600), r.shows(f.is("a", "READY"), f.is("b", "READY")))
}

// writeSlowly writes the file in place, with a pause after the first instance. The first half is a valid file without b.
func writeSlowly(t testing.TB, f *fleet, pause func()) {
	t.Helper()
	text := f.text()
	half := strings.LastIndex(text, "  - ")
	if _, err := Parse([]byte(text[:half])); err != nil {
		t.Fatalf("the test's half file is no good file: %v", err)
	}
	file, err := os.OpenFile(f.path, os.O_WRONLY|os.O_TRUNC, 0)
	check(t, err)
	_, err = file.WriteString(text[:half])
	check(t, err)
	pause()
	_, err = file.WriteString(text[half:])
	check(t, err, file.Close())
}

func halfFile(t testing.TB, broken breakage) error {
	f := twoInstances(t)
	f.replace()
	r, _ := startWith(t, f.path, poll, func(s *Source) { s.broken, s.patience = broken, time.Hour })
	check(t, r.shows(f.is("a", "READY"), f.is("b", "READY")))
	f.says("a", "state: Draining")
	writeSlowly(t, f, func() {
		if broken == (breakage{}) {
			time.Sleep(300 * time.Millisecond)
			return
		}
		check(t, r.until(soon, "half a file", func() bool { return len(r.dropped) > 0 })) // wait for the effect of the planted bug
	})
	if err := r.shows(f.is("a", "DRAINING"), f.is("b", "READY")); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.dropped) > 0 {
		return fmt.Errorf("half a file was shown: %v were gone for a while", r.dropped)
	}
	return nil
}

func TestAHalfWrittenFileIsNeverShown(t *testing.T) {
	if !system.Linux {
		t.Skip("only Linux reports that a file is open for writing")
	}
	check(t, halfFile(t, breakage{}))
}

func TestABadFileLeavesTheLastGoodOneInForceAndSaysWhy(t *testing.T) {
	f := twoInstances(t)
	f.replace()
	r, _ := start(t, f.path, breakage{})
	check(t, r.shows(f.is("a", "READY"), f.is("b", "READY")), r.complains(""))
	good := f.text()
	for _, bad := range []struct{ text, says string }{
		{"", "the file is empty"},
		{strings.Replace(good, "7002", "0", 1), "services[0].instances[1].ports.p: Invalid value: 0"},
		{strings.Replace(good, "name: a", "nmae: a", 1), "services[0].instances[0].nmae"},
		{good[:len(good)-5], "line"},
	} {
		replaceFile(t, f.path, bad.text)
		check(t, r.complains(bad.says), r.complains(f.path), r.shows(f.is("a", "READY"), f.is("b", "READY")))
	}
	// The content is the same as before the mistake, but the source must report that the problem is over.
	replaceFile(t, f.path, good)
	check(t, r.complains(""), r.shows(f.is("a", "READY"), f.is("b", "READY")))
	delete(f.lines, "a")
	f.replace()
	check(t, r.shows(f.is("b", "READY")))
}

func TestADeletedFileLeavesWhatItSaidInForceUntilItIsBack(t *testing.T) {
	f := twoInstances(t)
	f.replace()
	r, _ := start(t, f.path, breakage{})
	check(t, r.shows(f.is("a", "READY"), f.is("b", "READY")))
	check(t, os.Remove(f.path), r.complains("doesn't exist"), r.shows(f.is("a", "READY"), f.is("b", "READY")))
	delete(f.lines, "b")
	check(t, os.WriteFile(f.path, []byte(f.text()), 0o600), r.complains(""), r.shows(f.is("a", "READY")))
}

func TestAFileThatIsMissingAtTheStartIsNoEmptySet(t *testing.T) {
	check(t, missingAtStart(t, breakage{}))
}

func missingAtStart(t testing.TB, broken breakage) error {
	f := twoInstances(t)
	r, _ := start(t, f.path, broken)
	check(t, r.complains("doesn't exist: write it (services: [] means no services)"))
	replaceFile(t, f.path, "services: [") // a file with a mistake is no answer either
	check(t, r.complains("line 1"))
	r.mu.Lock()
	replaced := r.replaced
	r.mu.Unlock()
	if replaced > 0 {
		return errors.New("something was published before there was a good file")
	}
	f.replace()
	return errors.Join(r.complains(""), r.shows(f.is("a", "READY"), f.is("b", "READY")))
}

func TestAnExplicitEmptyListIsAnEmptySet(t *testing.T) {
	f := twoInstances(t)
	replaceFile(t, f.path, "services: []\n")
	r, _ := start(t, f.path, breakage{})
	check(t, r.shows(), r.complains(""))
	f.replace()
	check(t, r.shows(f.is("a", "READY"), f.is("b", "READY")))
	replaceFile(t, f.path, "services: []\n")
	check(t, r.shows())
	if names := r.services(); len(names) != 0 {
		t.Errorf("services %v stay", names)
	}
}

// The file may be a link to a folder that is replaced beside it, as in a mounted ConfigMap.
func TestALinkThatMovesIsFollowed(t *testing.T) {
	f := twoInstances(t)
	dir := filepath.Dir(f.path)
	check(t, os.Mkdir(filepath.Join(dir, "v1"), 0o700))
	check(t, os.WriteFile(filepath.Join(dir, "v1", "r.yaml"), []byte(f.text()), 0o600))
	check(t, os.Symlink("v1", filepath.Join(dir, "data")), os.Symlink("data/r.yaml", f.path))
	r, _ := startWith(t, f.path, never, func(*Source) {})
	check(t, r.shows(f.is("a", "READY"), f.is("b", "READY")))
	delete(f.lines, "b")
	check(t, os.Mkdir(filepath.Join(dir, "v2"), 0o700), os.WriteFile(filepath.Join(dir, "v2", "r.yaml"), []byte(f.text()), 0o600))
	check(t, os.Symlink("v2", filepath.Join(dir, "data.new")))
	check(t, os.Rename(filepath.Join(dir, "data.new"), filepath.Join(dir, "data")), r.shows(f.is("a", "READY")))
}

func TestAFolderThatIsMadeAnewIsWatchedAgain(t *testing.T) {
	f := twoInstances(t)
	f.path = filepath.Join(filepath.Dir(f.path), "sub", "registry.yaml")
	r, _ := start(t, f.path, breakage{})
	check(t, r.complains("doesn't exist"))
	check(t, os.Mkdir(filepath.Dir(f.path), 0o700))
	f.replace()
	check(t, r.shows(f.is("a", "READY"), f.is("b", "READY"))) // found without an event
	check(t, os.RemoveAll(filepath.Dir(f.path)), r.complains("doesn't exist"))
	check(t, os.Mkdir(filepath.Dir(f.path), 0o700))
	delete(f.lines, "a")
	f.replace()
	check(t, r.shows(f.is("b", "READY")))
}

// A writer that keeps the file open must not delay a change for ever.
func TestAWriterThatNeverClosesIsWaitedForOnlyForAWhile(t *testing.T) {
	f := twoInstances(t)
	f.replace()
	r, _ := start(t, f.path, breakage{})
	check(t, r.shows(f.is("a", "READY"), f.is("b", "READY")))
	f.says("b", "state: Draining")
	file, err := os.OpenFile(f.path, os.O_WRONLY|os.O_TRUNC, 0)
	check(t, err)
	defer file.Close()
	_, err = file.WriteString(f.text())
	check(t, err, r.shows(f.is("a", "READY"), f.is("b", "DRAINING")))
}

func TestTheLogSaysWhenARefusedFileIsGoodAgain(t *testing.T) {
	f := twoInstances(t)
	f.replace()
	var log bytes.Buffer // the test reads it after the source has stopped
	r, stop := startWith(t, f.path, poll, func(s *Source) { s.cfg.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	check(t, r.shows(f.is("a", "READY"), f.is("b", "READY")))
	replaceFile(t, f.path, f.text()+"\nx: y\n")
	check(t, r.complains("x: Invalid value"))
	f.says("b", "state: Draining")
	f.replace()
	check(t, r.shows(f.is("a", "READY"), f.is("b", "DRAINING")))
	stop()
	_, after, refused := strings.Cut(log.String(), "can't use the registry file")
	if !refused || strings.Count(after, "registry file is good again") != 1 {
		t.Errorf("the log says %s", log.String())
	}
}
