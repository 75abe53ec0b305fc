package mysql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// A member is errant if its data may differ from the store's history, above all because a transaction originated at it while it was a
// replica (rule 37 of stores). Such a transaction takes the next sequence number, which the primary gives to another one. See "Use with
// multi-source replication and other multi-primary setups" and gtid_strict_mode in MariaDB's documentation of the Global Transaction ID.

// originNote says what the driver knows about the origin of the member's data. A new copy resets it, and so does Open.
type originNote struct {
	// Known says that Own and Marks are set. They are from the member's last comparison with a source, or from its fence as the primary.
	Known bool `json:"known,omitempty"`
	// Own has the last transactions with the member's server_id that belong to the store.
	Own string `json:"own,omitempty"`
	// Marks is the number of marks in the table pentad.token that the member's data already reflects.
	Marks int `json:"marks,omitempty"`
	// Stuck is the position at which the member failed to apply a transaction, if Failed is set.
	Failed bool   `json:"failed,omitempty"`
	Stuck  string `json:"stuck,omitempty"`
	// Errant says why the member is errant, as a clause that follows its name.
	Errant string `json:"errant,omitempty"`
}

const (
	copyAnew = "stop its keeper, empty its data directory, and start the keeper again"
	// mark is added to the column fork when an errant member opens. Its sequence number is 0, so it changes no position.
	mark = "0-0-0"
)

// knows reports whether a list has a transaction, or a later one from the same server.
func knows(list []gtid, g gtid) bool {
	return slices.ContainsFunc(list, func(o gtid) bool { return o.domain == g.domain && o.server == g.server && o.sequence >= g.sequence })
}

// unreplicated reports whether a replica's binlog ends with a transaction that replication has not brought. A transaction from the source is
// in the binlog a moment before it is in gtid_slave_pos, and after a crash it may be missing there.
func (v view) unreplicated(g gtid) bool {
	applied := v.applied[g.domain]
	if v.link == nil || g == applied || g.sequence < applied.sequence {
		return false
	}
	received, _ := parsePosition(v.link["Gtid_IO_Pos"])
	return g.server == v.serverID || v.link.usesGTIDs() && g.server != applied.server && g.server != received[g.domain].server
}

// without returns the view whose state lacks errant transactions.
func (v view) without(errant []gtid) view {
	v.errant = errant
	v.state = slices.DeleteFunc(slices.Concat(v.logged, v.applied.list()), func(g gtid) bool { return slices.Contains(errant, g) })
	return v
}

// from returns the last transaction of a server in each domain.
func from(server uint32, lists ...[]gtid) position {
	return latest(slices.DeleteFunc(slices.Concat(lists...), func(g gtid) bool { return g.server != server }))
}

// judge returns the member's view without errant transactions, and the note with what that has proved. source is a member with the store's
// history, or nil.
func (o originNote) judge(v view, source *view) (view, originNote) {
	own, _ := parsePosition(o.Own)
	var theirs, errant, earlier []gtid
	if source != nil {
		theirs = append(source.received().list(), source.state...)
	}
	if !o.Known {
		own, o.Marks = from(v.serverID, theirs), v.marks
	}
	for _, g := range v.logged {
		found, proved := v.unreplicated(g), false
		switch mine := g.server == v.serverID; {
		case !mine:
			found = found && !knows(theirs, g)
			proved = found && source != nil
		case o.Known && own.has(g), !o.Known && (v.link == nil || source == nil):
		case o.Known && v.link != nil:
			found, proved = true, true
		default: // the source may have fetched what a fenced primary wrote, or what a replica wrote as an earlier primary
			found = !knows(theirs, g)
			proved = found && source != nil
			if last, ok := own[g.domain]; ok && found {
				earlier = append(earlier, last)
			}
		}
		if found {
			errant = append(errant, g)
		}
		if proved {
			o.Errant = cmp.Or(o.Errant, originated(g))
		}
	}
	if v.marks > o.Marks || source != nil && source.marks > o.Marks {
		o.Errant = cmp.Or(o.Errant, "is older than an errant primary, so their data may differ")
	}
	v = v.without(errant)
	v.state = append(v.state, earlier...)
	return v, o
}

