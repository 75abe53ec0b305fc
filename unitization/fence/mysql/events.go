package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/unitization/fence"
)

// Only the open member runs its event scheduler (rule 40 of stores). That is not enough: a replica stores each replicated event as
// SLAVESIDE_DISABLED, whether the primary has it enabled or disabled (check_originator_id in MariaDB's sql/event_parse_data.cc). So a
// replica notes the primary's statuses, and applies them when it opens.

// The statuses of an event.
const enabled, disabled, replicated = "ENABLED", "DISABLED", "SLAVESIDE_DISABLED"

// eventPrivileges let the driver switch the scheduler, and change an event without becoming its definer. Only stores with events need them.
var eventPrivileges = []string{"SUPER", "SET USER"}

type eventsNote struct {
	// Granted says that the driver had eventPrivileges when it last looked, so it can start a scheduler that it has stopped.
	Granted bool `json:"granted,omitempty"`
	// Suspended says that the scheduler is off only because the member is closed.
	Suspended bool `json:"suspended,omitempty"`
	// First is the primary under the token 0, which the table pentad.token doesn't name.
	First string `json:"first,omitempty"`
	// Statuses has the primary's status of each event, by eventVersion.
	Statuses map[string]string `json:"statuses,omitempty"`
}

func quoteName(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

func eventName(e row) string { return quoteName(e["db"]) + "." + quoteName(e["name"]) }

// eventVersion changes when the member applies an ALTER EVENT, so a status that was noted before that no longer counts.
func eventVersion(e row) string { return eventName(e) + " " + e["modified"] }

// schedule is a server's events with the state of its scheduler.
type schedule struct {
	events   []row
	on, open bool
}

func (s *session) schedule(ctx context.Context) (c schedule, err error) {
	if err := s.QueryRowContext(ctx, "SELECT @@event_scheduler = 'ON', NOT @@read_only").Scan(&c.on, &c.open); err != nil {
		return c, err
	}
	c.events, err = s.rows(ctx, `SELECT db, name, definer, status, UNIX_TIMESTAMP(modified) AS modified, character_set_client, collation_connection
		FROM mysql.event ORDER BY db, name`)
	return c, err
}

func (c schedule) names(status string) (names []string) {
	for _, e := range c.events {
		if e["status"] == status {
			names = append(names, e["db"]+"."+e["name"])
		}
	}
	return names
}

// statusesAt returns the value of eventsNote.Statuses. The primary's schedule must have been read after c, so that no status is older than
// its version.
func (c schedule) statusesAt(primary schedule) map[string]string {
	theirs, statuses := map[string]string{}, map[string]string{}
	for _, e := range primary.events {
		theirs[eventName(e)] = e["status"]
	}
	for _, e := range c.events {
		statuses[eventVersion(e)] = theirs[eventName(e)]
	}
	return statuses
}

func (d *Driver) askSchedule(ctx context.Context, m fence.Member) (schedule, error) {
	ctx, cancel := deadpeer.WithIdleTimeout(ctx, primaryLimit)
	defer cancel()
	s, err := d.remote(ctx, m)
	if err != nil {
		return schedule{}, err
	}
	defer s.close()
	return s.schedule(ctx)
}

// learnEvents returns the schedules of the member and its primary, and notes the statuses. The primary's schedule is empty if
// the member has no events, or if follows is nil or doesn't answer.
func (d *Driver) learnEvents(ctx context.Context, s *session, follows *fence.Member) (own, primary schedule, err error) {
	if own, err = s.schedule(ctx); err != nil || follows == nil || len(own.events) == 0 {
		return own, primary, err
	}
	if primary, err = d.askSchedule(ctx, *follows); err != nil || !primary.open {
		return own, schedule{}, nil
	}
	return own, primary, d.note(func(n *notes) { n.Events.Statuses = own.statusesAt(primary) })
}

// noteGrants reports whether the driver has eventPrivileges, and notes that for the next start.
func (d *Driver) noteGrants(ctx context.Context, s *session) (bool, error) {
	grants, err := s.column(ctx, "SHOW GRANTS")
	if err != nil {
		return false, err
	}
	granted := len(lacking(grants, eventPrivileges, "*.*")) == 0
	return granted, d.note(func(n *notes) { n.Events.Granted = granted })
}

// logEvents logs an error about events. They never stop a step: the check events shows the result.
func (r *run) logEvents(what string, err error) {
	if err != nil {
		r.site.Log.Warn("can't "+what+": see the check events", "error", err)
	}
}

func (r *run) stopScheduler(ctx context.Context) error {
	var on bool
	if err := r.db.QueryRowContext(ctx, "SELECT @@event_scheduler = 'ON'").Scan(&on); err != nil || !on {
		return err
	}
	if granted, err := r.noteGrants(ctx, r.db); err != nil || !granted {
		return err
	}
	if err := r.note(func(n *notes) { n.Events.Suspended = true }); err != nil {
		return err
	}
	return r.db.exec(ctx, "SET GLOBAL event_scheduler = OFF")
}

func (r *run) resumeScheduler(ctx context.Context) error {
	n, err := r.notes()
	if err == nil && n.Events.Suspended {
		err = r.db.exec(ctx, "SET GLOBAL event_scheduler = ON")
	}
	if err != nil {
		return err
	}
	return r.note(func(n *notes) { n.Events.Suspended, n.Events.Statuses = false, nil })
}

// inheritEvents gives each event the status that it has at the previous primary, or had when that last answered. It runs before the member
// writes its token.
func (r *run) inheritEvents(ctx context.Context, noted eventsNote) error {
	own, err := r.db.schedule(ctx)
	if err != nil || len(own.events) == 0 {
		return err
	}
	var previous string
	err = r.db.QueryRowContext(ctx, "SELECT IF(token = 0, ?, member) FROM pentad.token ORDER BY token DESC LIMIT 1", noted.First).Scan(&previous)
	if err != nil || previous == r.Self {
		return err
	}
	r.Doing("events", "")
	if i := slices.IndexFunc(r.Members, func(m fence.Member) bool { return m.Name == previous }); i >= 0 {
		if primary, err := r.askSchedule(ctx, r.Members[i]); err == nil {
			noted.Statuses = own.statusesAt(primary)
		}
	}
	s, err := r.local(ctx, stepSchema)
	if err != nil {
		return err
	}
	defer s.Close() // its settings make it unfit as a spare
	// In the binlog, the change would reset the status at the other members, and wait for a replica.
	if err := s.exec(ctx, "SET sql_log_bin = 0"); err != nil {
		return err
	}
	var errs []error
	for _, e := range own.events {
		if want := noted.Statuses[eventVersion(e)]; want != e["status"] && (want == enabled || want == disabled) {
			errs = append(errs, s.setStatus(ctx, e, want))
		}
	}
	return errors.Join(errs...)
}

// setStatus changes only an event's status. A plain ALTER EVENT would also give it the session's account as its definer, and the session's
// character set for reading its body.
func (s *session) setStatus(ctx context.Context, e row, status string) error {
	definer := quoteName(strings.TrimSuffix(e["definer"], "@")) // a role has no host
	if i := strings.LastIndex(e["definer"], "@"); i >= 0 && i+1 < len(e["definer"]) {
		definer = quoteName(e["definer"][:i]) + "@" + quoteName(e["definer"][i+1:])
	}
	statement := fmt.Sprintf("ALTER DEFINER = %s EVENT %s %s", definer, eventName(e), strings.TrimSuffix(status, "D"))
	if err := s.exec(ctx, "SET NAMES utf8mb4"); err != nil {
		return err
	}
	var encoded, decoded string
	convert := fmt.Sprintf("SELECT CAST(CONVERT(? USING %s) AS BINARY), CONVERT(? USING %[1]s)", quoteName(e["character_set_client"]))
	if err := s.QueryRowContext(ctx, convert, statement, statement).Scan(&encoded, &decoded); err != nil {
		return err
	}
	if decoded != statement {
		return fmt.Errorf("%q can't be written in the event's character set %s", statement, e["character_set_client"])
	}
	if err := s.exec(ctx, "SET character_set_client = ?, collation_connection = ?", e["character_set_client"], e["collation_connection"]); err != nil {
		return err
	}
	return s.exec(ctx, encoded)
}

func (d *Driver) readEvents(ctx context.Context, s *session, f *facts) error {
	var follows *fence.Member
	if f.primary != nil && f.primary.err == nil {
		follows = &f.primary.Member
	}
	var err1, err2 error
	f.movesEvents, err1 = d.noteGrants(ctx, s)
	f.schedule, f.primarySchedule, err2 = d.learnEvents(ctx, s, follows)
	n, err3 := d.notes()
	f.suspended = n.Events.Suspended
	return errors.Join(err1, err2, err3)
}

func (f *facts) scheduled() fence.Check {
	p, own, primary := problems{name: fence.CheckEvents}, f.schedule, f.primarySchedule
	if len(own.events) == 0 {
		return p.or("The member has no events.")
	}
	if own.open {
		primary = own
	}
	const configure = "Give event_scheduler the same value in each member's configuration, and restart the members where it changes."
	switch active, wouldRun := primary.names(enabled), own.on || f.suspended; {
	case len(active) == 0:
	case (primary.on || wouldRun) && !f.movesEvents:
		p.red(fmt.Sprintf("Run at the primary: GRANT %s ON *.* TO '%s'@'%%'.", strings.Join(eventPrivileges, ", "), f.user),
			"The driver lacks the privileges to move the events %s to a new primary.", some(active))
	case own.open && !own.on && f.suspended:
		p.red("Run SET GLOBAL event_scheduler = ON, and read the keeper's log.", "The scheduler has not started, so the events %s don't run.", some(active))
	case primary.on && !wouldRun:
		p.red(configure, "event_scheduler is off here, so the primary's events %s would stop after a switchover.", some(active))
	case !primary.on && wouldRun:
		p.red(configure, "event_scheduler is off at the primary, but this member would run the events %s after a switchover.", some(active))
	}
	if active := own.names(enabled); !own.open && own.on && len(active) > 0 {
		p.red("Restart this member once the driver has SUPER and SET USER.", "The events %s run at this closed member.", some(active))
	}
	if idle := own.names(replicated); own.open && len(idle) > 0 {
		p.yellow("Run ALTER DEFINER = ... EVENT with ENABLE or DISABLE for each.",
			"The events %s don't run, because they still have a replica's status, %s.", some(idle), replicated)
	}
	if !own.open && !primary.open && f.primary != nil {
		p.yellow("Check the primary, and the network to it.", "The driver can't read which events the primary has enabled now.")
	}
	return p.or("The %d events run at the primary only, as far as they are enabled.", len(own.events))
}
