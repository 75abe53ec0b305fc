package oracle

import (
	"path/filepath"

	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// notes are what the driver remembers across crashes, outside the data directory.
type notes struct {
	// WasPrimary is the answer for fence.Launch, or nil before the first start.
	WasPrimary *bool `json:"wasPrimary,omitempty"`
	// Primary is set from the member's opening until it has reported its loss.
	Primary *primaryNote `json:"primary,omitempty"`
	// Copy is the phase in which a complete copy replaces the old data: clearing, moving, or empty.
	Copy   string     `json:"copy,omitempty"`
	Server serverNote `json:"server,omitzero"`
	Origin origin     `json:"origin,omitzero"`
	// Prepared has the XA transactions that were unfinished when the member, as a former primary, began to follow.
	Prepared []string `json:"prepared,omitempty"`
	// Events has the events that replication has disabled here, by their quoted names.
	Events map[string]eventNote `json:"events,omitempty"`
}

type primaryNote struct {
	Token       uint64 `json:"token,string"`
	UUID        string `json:"uuid,omitempty"`
	Synchronous bool   `json:"synchronous,omitempty"`
}

// serverNote has the settings that the driver needs while it can't ask the server.
type serverNote struct {
	BinlogIndex string `json:"binlogIndex,omitempty"`
	RelayIndex  string `json:"relayIndex,omitempty"`
	// Admin is the address of the administrative interface, which max_connections doesn't limit.
	Admin string `json:"admin,omitempty"`
	// Unsynced says that a crash of the machine can lose commits, and Unwritten that a crash of the server can.
	Unsynced  bool `json:"unsynced,omitempty"`
	Unwritten bool `json:"unwritten,omitempty"`
	// Boot identifies the start of the machine. It is empty if the system doesn't tell.
	Boot string `json:"boot,omitempty"`
}

func (d *Driver) notesFile() string { return filepath.Join(d.site.Folder, "mysql-oracle.json") }

func (d *Driver) notes() (notes, error) { return family.ReadNotes[notes](d.notesFile()) }

func (d *Driver) note(change func(*notes)) error {
	d.noting.Lock()
	defer d.noting.Unlock()
	return family.ChangeNotes(d.notesFile(), change)
}

// tryNote is note for callers that a full disk must not stop.
func (d *Driver) tryNote(change func(*notes)) {
	if err := d.note(change); err != nil {
		d.site.Log.Warn("can't write the driver's notes", "error", err)
	}
}