func originated(g gtid) string {
	return fmt.Sprintf("has the transaction %s, which originated at it while it was not the primary", g)
}

// why says why a member is errant. It is empty if the member is not.
func (o originNote) why(v view) string {
	if o.Errant == "" && len(v.errant) > 0 {
		return originated(v.errant[0])
	}
	return o.Errant
}

// incomplete reports whether the tables of an old primary may have transactions that its binlog lacks.
func (o originNote) incomplete() bool { return o.Errant == resetReason || o.Errant == tornReason }

// examine looks at the member's own server, and returns its view without errant transactions. It notes what it proves, because RESET MASTER
// or a changed setting removes the evidence, but doesn't repair the data.
func (d *Driver) examine(ctx context.Context, s *session, source *view) (view, originNote, error) {
	n, err := d.notes()
	if err != nil {
		return view{}, n.Origin, err
	}
	v, err := s.look(ctx)
	if err != nil {
		return v, n.Origin, err
	}
	if source != nil && source.lineage != v.lineage {
		source = nil
	}
	v, o := n.Origin.judge(v, source)
	if n.Primary != nil && (n.Primary.Binlog.wasReset(ctx, d.config.DataDir, v.binlogIndex) || !v.open && d.wasRestored(ctx, s, v)) {
		o.Errant = resetReason
	}
	if v.link == nil {
		d.progress.Store(nil)
	} else if o.Errant == "" {
		if o, err = d.findSkipped(ctx, s, v, o); err != nil {
			return v, o, err
		}
	}
	// Inspect runs beside steps, so the note may be newer than this view. A full disk must not stop a fence.
	err = d.note(func(now *notes) {
		if now.Origin == n.Origin && now.Copy == nil && n.Copy == nil {
			now.Origin = o
		}
	})
	if err != nil {
		d.site.Log.Warn("can't write the driver's notes", "error", err)
	}
	return v, o, nil
}

// vet is examine for a step. It turns gtid_strict_mode off at an errant member. The member then applies transactions whose numbers it has
// used itself, and the other members see that it is errant.
func (r *run) vet(ctx context.Context, source *view) (view, originNote, error) {
	own, o, err := r.examine(ctx, r.db, source)
	if err == nil && !own.loose && (o.Errant != "" || len(own.errant) > 0 && own.link != nil) {
		err = r.db.exec(ctx, "SET GLOBAL gtid_strict_mode = 0")
	}
	return own, o, err
}

// settle notes which transactions with the member's server_id belong to the store: those that it has now, and those in more. All later
// ones are errant.
func (r *run) settle(own view, o originNote, more []gtid) error {
	before, _ := parseGTIDs(o.Own)
	o.Known, o.Own, o.Errant = true, from(own.serverID, before, own.state, more).String(), o.why(own)
	return r.note(func(n *notes) { n.Origin = o })
}

// refusePlanned returns an error if an errant member would take part in a planned move.
func (r *run) refusePlanned(why string) error {
	if !r.Planned || why == "" {
		return nil
	}
	return fmt.Errorf("member %s %s: abort the switchover, and follow the remedy of the check errant", r.Self, why)
}

// feeds reports whether a source can bring a member from a position to its own without sending an errant transaction. In the source's
// binlog, an errant transaction comes before the store's transaction with the same number.
func (v view) feeds(at position) bool {
	if !v.loose && len(v.errant) == 0 {
		return true
	}
	goal := v.at()
	return !slices.ContainsFunc(v.logged, func(g gtid) bool {
		end, wanted := goal[g.domain]
		return wanted && !at.has(end) && !at.has(g) && (g.server == v.serverID || g.server != end.server)
	})
}
