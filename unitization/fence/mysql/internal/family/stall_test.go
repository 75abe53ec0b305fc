package family

import (
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

func TestCommitsHangOnlyWhileSomeWaitAndNoneIsAcknowledged(t *testing.T) {
	for name, c := range map[string]struct {
		waiting, acknowledged string
		want                  int
	}{"idle": {"0", "7", 0}, "busy": {"3", "8", 0}, "hung": {"1", "7", 1}} {
		var m StallMeter
		now := time.Now()
		m.Observe(now, Row{"status": "ON", "wait_sessions": "1", "yes_tx": "7"}, "")

		got := m.Observe(now.Add(fence.HangsAfter), Row{"status": "ON", "wait_sessions": c.waiting, "yes_tx": c.acknowledged}, "")
		if len(got) != c.want {
			t.Errorf("%s: got %+v, want %d checks", name, got, c.want)
		}
	}
}

func TestOnlyWritesThatLongWaitForTheWholeServerAreAStall(t *testing.T) {
	for session, want := range map[[3]string]int{
		{"9", "Waiting for backup lock", "/* app */ insert into t values (1)"}: 1,
		{"9", "Waiting for commit lock", "COMMIT"}:                             1,
		{"1", "Waiting for commit lock", "COMMIT"}:                             0,
		{"9", "Waiting for backup lock", "ALTER TABLE t FORCE"}:                0,
		{"9", "Waiting for table metadata lock", "DELETE FROM t"}:              0,
	} {
		if got := CheckStall([]Row{{"Time": session[0], "State": session[1], "Info": session[2]}}); len(got) != want {
			t.Errorf("%q: got %+v, want %d checks", session, got, want)
		}
	}
}
