package relay

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process"
)

// TestOlderBuildsCannotUseADataFolderThatTheyWouldMisread checks that an older build of the relay can't start on a data folder that it would
// misread, after the level of the estate has risen.
func TestOlderBuildsCannotUseADataFolderThatTheyWouldMisread(t *testing.T) {
	path := t.TempDir()
	dir, err := process.OpenDataDir(path, "relay vm/one")
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	h := newHeld(t)
	h.late.Store(true) // the folder also stores feeds that arrive before the catalog is complete
	relay := &Relay{dir: dir, log: slog.New(slog.DiscardHandler)}
	runWith(t, discovery.Config{Feeds: h, Level: relay.applyLevel})
	version := func() string {
		said, err := os.ReadFile(filepath.Join(path, "VERSION"))
		if err != nil {
			t.Fatal(err)
		}
		number, _, _ := strings.Cut(string(said), " ")
		return number
	}
	if got := version(); got != "1" {
		t.Errorf("before the relay knows the level of the estate, the folder has version %s", got)
	}
	value, err := model.Encode(&modelpb.Level{Level: level.Known})
	_, commit := intentLog(t, h).Commit(feed.Change{Kind: model.KindLevel, Key: model.LevelKey, Value: value})
	if err := errors.Join(err, commit); err != nil {
		t.Fatal(err)
	}
	eventually(t, fmt.Sprint(level.Known), version)
	if level.Known != process.NewestVersion {
		t.Errorf("this build supports level %d of the estate, and data folders up to version %d: they must be the same", level.Known, process.NewestVersion)
	}
}
