package postgres

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/internal/foundation/elide"
	"pentad.dev/pentad/unitization/fence"
)

// The parameters of slots. PostgreSQL 17 added the last two:
// https://www.postgresql.org/docs/current/logicaldecoding-explanation.html#LOGICALDECODING-REPLICATION-SLOTS-SYNCHRONIZATION.
const (
	primarySlot  = "primary_slot_name"
	syncSlots    = "sync_replication_slots"
	awaitedSlots = "synchronized_standby_slots"
)

const (
	// slotPrefix begins the names of the physical slots that the driver creates and drops.
	slotPrefix = "pentad_"
	// slotGrace is how long the slot of an absent member holds back consumers, WAL and vacuum.
	slotGrace = 10 * time.Second
)

var slotMember = regexp.MustCompile(`^[a-z0-9-]{1,42}$`)

// slotName returns the name of a member's physical slot. Such a name has only lower-case letters, digits and underscores.
func slotName(member string) string {
	if !slotMember.MatchString(member) {
		member = fmt.Sprintf("%x", sha256.Sum256([]byte(member)))[:32]
	}
	return slotPrefix + strings.ReplaceAll(member, "-", "_")
}

// slot is a replication slot.
type slot struct {
	Name                                         string
	Logical, Active, Temporary, Failover, Synced bool
	// Reserved says that the slot keeps WAL, and Bytes how much. Invalid says that it has lost what its consumer needs.
	Reserved, Invalid bool
	Bytes             uint64
	// Idle is the time since its last use. It is 0 before version 17.
	Idle time.Duration
}

// slots is the result of slotsSQL.
type slots struct {
	Open  bool
	Token uint64
	// Primary, Awaited and Syncs are the three parameters. Awaited is nil before version 17.
	Primary string
	Awaited *string
	Syncs   bool
	All     []slot
}

// slotsSQL reads the columns of version 17 through JSON, so that it runs in earlier versions too.
const slotsSQL = `SELECT json_build_object('Open', NOT pg_is_in_recovery(), 'Token', (SELECT coalesce(max(token), 0) FROM pentad.token),
'Primary', current_setting('` + primarySlot + `'), 'Awaited', current_setting('` + awaitedSlots + `', true), 'Syncs', current_setting('` + syncSlots + `', true)::bool,
'All', ARRAY(SELECT json_build_object('Name', slot_name, 'Logical', slot_type = 'logical', 'Active', active, 'Temporary', temporary,
	'Failover', j->'failover', 'Synced', j->'synced', 'Reserved', restart_lsn IS NOT NULL, 'Invalid', wal_status = 'lost' OR j->>'invalidation_reason' IS NOT NULL,
	'Bytes', greatest(` + endOfLog + ` - restart_lsn, 0)::bigint, 'Idle', (extract(epoch FROM now() - (j->>'inactive_since')::timestamptz) * 1e9)::bigint)
	FROM pg_replication_slots s, to_jsonb(s) j ORDER BY slot_name))`

func (s slots) find(name string) (slot, bool) {
	i := slices.IndexFunc(s.All, func(one slot) bool { return one.Name == name })
	if i < 0 {
		return slot{}, false
	}
	return s.All[i], true
}

// awaited returns the physical slots that the consumers of failover slots wait for.
func (s slots) awaited() []string {
	if s.Awaited == nil {
		return nil
	}
	return strings.FieldsFunc(strings.ToLower(*s.Awaited), func(r rune) bool { return strings.ContainsRune(", \t\"", r) })
}

func (d *Driver) slots(ctx context.Context, member fence.Member) (s slots, err error) {
	err = d.with(ctx, member, func(conn *pgx.Conn) error { return conn.QueryRow(ctx, slotsSQL).Scan(&s) })
	return s, err
}

// createSlot creates a physical slot unless it exists. A slot that reserves nothing holds nothing back until a standby uses it.
func (d *Driver) createSlot(ctx context.Context, member fence.Member, name string, reserves bool) error {
	const exists = "42710"
	err := d.exec(ctx, member, fmt.Sprintf(`SELECT pg_create_physical_replication_slot('%s', %t)
		WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = '%[1]s')`, name, reserves))
	if err != nil && sqlState(err) != exists {
		return fmt.Errorf("create the slot %s: %w", name, err)
	}
	return nil
}

func (d *Driver) dropSlot(ctx context.Context, name, reason string) error {
	d.site.Log.Info("the driver drops a replication slot", "slot", name, "reason", reason)
	return d.exec(ctx, self, `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active AND slot_name = E`+quoted(name))
}

