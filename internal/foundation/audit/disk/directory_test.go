package disk

import (
	"os"
	"strings"
	"testing"

	"pentad.dev/pentad/internal/foundation/audit"
)

func TestFilesAreBoundedAndContinueAfterACrash(t *testing.T) {
	d, trail := &Directory{Path: t.TempDir(), Keep: 20}, audit.Trail{}
	grow := func(n int, wantSkipped uint64) {
		t.Helper()
		for range n { // a file holds 4 of these, and the trail 63
			trail = trail.Append(audit.Record{Position: audit.Position{Incarnation: 1}, Reason: strings.Repeat("x", FileSize/4)})
		}
		if copied, skipped, err := d.Copy(trail); err != nil || copied != trail.Last().Sequence || skipped != wantSkipped {
			t.Fatalf("copied %d, skipped %d: %v", copied, skipped, err)
		}
	}
	grow(41, 0)
	if err := os.Truncate(d.current, d.size-9); err != nil {
		t.Fatal(err)
	}
	d = &Directory{Path: d.Path, Keep: d.Keep}
	grow(59, 0)
	for after, want := range map[uint64]uint64{0: 21, 24: 25, 26: 27, 40: 41} {
		lines, err := d.Between(audit.Position{Sequence: after}, 50)
		if got, _ := audit.ParseAll(lines); len(got) == 0 || got[0].Sequence != want {
			t.Errorf("after %d: got %.30q, %v, want record %d", after, lines, err, want)
		}
	}
	grow(65, 2)
}
