package server

import (
	"io"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/backup"
	"pentad.dev/pentad/federation/intent"
)

// Inspection describes the contents of a complete backup.
type Inspection struct {
	backup.Header
	// Objects is the number of objects of each kind.
	Objects map[string]int `json:"objects"`
	// Servers is the number of servers in the estate, and Voters how many of them operators want to vote.
	Servers int `json:"servers"`
	Voters  int `json:"voters"`
	// Tokens is how many tokens could still be used when the backup was taken. After a restore, none of them can.
	Tokens int `json:"tokens"`
	// Epoch is the highest epoch of shard ownership, Shards the number of owned shard ranges, and Running the number of
	// unfinished switchovers.
	Epoch   uint64 `json:"epoch,string"`
	Shards  int    `json:"shardRanges"`
	Running int    `json:"runningSwitchovers"`
}

// Inspect reads a backup to its end, as a restore would, and describes its contents. It returns a UsageError for every backup
// that a restore would refuse, except for reasons that depend on the restoring machine: its clock and its data folder.
func Inspect(file io.Reader) (Inspection, error) {
	f, header, err := readBackup(file)
	if err != nil {
		return Inspection{}, err
	}
	return inspect(f, header), nil
}

func inspect(f *intent.FSM, header backup.Header) Inspection {
	in := Inspection{Header: header, Objects: map[string]int{}}
	view := f.View()
	for _, kind := range v1alpha1.Kinds() {
		view.Range(kind, "", func(*intent.Object) bool { in.Objects[kind]++; return true })
	}
	for _, server := range f.Servers() {
		in.Servers++
		if server.GetVoter() {
			in.Voters++
		}
	}
	for _, token := range f.Tokens() {
		if token.GetServer() == "" && !token.GetRevoked() && time.UnixMilli(token.GetExpiresAtUnixMs()).After(header.Taken) {
			in.Tokens++
		}
	}
	state := view.Ownership()
	in.Epoch = state.Epoch
	for _, m := range state.Maps {
		in.Shards += len(m.Ranges)
	}
	for _, s := range state.Switchovers {
		if s.Phase.Running() {
			in.Running++
		}
	}
	return in
}
