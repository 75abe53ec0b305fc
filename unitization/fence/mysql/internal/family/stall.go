package family

import (
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// StallMeter notices that replicas no longer acknowledge commits. One that hangs or is cut off still counts as connected.
// The zero value is ready to use.
type StallMeter struct {
	mu sync.Mutex
	// since is when commits were first found waiting at the count acknowledged. It is zero while none waits.
	since        time.Time
	acknowledged string
}

// Observe returns the check commits while commits hang. prefix begins the names of the primary's half of semi-sync in status.
func (m *StallMeter) Observe(now time.Time, status Row, prefix string) []fence.Check {
	m.mu.Lock()
	defer m.mu.Unlock()

	waiting, _ := strconv.Atoi(status[prefix+"wait_sessions"])
	acknowledged := status[prefix+"yes_tx"]

	switch {
	case waiting == 0 || status[prefix+"status"] != "ON":
		m.since = time.Time{}
	case m.since.IsZero() || acknowledged != m.acknowledged:
		m.since, m.acknowledged = now, acknowledged
	case now.Sub(m.since) >= fence.HangsAfter:
		return []fence.Check{Yellow(fence.CheckCommits, "Check the replicas' disks, and the network between the members.",
			"Commits hang, because too few replicas acknowledge them.")}
	}
	return nil
}

var (
	// serverLocks are the states of a session that waits for a lock on the whole server.
	serverLocks = []string{"Waiting for backup lock", "Waiting for commit lock", "Waiting for global read lock"}
	// changesRows leaves definitions out, because a backup holds them up without stopping applications.
	changesRows = regexp.MustCompile(`(?is)^\s*(/\*.*?\*/\s*)*(INSERT|UPDATE|DELETE|REPLACE|COMMIT)\b`)
)

// CheckStall returns the check stall if a write in the rows of SHOW PROCESSLIST has long waited for a lock on the whole server.
func CheckStall(sessions []Row) []fence.Check {
	for _, s := range sessions {
		seconds, _ := strconv.Atoi(s["Time"])
		long := time.Duration(seconds)*time.Second >= fence.HangsAfter

		if long && slices.Contains(serverLocks, s["State"]) && changesRows.MatchString(s["Info"]) {
			return []fence.Check{Yellow(fence.CheckStall, "Wait for the backup that holds the lock, or end its session with KILL.",
				"Writes wait for a backup lock or the global read lock.")}
		}
	}
	return nil
}
