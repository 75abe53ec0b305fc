package oracle

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"reflect"

	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// An errant member shows the other members that it is errant, but can't write to a table. So it sets a variable that has no effect, because
// only the driver's private servers receive clones.
const flagVariable, flagValue = "clone_valid_donor_list", "errant.invalid:1"

const (
	copyAnew    = "stop its keeper, empty its data directory, and start the keeper again"
	resetReason = reason.MySQLResetText
	tornReason  = reason.MySQLTornText
)

// origin says which of the member's transactions belong to the store. A member is errant if its data may differ from the store's history.
// A new copy resets the origin, and so does Open.
type origin struct {
	// UUID is the server's. Another one means that an administrator has replaced the data.
	UUID string `json:"uuid,omitempty"`
	// Known is set from the member's fence as the primary, or its first comparison with a source. The store's transactions are then those in
	// Good, those in the relay log, and those with the UUID Source. Marks is the number of errant openings that the data reflects.
	Known  bool   `json:"known,omitempty"`
	Good   set    `json:"good,omitempty"`
	Source string `json:"source,omitempty"`
	Marks  int    `json:"marks,omitempty"`
	// Marking is the number of marks that Open must reach at an errant member. A repeated Open so adds no second one.
	Marking int `json:"marking,omitempty"`
	// Stuck is what the member had when it failed to apply a transaction.
	Stuck *set `json:"stuck,omitempty"`
	// Binlog identifies the binlog of a primary.
	Binlog witness `json:"binlog,omitzero"`
	// Errant says why the member is errant, as a clause that follows its name. It stays when the evidence is gone.
	Errant string `json:"errant,omitempty"`
}

// stray returns the transactions that the member has neither replicated nor written as the primary.
func (o origin) stray(v view) set {
	if !o.Known || o.UUID != v.uuid {
		return nil
	}
	return v.executed.minus(o.Good).minus(v.retrieved).minus(v.executed.from(o.Source))
}

// settled returns an origin that accepts the same transactions of the member without its relay log and its source, and no later ones.
func (o origin) settled(v view) origin {
	if !o.Known {
		o.Marks = v.marks
	}
	o.Good = v.executed.minus(o.stray(v))
	o.Known, o.Source = true, ""
	return o
}

// judge adds what the GTID sets prove. source is a member with the store's history, or nil.
func (o origin) judge(v view, source *view) origin {
	if o.UUID != v.uuid {
		o = origin{UUID: v.uuid}
	}
	if source != nil && !o.Known && v.link != nil { // a replica that the driver has just adopted
		o = o.settled(v)
		o.Good, o.Source = o.Good.minus(v.executed.from(v.uuid).minus(source.executed)), source.uuid
	}
	stray := o.stray(v)
	switch {
	case !v.executed.covers(v.fork):
		o.Errant = resetReason
	case o.Errant != "":
	case len(stray) > 0 && v.link != nil:
		o.Errant = fmt.Sprintf("has the transactions %.200s, which originated at it while it was not the primary", stray)
	case o.Known && (v.marks > o.Marks || source != nil && source.marks > o.Marks):
		o.Errant = "is older than an errant primary, so their data may differ"
	}
	if source != nil { // the source counts these in its position, so the member must too
		o.Good = o.Good.plus(stray.minus(stray.minus(source.executed)))
	}
	return o
}

