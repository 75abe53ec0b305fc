package mysql

import (
	"path/filepath"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// notes are what the driver must remember after a crash. They are in the driver's folder, so no copy replaces them.
type notes struct {
	// WasPrimary is the answer for fence.Launch. It is nil until the driver first sees the data folder.
	WasPrimary *bool `json:"wasPrimary,omitempty"`
	// Primary is set from the member's time as the primary until it has reported its loss.
	Primary *primaryNote `json:"primary,omitempty"`
	// Copy is set while a new copy replaces the data folder.
	Copy *copyNote `json:"copy,omitempty"`
	// Origin says whether all of the member's data belongs to the store's history.
	Origin originNote `json:"origin,omitzero"`
	// Events has what the member needs to run the store's events as the primary.
	Events eventsNote `json:"events,omitzero"`
	// Delay is the operator's master_delay while a switchover suspends it.
	Delay int `json:"delay,omitempty"`
}

// primaryNote has what Prepare needs to know about a primary whose server doesn't run.
type primaryNote struct {
	Token       uint64         `json:"token,string"`
	Synchronous bool           `json:"synchronous,omitempty"`
	Others      []fence.Member `json:"others,omitempty"`
	Lineage     string         `json:"lineage,omitempty"`
	BinlogIndex string         `json:"binlogIndex,omitempty"`
	Binlog      binlogNote     `json:"binlog,omitzero"`
	// Filters is the result of binlogFilters. It can change only with a start of the server.
	Filters []string `json:"filters,omitempty"`
	// Unsynced says that a crash can take acknowledged commits from the binlog or the tables, and Torn that such a crash has happened.
	Unsynced bool `json:"unsynced,omitempty"`
	Torn     bool `json:"torn,omitempty"`
	// ReopenedTorn says that the member went on as the primary after such a crash.
	ReopenedTorn bool `json:"reopenedTorn,omitempty"`
	// Loss was counted before a start that may have truncated the binlog.
	Loss *fence.Loss `json:"loss,omitempty"`
}

// The phases of a copy.
const (
	loading  = "loading"  // the old data is whole, and the new data is not
	clearing = "clearing" // the new data is whole, and the old data is being deleted
	moving   = "moving"   // the new data moves into the data folder
	placed   = "placed"   // the server doesn't know the position of its new data yet
)

type copyNote struct {
	Phase string `json:"phase"`
	// State is the value of gtid_binlog_state for the new data.
	State string `json:"state,omitempty"`
	// BinlogIndex belongs to the old data. It may be outside the data folder.
	BinlogIndex string `json:"binlogIndex,omitempty"`
}

func (n notes) phase() string {
	if n.Copy == nil {
		return ""
	}
	return n.Copy.Phase
}

func (d *Driver) notesFile() string { return filepath.Join(d.site.Folder, "mysql.json") }

func (d *Driver) notes() (n notes, _ error) {
	return family.ReadNotes[notes](d.notesFile())
}

// note changes the notes durably. It writes nothing if they stay the same, so repeated steps work on a full disk.
func (d *Driver) note(change func(*notes)) error {
	d.noting.Lock()
	defer d.noting.Unlock()
	return family.ChangeNotes(d.notesFile(), change)
}
