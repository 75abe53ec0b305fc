package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"pentad.dev/pentad/federation/backup"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

// recoveredFolder is where the new log is created, beside the old one.
const recoveredFolder = "raft.recovered"

// Recovery is a Restoration from the data folder of a surviving server, after the majority was lost for good.
type Recovery struct {
	Restoration
	held    *process.DataDir
	machine *intent.FSM
	header  backup.Header
	// Tail describes the end of the log in the folder.
	Tail consensus.Tail
}

// Recovered is the result of a Recovery.
type Recovered struct {
	NewLife
	// Backup is the path of a backup of the previous state, and Old that of the previous log.
	Backup, Old string
}

// OpenRecovery locks a stopped server's data folder and reads its state. It changes nothing. MayBeLost(Tail) says what
// the operator must know before going on. Close unlocks the folder.
func OpenRecovery(r Restoration) (_ *Recovery, err error) {
	r.defaults()
	dir := r.Config.DataDir
	if _, err := os.Stat(filepath.Join(dir, raftFolder)); errors.Is(err, fs.ErrNotExist) {
		return nil, process.Usagef("data folder %s holds no state: this server has nothing to recover", dir)
	} else if err != nil {
		return nil, &process.UsageError{Err: err}
	}
	if err := ownedBy(dir, r.Config.Name); err != nil {
		return nil, err
	}
	rec := &Recovery{Restoration: r}
	if rec.held, err = process.OpenDataDir(dir, r.Config.owner()); err != nil {
		return nil, err
	}
	if rec.machine, rec.Tail, err = replay(dir, r.Config.Name); err != nil {
		rec.held.Close()
		return nil, err
	}
	picture, about, err := rec.machine.Picture()
	if err != nil {
		rec.held.Close()
		return nil, err
	}
	picture.Release()
	rec.header = describing(about, backup.Header{
		Cluster: rec.Tail.Folder.Cluster, Server: rec.Tail.Node, Index: rec.Tail.Index, Term: rec.Tail.Term, Taken: r.Now(),
	})
	return rec, nil
}

// Close unlocks the data folder.
func (r *Recovery) Close() { r.held.Close() }

// Recover makes the folder's state the first of a new incarnation. It keeps the complete old log, and writes a backup
// of its state. Every step leaves either the old or the new log complete and in place, so an interrupted recovery can
// be repeated. Nothing is ever deleted.
func (r *Recovery) Recover() (Recovered, error) {
	dir := r.Config.DataDir
	stamp := r.Now().UTC().Format("20060102T150405Z")
	out := Recovered{
		Backup: vacant(filepath.Join(dir, "before-recovery-"+stamp+".pentad")),
		Old:    vacant(filepath.Join(dir, raftFolder+".before-"+stamp)),
	}
	r.steps("backup")
	if err := r.backUp(out.Backup); err != nil {
		return out, err
	}
	r.steps("put a leftover aside")
	fresh := filepath.Join(dir, recoveredFolder)
	if _, err := os.Lstat(fresh); err == nil { // from an interrupted attempt: it may be the old log
		if err := os.Rename(fresh, vacant(filepath.Join(dir, raftFolder+".left-"+stamp))); err != nil {
			return out, err
		}
	}
	seed, err := r.reincarnate(r.machine, r.header)
	if err != nil {
		return out, err
	}
	out.NewLife = seed.life
	r.steps("seed")
	if err := seed.createFolder(fresh); err != nil {
		return out, err
	}
	r.steps("exchange")
	if err := system.Exchange(fresh, filepath.Join(dir, raftFolder)); err != nil {
		return out, fmt.Errorf("swap %s and %s: %w: the old log is still in place; restore %s into a data folder on another file system "+
			"instead", fresh, raftFolder, err, out.Backup)
	}
	r.steps("sync")
	if err := system.SyncDirectory(dir); err != nil {
		return out, err
	}
	r.steps("put the old log aside")
	if err := os.Rename(fresh, out.Old); err != nil {
		return out, err
	}
	r.steps("sync again")
	return out, system.SyncDirectory(dir)
}

// backUp writes a backup of the previous state.
func (r *Recovery) backUp(path string) error {
	write, err := prepareBackup(r.machine, r.header)
	if err != nil {
		return err
	}
	return process.WriteFile(path, write)
}

// vacant returns a path that doesn't exist yet: the given one, or one with a number added.
func vacant(path string) string {
	free := path
	for n := 2; ; n++ {
		if _, err := os.Lstat(free); errors.Is(err, fs.ErrNotExist) {
			return free
		}
		free = fmt.Sprintf("%s-%d", path, n)
	}
}