// examine looks at the member's own server, and notes what that proves.
func (d *Driver) examine(ctx context.Context, s *session, source *view) (view, origin, error) {
	n, err1 := d.notes()
	before := family.ReadReached(d.site) // an Open beside this call must not make the record newer than the view
	v, err2 := look(ctx, s)
	if err := cmp.Or(err1, err2); err != nil {
		return v, n.Origin, err
	}
	if source != nil && source.lineage != v.lineage {
		source = nil
	}
	o := n.Origin.judge(v, source)
	applying, logging, err1 := filters(ctx, s, v.link)
	restored, err2 := d.wasRestored(ctx, s, v, n, before)
	if restored && n.Primary.UUID != v.uuid && v.position(nil).Compare(before.At) < 0 {
		restored = false // the GTIDs of a backup describe its data, and with a new UUID none is used twice
	}
	switch err := cmp.Or(err1, err2); {
	case err != nil:
		return v, o, err
	case restored || !o.Binlog.holds(d.config.DataDir, v):
		o.Errant = resetReason
	case o.Errant != "":
	case v.open && !v.logs:
		o.Errant = "has been open without gtid_mode = ON, so its GTIDs don't show all writes"
	case len(logging) > 0 && (v.open || len(v.retrieved) > 0):
		o.Errant = fmt.Sprintf("has run with %s, so its binlog doesn't show all writes", logging[0])
	case len(applying) > 0 && v.link != nil:
		o.Errant = fmt.Sprintf("has replicated with %s, so it may lack changes", applying[0])
	default:
		o = d.findSkipped(ctx, v, o)
	}
	if ctx.Err() != nil {
		return v, o, ctx.Err()
	}
	v.server.Boot = process.BootID()
	outdated := false // Inspect runs beside steps
	d.tryNote(func(now *notes) {
		if outdated = !reflect.DeepEqual(now.Origin, n.Origin); !outdated {
			now.Server, now.Origin = v.server, o
		}
	})
	if outdated {
		return d.examine(ctx, s, source)
	}
	return v, o, nil
}

// findSkipped finds a failed transaction that an administrator has replaced by an empty one. That has the right GTID, but the member's own
// server_id.
func (d *Driver) findSkipped(ctx context.Context, v view, o origin) origin {
	if o.Stuck != nil && !o.Stuck.covers(v.executed) {
		since := v.executed.minus(*o.Stuck)
		err := d.scanFor(ctx, v, since, func(t transaction) {
			if t.serverID == v.serverID && t.in(since) {
				o.Errant = fmt.Sprintf("has skipped the transaction %s:%d", t.uuid, t.number)
			}
		})
		if o.Stuck = nil; err != nil {
			o.Errant = "has failed to apply a transaction, and its binlog doesn't show that it has applied it since"
		}
	}
	if v.link.failure("SQL") != nil && !v.executed.covers(v.retrieved) {
		o.Stuck = &v.executed
	}
	return o
}

// vet is examine for a step. It shows the result to the other members.
func (r *run) vet(ctx context.Context, source *view) (view, origin, error) {
	own, o, err := r.examine(ctx, r.db, source)
	if errant := o.Errant != ""; err == nil && errant != own.flagged {
		err = r.db.Exec(ctx, "SET GLOBAL "+flagVariable+" = IF(?, ?, NULL)", errant, flagValue)
	}
	return own, o, err
}

// refusePlanned keeps an errant member out of a planned move.
func (r *run) refusePlanned(o origin) error {
	if r.Planned && o.Errant != "" {
		return fmt.Errorf("member %s %s: abort the switchover, and follow the remedy of the check errant", r.Self, o.Errant)
	}
	return nil
}

// witness identifies a binlog. After RESET BINARY LOGS AND GTIDS, a primary gives old GTIDs to new transactions, and its set soon looks as before.
type witness struct {
	// File was the newest file, and Created is its time in seconds. Had was the executed set.
	File    string `json:"file,omitempty"`
	Created uint32 `json:"created,omitempty"`
	Had     set    `json:"had,omitempty"`
}

func newWitness(dataDir string, v view) (w witness) {
	if files, _ := family.LogFiles(dataDir, v.server.BinlogIndex); len(files) > 0 {
		newest := files[len(files)-1]
		if created, _, err := family.BinlogHead(dataDir, newest); err == nil {
			w.File, w.Created = filepath.Base(newest), created
		}
	}
	w.Had = v.executed
	return w
}

// holds reports whether the binlog still continues the witnessed one.
func (w witness) holds(dataDir string, v view) bool {
	files, _ := family.LogFiles(dataDir, v.server.BinlogIndex)
	for _, file := range files {
		if filepath.Base(file) == w.File {
			created, _, err := family.BinlogHead(dataDir, file)
			return (err != nil || created == w.Created) && v.executed.covers(w.Had)
		}
	}
	// A purge leaves only later files.
	return v.executed.covers(w.Had) && (len(files) == 0 || filepath.Ext(files[0]) > filepath.Ext(w.File))
}
