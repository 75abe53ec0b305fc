package family

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"pentad.dev/pentad/unitization/fence"
)

// Reached says how far a primary had come when its driver last saw it open. It reveals an older copy of the data even if no replica answers
// (STORE-55). It has a file of its own, which an operator deletes to accept that copy.
type Reached struct {
	At fence.Position `json:"at"`
	// LSN is the end of InnoDB's redo log on disk, which a crash doesn't take back.
	LSN uint64 `json:"lsn,string"`
}

func reachedFile(site fence.Site) string { return filepath.Join(site.Folder, "reached.json") }

// ReadReached returns the zero value if there is no record. It ignores a damaged one, which must not stop a fence.
func ReadReached(site fence.Site) Reached {
	r, err := ReadNotes[Reached](reachedFile(site))
	if err != nil {
		site.Log.Warn("can't read the primary's last position: delete the file", "error", err)
		return Reached{}
	}
	return r
}

// Note records r. It only logs a failure, because the primary must work on a full disk. Calls must not overlap.
func (r Reached) Note(site fence.Site) {
	if err := ChangeNotes(reachedFile(site), func(old *Reached) { *old = r }); err != nil {
		site.Log.Warn("can't note the primary's position", "error", err)
	}
}

// ForgetReached deletes the record if a switchover has chosen the member, whose data is then the store's.
func ForgetReached(site fence.Site, task fence.Task) error {
	if task.Action() != fence.Promote {
		return nil
	}
	if err := os.Remove(reachedFile(site)); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, SyncPath(site.Folder))
	}
	return nil
}

// Reached returns how far the server, which has a position, is now.
func (s *Session) Reached(ctx context.Context, at fence.Position) (Reached, error) {
	status, err := s.Named(ctx, "SHOW GLOBAL STATUS LIKE 'Innodb%flushed%'")
	lsn, _ := strconv.ParseUint(status["innodb_lsn_flushed"]+status["innodb_redo_log_flushed_to_disk_lsn"], 10, 64) // MariaDB's name, or MySQL's
	return Reached{at, lsn}, err
}

// Behind reports whether the server lacks writes that it had before. A binlog outside the data directory survives a restore and keeps the
// position, so the redo log counts too in that case.
func (r Reached) Behind(before Reached, dataDir, binlogIndex string) bool {
	return r.At.Compare(before.At) < 0 || r.LSN < before.LSN && !SameFile(filepath.Dir(InFolder(dataDir, binlogIndex)), dataDir)
}

// ErrOlderData is the cause for StaysClosed if the server is behind its record.
var ErrOlderData = errors.New("its data is older than when it was last open")

// StaysClosed is the error of Open at a primary that has lost writes.
func StaysClosed(site fence.Site, cause error) error {
	return fmt.Errorf("this member has lost its transactions, and stays closed: "+
		"move the store to a replica with a Disaster (a Synchronous pair needs --without-standby); "+
		"or, to give them up, stop the other keepers, empty their data directories, and delete %s: %w", reachedFile(site), cause)
}
