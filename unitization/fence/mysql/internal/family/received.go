package family

import (
	"path/filepath"
	"sync"

	"pentad.dev/pentad/unitization/fence"
)

// RelayMeter records how many transactions a replica has received. Semi-sync has acknowledged them, but an administrator can delete the
// relay log, or restore older data.
type RelayMeter struct{ mu sync.Mutex }

type receivedNote struct {
	Token uint64 `json:"token,string"`
	Count uint64 `json:"count,string"`
}

// Observe takes the number of transactions in the member's tables and relay log. It returns a finding while that number is lower than it was,
// and no open primary can send the rest again.
func (m *RelayMeter) Observe(site fence.Site, task fence.Task, received uint64, primaryOpen bool) []fence.Check {
	if task.Action() != fence.Follow {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var gone uint64
	err := ChangeNotes(filepath.Join(site.Folder, "received.json"), func(n *receivedNote) {
		if primaryOpen || n.Token != task.Order.Token || received > n.Count {
			*n = receivedNote{task.Order.Token, received}
		}
		gone = n.Count - received
	})
	if err != nil {
		site.Log.Warn("can't note what the replica has received", "error", err)
	}
	if gone == 0 {
		return nil
	}
	return []fence.Check{Red(fence.CheckReplication, "Bring the primary back if you can, or another replica that has them.",
		"At least %d received transactions are gone, as after a restore or a reset of replication. A Disaster may lose these acknowledged writes.", gone)}
}

// KeepRelayLog is the advice for a replica that can't apply a transaction.
const KeepRelayLog = "repair the rows with sql_log_bin = 0, or remove another cause; don't reset or empty this member while the primary is down, " +
	"because its relay log may be the only copy of acknowledged writes"
