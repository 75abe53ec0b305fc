package postgres

import (
	"testing"
	"time"
)

func TestCommitsHangOnlyWhileANeededStandbyMakesNoProgress(t *testing.T) {
	for name, c := range map[string]struct {
		names         string
		before, after []uint64
		want          int
	}{
		"idle":               {"ANY 1 (*)", []uint64{9, 9}, []uint64{9, 9}, 0},
		"slow":               {"ANY 1 (*)", []uint64{1, 1}, []uint64{2, 1}, 0},
		"a spare one hangs":  {"ANY 1 (*)", []uint64{9, 1}, []uint64{9, 1}, 0},
		"a needed one hangs": {"ANY 2 (*)", []uint64{8, 1}, []uint64{9, 1}, 1},
		"just disconnected":  {"ANY 1 (*)", []uint64{9}, nil, 0},
		"cut off":            {"ANY 1 (*)", nil, nil, 1},
		"asynchronous":       {"", nil, nil, 0},
	} {
		var m stallMeter
		now := time.Now()
		f := facts{Open: true, Flushed: 9, Acknowledged: c.before, Settings: map[string]string{syncNames: c.names, "synchronous_commit": "on"}}
		got := m.observe(now, f)
		f.Acknowledged = c.after
		if got = append(got, m.observe(now.Add(stalledAfter), f)...); len(got) != c.want {
			t.Errorf("%s: got %+v, want %d checks", name, got, c.want)
		}
	}
}