// useSlot gives a standby the primary_slot_name for a source (rule 35 of stores). Under the token 0, the operator's slot stays if the source has
// it. Otherwise only a member that synchronizes failover slots uses one.
func (d *Driver) useSlot(ctx context.Context, step fence.Step, from fence.Member) error {
	own, err := d.slots(ctx, self)
	if err != nil || own.Primary == "" && !own.Syncs {
		return err
	}
	want := ""
	if own.Syncs {
		want = slotName(step.Self)
	}
	if streams, err := d.streamsFrom(ctx, from); err != nil || streams && own.Primary == want {
		return err
	}
	if step.Order.Token == 0 && own.Primary != "" {
		source, err := d.slots(ctx, from)
		if _, found := source.find(own.Primary); err != nil || found {
			return err
		}
	}
	if want != "" {
		// A standby without a slot still acknowledges commits. The check slots reports it.
		if err := d.createSlot(ctx, from, want, true); sqlState(err) == "53400" {
			d.site.Log.Warn("the member streams without a slot, because max_replication_slots is too low at its source", "error", err)
			want = ""
		} else if err != nil {
			return err
		}
	}
	if own.Primary != "" && own.Primary != want {
		d.site.Log.Warn("the driver replaces primary_slot_name", "old", own.Primary, "new", want, "source", from.Name)
	}
	return d.setInFile(ctx, primarySlot, want)
}

// configureSlots prepares a member to be the primary under a token above 0. Consumers then get no change before the other members have it.
func (d *Driver) configureSlots(ctx context.Context, task fence.Task) error {
	d.tending.Lock()
	defer d.tending.Unlock()
	own, err := d.slots(ctx, self)
	if err != nil || own.Open {
		return err
	}
	// A new member gets the primary's files.
	if err := d.setInFile(ctx, primarySlot, ""); err != nil || !own.Syncs {
		return err
	}
	var names []string
	for _, member := range task.Others() {
		if err := d.createSlot(ctx, self, slotName(member.Name), true); err != nil {
			d.site.Log.Warn("consumers of changes will not wait for a member", "member", member.Name, "error", err) // must not stop a Disaster
			continue
		}
		names = append(names, slotName(member.Name))
	}
	return d.setInFile(ctx, awaitedSlots, strings.Join(names, ", "))
}

// tendSlots keeps a member's slots in line with a finished switchover. Members die and return between orders, so Inspect calls it.
// source has the slots of the primary that the member follows, and may be nil.
func (d *Driver) tendSlots(ctx context.Context, task fence.Task, source *slots) error {
	d.tending.Lock()
	defer d.tending.Unlock()
	own, err := d.slots(ctx, self)
	switch token := task.Order.Token; {
	case err != nil || token == 0 || own.Token != token || own.Awaited == nil:
		return err
	case own.Open && own.Syncs:
		return d.tendPrimary(ctx, task, own)
	case !own.Open && source != nil && source.Open && source.Token == token:
		// A reload has turned the synchronization on since the member began to follow.
		if s, found := source.find(slotName(task.Self)); found && own.Syncs && own.Primary == "" {
			return d.setInFile(ctx, primarySlot, s.Name)
		}
		return d.tendStandby(ctx, own, *source)
	}
	return nil
}

// tendPrimary makes consumers wait for exactly the members that stream. It replaces the slot of an absent member by one that reserves nothing,
// so that the member can return without its keeper. Like any member, it then relies on wal_keep_size.
func (d *Driver) tendPrimary(ctx context.Context, task fence.Task, own slots) error {
	var members, present, absent []string
	for _, member := range task.Others() {
		members = append(members, slotName(member.Name))
	}
	for _, s := range own.All {
		switch {
		case s.Logical || !strings.HasPrefix(s.Name, slotPrefix):
		case !slices.Contains(members, s.Name) || s.Invalid || s.Reserved && s.Idle > slotGrace:
			if !s.Active {
				absent = append(absent, s.Name)
			}
		case s.Reserved:
			present = append(present, s.Name)
		}
	}
	if err := d.setInFile(ctx, awaitedSlots, strings.Join(present, ", ")); err != nil {
		return err
	}
	var errs []error
	for _, name := range absent {
		errs = append(errs, d.dropSlot(ctx, name, "its member is absent"))
	}
	for _, name := range members {
		if _, found := own.find(name); !found || slices.Contains(absent, name) {
			errs = append(errs, d.createSlot(ctx, self, name, false))
		}
	}
	return errors.Join(errs...)
}

// tendStandby drops the slots that a member has left from its time as a primary. They would keep WAL for ever. Besides, PostgreSQL synchronizes no
// slot while the standby has an original with the name of one.
func (d *Driver) tendStandby(ctx context.Context, own, source slots) error {
	var errs []error
	for _, s := range own.All {
		switch moved, _ := source.find(s.Name); {
		case s.Active || s.Synced:
		case s.Logical && s.Failover && moved.Failover && !moved.Invalid:
			errs = append(errs, d.dropSlot(ctx, s.Name, "it has moved to the primary"))
		case !s.Logical && (strings.HasPrefix(s.Name, slotPrefix) || own.Syncs && slices.Contains(own.awaited(), s.Name)):
			errs = append(errs, d.dropSlot(ctx, s.Name, "its standby follows the new primary"))
		}
	}
	if err := errors.Join(errs...); err != nil || !own.Syncs {
		return err
	}
	return d.setInFile(ctx, awaitedSlots, "")
}

