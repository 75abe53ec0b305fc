package postgres

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence"
)

// notes is what the driver must remember about its member. It lies outside the data folder, so no copy includes it.
type notes struct {
	// System is the system identifier of the database. It is 0 until the driver has seen one.
	System uint64 `json:"system,string"`
	// WasPrimary says that the data folder belonged to a primary when the driver first saw it.
	WasPrimary bool `json:"wasPrimary"`
	// Wrote says that the member may have been open, and has copied from no other member since.
	Wrote bool `json:"wrote"`
	// Opened is written before each promotion (rule 24 of stores).
	Opened promotion `json:"opened,omitzero"`
	// Timeline is the last timeline that the member has begun.
	Timeline uint32 `json:"timeline,omitempty"`
	// Reached is a place up to which the member has flushed that timeline.
	Reached lsn `json:"reached,string,omitempty"`
	// Ending says whether the WAL was flushed when the member stopped writing after that promotion. It is empty until that is known.
	Ending string `json:"ending,omitempty"`
	// Damaged says that a rewind or a copy has begun to change the data folder, and has not ended. Only a new copy repairs that.
	Damaged bool `json:"damaged,omitempty"`
	// Rewound is the address of the source of a rewind, until the server first answers. Before that, it can't follow any other member.
	Rewound string `json:"rewound,omitempty"`
	// Rebuilt says that the driver has rewound or copied the member, and that the server has not answered since.
	Rebuilt bool `json:"rebuilt,omitempty"`
	// Raised lists the limits that the server has on its command line because its configuration is lower, for people.
	Raised string `json:"raised,omitempty"`
	// Unlogged is set while the driver keeps the files of unlogged tables.
	Unlogged keptUnlogged `json:"unlogged,omitzero"`
	// FromBackup says that an operator has restored a backup into the data directory, and that the server has not answered since.
	FromBackup bool `json:"fromBackup,omitempty"`
	// Replaced says that this backup has replaced the data of a former primary, and that the unknown loss is not reported yet.
	Replaced bool `json:"replaced,omitempty"`
	// Had is a position that the member has had as a standby. Refilled says that a backup has replaced its data, so it may have had any.
	Had      fence.Position `json:"had,omitzero"`
	Refilled bool           `json:"refilled,omitempty"`
	// Primary is the last primary that the member knows of.
	Primary tenure `json:"primary,omitzero"`
	// Unverified is the place before which the archive may lack segments, or 0. Offering is set while the driver handles the last of them.
	Unverified lsn  `json:"unverified,string,omitempty"`
	Offering   bool `json:"offering,omitempty"`
}

// overtaken reports whether a former primary has WAL of a later one, although the driver has not attached it to any.
func (n notes) overtaken(own *wal) bool {
	return n.Wrote && n.Opened.PID != 0 && own.token() > n.Opened.Token
}

// tenure names a primary and its token.
type tenure struct {
	Member string `json:"member"`
	Token  uint64 `json:"token,string"`
}

// keptUnlogged names the shutdown checkpoint that the kept files belong to. Restoring says that Open has begun to put them back.
type keptUnlogged struct {
	Checkpoint lsn  `json:"checkpoint,string"`
	Restoring  bool `json:"restoring,omitempty"`
}

// promotion names the token and the server of a promotion. Started tells two servers with the same process id apart.
type promotion struct {
	Token   uint64 `json:"token,string"`
	PID     int    `json:"pid"`
	Started int64  `json:"started"`
	// Boot identifies the start of the machine. It is empty for a member that no keeper of level 5 has promoted.
	Boot string `json:"boot,omitempty"`
}

// notebook keeps the notes in a file.
type notebook struct {
	path string
	mu   sync.Mutex
	now  notes
}

func openNotebook(path string) (*notebook, error) {
	n := &notebook{path: path}
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return n, nil
	} else if err == nil {
		err = json.Unmarshal(content, &n.now)
	}
	if err != nil {
		return nil, fmt.Errorf("read the driver's notes %s: %w: restore the file, or delete it and empty the data folder for a new copy", path, err)
	}
	return n, nil
}

func (n *notebook) read() notes {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.now
}

// change edits the notes, and returns when they are on disk. It writes nothing if they stay the same.
func (n *notebook) change(edit func(*notes)) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	next := n.now
	if edit(&next); next == n.now {
		return nil
	}
	content, err := json.Marshal(next)
	if err == nil {
		err = process.ReplaceFile(n.path, append(content, '\n'), 0o600)
	}
	if err != nil {
		return fmt.Errorf("write the driver's notes: %w", err)
	}
	n.now = next
	return nil
}
