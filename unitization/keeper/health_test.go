package keeper

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

func TestAMemberFailsOnlyIfARestartDoesNotHelp(t *testing.T) {
	// Each letter is a second: x is a crash, r a recovery, w a working server, f a full disk, and h a hung disk.
	for history, want := range map[string]bool{
		"wxwwwwwww":            false,
		"wxxwwwwww":            false,
		"wxrrrrrrrrrrrrrrrrrr": false,
		"wxxxxxx":              true,
		"wxwwxwwxww":           true,
		"wxxxxxxwwwwwwwwwww":   false,
		"wxxxxxxw":             false,
		"wxxxxxxwxw":           true,
		"wxwwxwwxwwwwwwwwwww":  false,
		"wffffwffff":           false,
		"wffffff":              true,
		"whhhhhhh":             false,
		"whhhhhhhhhhh":         true,
	} {
		var h health
		now := time.Now()

		for _, event := range history {
			now = now.Add(time.Second)
			h.diskError = map[rune]error{'f': syscall.ENOSPC, 'h': errDiskHangs}[event]
			h.diskFails.note(h.diskError == nil, now, now)

			switch event {
			case 'x':
				h.noteFault(errHangs, now)
			case 'w':
				h.noteWorking(now)
			}
		}

		if got := h.failure(5*time.Second, now); (got != nil) != want {
			t.Errorf("%s: got the failure %v, want one: %t", history, got, want)
		}
	}
}

func TestAKeeperThatWasPausedTakesNobodyForDead(t *testing.T) {
	var s silence
	now := time.Now()

	s.note(false, now, now.Add(time.Hour))
	if s.lasted >= 3*time.Second {
		t.Errorf("one failed call counts for %s, which is enough for a failover", s.lasted)
	}
}

func TestAPrimaryIsUnreachableOnlyIfItsKeeperIsTooAndForLongEnough(t *testing.T) {
	task := &fence.Task{Order: fence.Order{Action: fence.Open, Member: "a"}, Self: "b", FailoverAfter: 5 * time.Second}

	for silent, want := range map[[2]time.Duration]bool{{5, 5}: true, {60, 4}: false, {0, 60}: false} {
		primary := &peer{Member: fence.Member{Name: "a"}}
		primary.database.lasted, primary.keeper.lasted = silent[0]*time.Second, silent[1]*time.Second

		got := slices.ContainsFunc(peerChecks(task, []*peer{primary}), func(c fence.Check) bool { return c.Name == fence.CheckUnreachable })
		if got != want {
			t.Errorf("database and keeper are silent for %d s: got %t, want %t", silent, got, want)
		}
	}
}
