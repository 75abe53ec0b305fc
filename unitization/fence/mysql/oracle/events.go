package oracle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// A replica gives each replicated event the status REPLICA_SIDE_DISABLED, whether the primary runs it or not. So each replica notes what
// the primary says. super_read_only keeps all events from running at a closed member. See "Replication of Invoked Features" in MySQL's manual.

type eventNote struct {
	// Altered is the event's last change at this member. The note says nothing about a later one.
	Altered string `json:"altered"`
	Enabled bool   `json:"enabled,omitempty"`
}

func quoted(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// events returns the events that replication has disabled, or the other ones, by their quoted names.
func events(ctx context.Context, s *session, replicated bool) (map[string]row, error) {
	all, err := s.Rows(ctx, `SELECT event_schema AS db, event_name AS name, definer AS definer, status AS status,
		UNIX_TIMESTAMP(last_altered) AS altered, character_set_client AS client, collation_connection AS connection
		FROM information_schema.events WHERE (status NOT IN ('ENABLED', 'DISABLED')) = ?`, replicated)
	named := map[string]row{}
	for _, e := range all {
		named[quoted(e["db"])+"."+quoted(e["name"])] = e
	}
	return named, err
}

// learnEvents notes which of the member's events are enabled at the other members that have no source. It returns those that it still doesn't know.
func (d *Driver) learnEvents(ctx context.Context, s *session, members ...fence.Member) (unknown []string, _ error) {
	own, err := events(ctx, s, true)
	if len(own) == 0 {
		return nil, err
	}
	v, err := look(ctx, s)
	answers := family.AskAll(ctx, members, func(ctx context.Context, m fence.Member) (theirs map[string]row) {
		_ = d.visit(ctx, m, glanceLimit, func(ctx context.Context, s *session) error { // without an answer, the old notes stay
			p, err := look(ctx, s)
			if err == nil && p.link == nil && p.token >= v.token && p.lineage == v.lineage {
				theirs, err = events(ctx, s, false)
			}
			return err
		})
		return theirs
	}, func(theirs map[string]row) bool { return theirs != nil })
	d.tryNote(func(n *notes) {
		known := map[string]eventNote{}
		for name, e := range own {
			known[name] = n.Events[name]
			for _, theirs := range answers {
				if theirs[name] != nil {
					known[name] = eventNote{Altered: e["altered"], Enabled: theirs[name]["status"] == "ENABLED"}
				}
			}
			if known[name].Altered != e["altered"] {
				unknown = append(unknown, name)
			}
		}
		n.Events = known
	})
	slices.Sort(unknown)
	return unknown, err
}

// refreshEvents asks the fenced primary a last time.
func (r *run) refreshEvents(ctx context.Context) error {
	if _, err := r.learnEvents(ctx, r.db, r.Others()...); err != nil {
		r.site.Log.Warn("can't read the scheduled events", "error", err)
	}
	return ctx.Err()
}

// enableEvents gives the new primary's events the status that they had at the old one. A failure doesn't fail Open: the check events shows it.
func (r *run) enableEvents(ctx context.Context) error {
	own, err1 := events(ctx, r.db, true)
	n, err2 := r.notes()
	errs := []error{err1, err2}
	for name, e := range own {
		if was := n.Events[name]; was.Altered == e["altered"] {
			errs = append(errs, r.alterEvent(ctx, name, e, was.Enabled))
		}
	}
	if err := errors.Join(errs...); err != nil {
		r.site.Log.Warn("can't enable all scheduled events", "error", err)
	}
	return ctx.Err()
}

// alterEvent changes only the status, and only here. ALTER EVENT would take the definer and the character sets from the driver's session.
func (r *run) alterEvent(ctx context.Context, name string, e row, enabled bool) error {
	status, at := "DISABLE", strings.LastIndex(e["definer"], "@")
	if enabled {
		status = "ENABLE"
	}
	statement := fmt.Sprintf("ALTER DEFINER = %s@%s EVENT %s %s", quoted(e["definer"][:max(at, 0)]), quoted(e["definer"][at+1:]), name, status)
	err := r.db.Exec(ctx, "SET NAMES utf8mb4, sql_log_bin = 0")
	if err == nil {
		err = r.db.QueryRowContext(ctx, "SELECT CAST(CONVERT(? USING "+quoted(e["client"])+") AS BINARY)", statement).Scan(&statement)
	}
	if err == nil {
		err = r.db.Exec(ctx, "SET character_set_client = ?, collation_connection = ?", e["client"], e["connection"])
	}
	if err != nil {
		return err
	}
	return r.db.Exec(ctx, statement)
}
