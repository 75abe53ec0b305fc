package mysql

import (
	"context"
	"path/filepath"
	"slices"

	"pentad.dev/pentad/internal/foundation/reason"
)

// resetReason is why a primary is errant after RESET MASTER. It uses sequence numbers again, so replicas take new transactions for old ones.
const resetReason = reason.MariaDBResetText

// tornReason is why an old primary is errant if its tables and its binlog may not have the same commits.
const tornReason = reason.MariaDBTornText

// binlogNote identifies the binlog with which a primary was opened. A binlog proves nothing about lost writes unless it is still that one.
type binlogNote struct {
	// File is the name of its newest file, and Created that file's time in seconds.
	File    string `json:"file,omitempty"`
	Created uint32 `json:"created,omitempty"`
	// At is the position that it had reached.
	At string `json:"at,omitempty"`
}

// noteBinlog returns the zero note if the binlog can't be read.
func noteBinlog(dataDir string, v view) binlogNote {
	files, _ := logFiles(dataDir, v.binlogIndex)
	if len(files) == 0 {
		return binlogNote{}
	}
	created, _, err := binlogHead(dataDir, files[len(files)-1])
	if err != nil {
		return binlogNote{}
	}
	return binlogNote{File: filepath.Base(files[len(files)-1]), Created: created, At: latest(v.logged).String()}
}

// wasReset reports whether the binlog no longer continues the noted one. It returns false if it can't read the files, as during a purge.
func (b binlogNote) wasReset(ctx context.Context, dataDir, index string) bool {
	files, _ := logFiles(dataDir, index)
	if b.File == "" || len(files) == 0 {
		return false
	}
	if i := slices.IndexFunc(files, func(name string) bool { return filepath.Base(name) == b.File }); i >= 0 {
		created, _, err := binlogHead(dataDir, files[i])
		return err == nil && created != b.Created
	}
	// After a purge, the oldest file begins behind the noted position.
	var oldest scanner
	at, _ := parsePosition(b.At)
	return oldest.file(ctx, dataDir, files[0]) == nil && (filepath.Base(files[0]) < b.File || !latest(oldest.before).covers(at))
}

// precedes reports whether all files of the binlog are newer than the noted one.
func (b binlogNote) precedes(dataDir, index string) bool {
	files, _ := logFiles(dataDir, index)
	if len(files) == 0 {
		return true
	}
	created, _, err := binlogHead(dataDir, files[0])
	return err != nil || created > b.Created
}