// inspectSlots tends and checks the member's slots.
func (d *Driver) inspectSlots(ctx context.Context, task fence.Task, f facts) fence.Check {
	ctx, cancel := context.WithTimeout(ctx, 2*inspectLimit)
	defer cancel()
	own, err := d.slots(ctx, self)
	if err != nil || own.Awaited == nil {
		return checkSlots(own, nil, f.Settings, err)
	}
	var source *slots
	if primary, named := task.Target(); named && !own.Open && task.Action() == fence.Follow {
		found, err := d.slots(ctx, primary)
		if err != nil {
			return checkSlots(own, nil, f.Settings, fmt.Errorf("ask %s: %w", primary.Name, err))
		}
		source = &found
	}
	errTend := d.tendSlots(ctx, task, source)
	if tended, err := d.slots(ctx, self); err == nil {
		own = tended
	}
	return checkSlots(own, source, f.Settings, errTend)
}

// checkSlots says whether consumers of changes could go on after a switchover. source has the primary's slots, and may be nil.
func checkSlots(own slots, source *slots, settings map[string]string, err error) fence.Check {
	var v verdict
	if err != nil {
		v.yellow("the state of the slots is unknown: "+err.Error(), "read the keeper's log, and check the primary")
	}
	var lost, unused, moving []string
	var unusedBytes uint64
	for _, s := range own.All {
		switch {
		case s.Temporary:
		case own.Open && s.Logical && (!s.Failover || !own.Syncs || s.Invalid):
			lost = append(lost, s.Name)
		case own.Open && s.Logical:
			moving = append(moving, s.Name)
		}
		// An idle consumer of a logical slot is common, so that slot counts only when it keeps much WAL.
		if !s.Active && s.Reserved && (own.Open || !s.Synced) && (!s.Logical || !own.Open || s.Bytes > yellowSpace) {
			unused, unusedBytes = append(unused, s.Name), max(unusedBytes, s.Bytes)
		}
	}
	if len(lost) > 0 {
		remedy := "plan to start their consumers anew after a switchover"
		if own.Awaited != nil {
			remedy = "create them with failover = true and set " + syncSlots + " = on at all members, or " + remedy
		}
		v.yellow("a new primary would not have the logical slots "+some(lost), remedy)
	}
	if len(unused) > 0 {
		v.yellow(fmt.Sprintf("the unused slots %s keep %s of WAL, and more until the disk is full", some(unused), size(unusedBytes)),
			"bring their consumers back, or drop them with pg_drop_replication_slot; max_slot_wal_keep_size limits what they keep")
	}
	if len(moving) > 0 {
		away := slices.DeleteFunc(own.awaited(), func(name string) bool { s, _ := own.find(name); return s.Active })
		if len(away) > 0 {
			v.yellow("the consumers of "+some(moving)+" wait for the inactive slots "+some(away), "bring their standbys back, or remove them from "+awaitedSlots)
		} else if len(own.awaited()) == 0 {
			v.yellow("the consumers of "+some(moving)+" wait for no standby, so they may get changes that a Disaster loses",
				"bring the other members back; until the first switchover, list their slots in "+awaitedSlots)
		}
	}
	if !own.Open && !own.Syncs && own.Primary != "" {
		v.yellow("the member uses the slot "+own.Primary+" only until the next switchover, and then relies on wal_keep_size",
			"check wal_keep_size, and drop the slot at the old primary after the switchover")
	}
	if source != nil {
		checkFailoverSlots(&v, own, *source, settings)
	}
	if len(moving) > 0 {
		return v.check(fence.CheckSlots, "the failover slots "+some(moving)+" move to each member whose own check is green")
	}
	return v.check(fence.CheckSlots, "a switchover loses no logical slot of this member, and no slot is unused")
}

// checkFailoverSlots compares a standby's slots with those of its primary.
func checkFailoverSlots(v *verdict, own, source slots, settings map[string]string) {
	var missing []string
	for _, s := range source.All {
		if copied, _ := own.find(s.Name); s.Failover && !s.Temporary && !s.Invalid && (!copied.Synced || copied.Temporary || copied.Invalid) {
			missing = append(missing, s.Name)
		}
	}
	finding := "the member has no usable copy of the failover slots " + some(missing)
	switch {
	case len(missing) == 0:
	case !own.Syncs:
		v.yellow(finding, "set "+syncSlots+" = on and hot_standby_feedback = on at all members")
	case settings["hot_standby_feedback"] != "on":
		v.red(finding, "set hot_standby_feedback = on at all members")
	case own.Primary == "":
		v.red(finding+", because it streams without a slot", "check max_replication_slots at the primary, and restart this member's keeper")
	default:
		v.red(finding, "wait until their consumers have read further, which can take a minute; this server's log says what the synchronization waits for")
	}
}

// some returns the first names of a list, for people.
func some(names []string) string {
	return elide.List(names, 5)
}
