package postgres

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// checkNameMembers names a check that only this driver makes.
const checkNameMembers = "members"

// The limits of the checks.
const (
	redSpace        = 64 << 20
	yellowSpace     = 1 << 30
	yellowLagBytes  = 64 << 20
	yellowReplay    = 1 << 30
	longTransaction = time.Minute
	// smallWALKeep is in megabytes, as wal_keep_size is.
	smallWALKeep = 64
)

// facts is the result of factsSQL.
type facts struct {
	Open, RefusesReads bool
	Replay             replay
	Connections        connections
	// Databases has the names of all databases, by their oid.
	Databases map[string]string
	// Raised comes from the notes.
	Raised   string
	ToReplay uint64
	Settings map[string]string
	// Fixed has the parameters that the driver must change, but that the server's command sets.
	Fixed []string
	// Relaxed has the roles and databases that lower synchronous_commit.
	Relaxed []string
	// Grants has a statement for each missing privilege.
	Grants   []string
	HasTable bool
	// Sessions and Transactions belong to applications. Longest is the age of the oldest transaction.
	Sessions, Transactions, Prepared int
	Longest                          time.Duration
	// Voters is the number of connected standbys that may acknowledge commits.
	Voters int
	// Flushed is the end of a primary's WAL. Acknowledged has the positions of its synchronous standbys, the highest first.
	Flushed      uint64
	Acknowledged []uint64
	// Stuck is the result of stuckSQL.
	Stuck uint64
	// Sender is "host port" of the server that a standby streams from.
	Sender      string
	Tablespaces int
	// Reloaded is when the server last read its configuration files.
	Reloaded time.Time
	// Expires is the end of the role's password, if that is less than two weeks ahead.
	Expires string
	// Lacks is the result of inspectStandby.
	Lacks bool
	// SeesFiles says that the role may run filesSQL. AsksPassphrase says that ssl_passphrase_command is set.
	SeesFiles, AsksPassphrase bool
	// ReadOnly has the databases that set default_transaction_read_only for all roles.
	ReadOnly []string
}

type disk struct {
	path        string
	free, total uint64
	err         error
}

// verdict collects the problems of one check.
type verdict struct {
	light              fence.Light
	findings, remedies []string
}

func (v *verdict) red(finding, remedy string) {
	v.light = fence.Red
	v.findings, v.remedies = slices.Insert(v.findings, 0, finding), slices.Insert(v.remedies, 0, remedy)
}

func (v *verdict) yellow(finding, remedy string) {
	if v.light != fence.Red {
		v.light = fence.Yellow
	}
	v.findings, v.remedies = append(v.findings, finding), append(v.remedies, remedy)
}

// check returns the problems, or a green check with the finding fine.
func (v *verdict) check(name, fine string) fence.Check {
	if v.light == "" {
		return fence.Check{Name: name, Light: fence.Green, Finding: fine}
	}
	return fence.Check{Name: name, Light: v.light, Finding: strings.Join(v.findings, "; "), Remedy: strings.Join(slices.Compact(v.remedies), "; ")}
}

func checkFolder(path string, err error) fence.Check {
	var v verdict
	switch {
	case errors.Is(err, fence.ErrNoData) || errors.Is(err, errDamaged):
		v.red(err.Error(), "wait until the member has copied the primary")
	case err != nil:
		v.red(err.Error(), "correct the keeper's configuration or the server's command, and restart the keeper")
	}
	return v.check(fence.CheckFolder, "the server uses "+path)
}

func checkServer(version string, err error) fence.Check {
	var v verdict
	switch {
	case denied(err):
		v.red("the server refuses the driver: "+err.Error(), "give the role a password, and a line in pg_hba.conf for the server's own address")
	case err != nil:
		v.red("the server doesn't answer: "+err.Error(), "read the keeper's log, which includes the server's")
	}
	return v.check(fence.CheckServer, "PostgreSQL "+version+" answers")
}

func checkDisk(disks []disk) fence.Check {
	var v verdict
	var fine []string
	for _, d := range disks {
		finding := fmt.Sprintf("%s of %s are free for %s", size(d.free), size(d.total), d.path)
		const remedy = "free space or enlarge the disk: a promotion writes WAL, and a copy needs room beside the old data"
		switch {
		case d.err != nil:
			v.yellow(fmt.Sprintf("the free space for %s is unknown: %v", d.path, d.err), "check that the disk is mounted")
		case d.free < redSpace:
			v.red("only "+finding, remedy)
		case d.free < yellowSpace || d.free < d.total/50:
			v.yellow("only "+finding, remedy)
		}
		fine = append(fine, finding)
	}
	return v.check(fence.CheckDisk, strings.Join(fine, "; "))
}

func checkPrivileges(f facts, config Config) fence.Check {
	var v verdict
	if len(f.Grants) > 0 {
		var names []string
		for _, grant := range f.Grants {
			name := "REPLICATION"
			if rest, found := strings.CutPrefix(grant, "GRANT "); found {
				name, _, _ = strings.Cut(rest, " TO ")
			}
			names = append(names, name)
		}

		where := "run at the primary: "
		if !f.Open {
			where = "run at the open primary (if none opens, see \"When the store can't open\" in docs/guides/connect/stores/postgres.md): "
		}
		v.red(fmt.Sprintf("the role %s lacks %s", config.role(), strings.Join(names, ", ")), where+strings.Join(f.Grants, "; "))
	}
	if f.Expires != "" {
		v.yellow("the password of "+config.role()+" is valid only until "+f.Expires+", and no member opens or follows without a login",
			"extend it with ALTER ROLE and VALID UNTIL at the primary")
	}
	if !f.HasTable {
		v.red("the database "+config.database()+" has no table pentad.token", "run the setup SQL from docs/guides/connect/stores/postgres.md at the primary")
	}
	return v.check(fence.CheckPrivileges, "the role "+config.role()+" has all that it needs, and no role can write on a standby")
}

func checkSettings(f facts, version, tools string, errTools error) fence.Check {
	var v verdict
	s := f.Settings
	if errTools != nil {
		v.red(errTools.Error(), "install pg_rewind, pg_basebackup and pg_waldump of version "+version)
	} else if tools != version {
		v.red(fmt.Sprintf("pg_rewind has version %s, but the data has version %s", tools, version), "set binDir to the programs of version "+version)
	}
	for _, name := range f.Fixed {
		v.red("the server's command sets "+name+", so the driver can't change it", "move "+name+" to postgresql.conf")
	}
	if s["allow_alter_system"] == "off" {
		v.red("allow_alter_system is off", "set allow_alter_system = on")
	}
	if s["promote_trigger_file"] != "" {
		v.red("promote_trigger_file is set, so a file can open a fenced member", "remove promote_trigger_file")
	}
	if f.Raised != "" {
		v.yellow("the server runs with "+f.Raised+", because its WAL requires that, but its configuration is lower",
			"to lower a limit, restart the primary cleanly, and then the standbys; otherwise raise it in this member's configuration")
	}
	if s["wal_log_hints"] != "on" && s["data_checksums"] != "on" {
		v.yellow("wal_log_hints and data checksums are off, so an old primary needs a whole copy instead of a rewind", "set wal_log_hints = on, and restart")
	}
	if s["full_page_writes"] != "on" {
		v.yellow("full_page_writes is off, so an old primary needs a whole copy instead of a rewind", "set full_page_writes = on")
	}
	if keep, _ := strconv.Atoi(s["wal_keep_size"]); keep < smallWALKeep {
		v.yellow(fmt.Sprintf("wal_keep_size is %d MB, so a member that was away soon needs a whole copy, and a loss may stay uncounted", keep),
			"set wal_keep_size to the WAL of the longest outage that a member should survive, such as 4GB")
	}
	if f.Tablespaces > 0 {
		v.yellow(fmt.Sprintf("the database has %d tablespaces, and a copy fails unless their folders are empty", f.Tablespaces),
			"if a member needs a copy, empty these folders there")
	}
	return v.check(fence.CheckSettings, "an old primary can be rewound, and wal_keep_size is "+s["wal_keep_size"]+" MB")
}

func checkSessions(f facts) fence.Check {
	var v verdict
	if !f.Open {
		return v.check(fence.CheckSessions, fmt.Sprintf("of the standby's %d sessions, a fence ends only those that hold up replay", f.Sessions))
	}
	finding := fmt.Sprintf("a fence would end %d sessions, %d of them in a transaction", f.Sessions, f.Transactions)
	if f.Longest > longTransaction {
		v.yellow(fmt.Sprintf("%s; the oldest has run for %s", finding, f.Longest.Round(time.Second)), "wait for that transaction, or accept that it is rolled back")
	}
	if f.Prepared > 0 {
		v.yellow(fmt.Sprintf("%d prepared transactions would move to the new primary with their locks", f.Prepared), "finish them now, or at the new primary")
	}
	return v.check(fence.CheckSessions, finding)
}

func checkLag(primary fence.Member, l lag) fence.Check {
	var v verdict
	finding := fmt.Sprintf("%s and %s behind %s", size(l.bytes), l.age.Round(time.Millisecond), primary.Name)
	switch {
	case l.err != nil:
		v.yellow(fmt.Sprintf("the lag is unknown, and was last %s: %v", finding, l.err), "if the primary is lost, choose the member with the highest position")
	case l.bytes > yellowLagBytes:
		v.yellow("the member is "+finding, "wait until it has caught up: writes are refused while a target catches up")
	}
	return v.check(fence.CheckLag, "the member is "+finding)
}

// checkRole compares the member's role with the order. primaryAnswers is false if the member can't reach its primary.
func checkRole(f facts, task fence.Task, primaryAnswers bool) fence.Check {
	var v verdict
	action := task.Action()
	primary, _ := task.Target()
	host, port, _ := net.SplitHostPort(primary.Address)
	fine := "the member is closed for a switchover"
	switch {
	case action == fence.Open || action == fence.Unfence:
		if fine = "the member is the open primary"; !f.Open {
			v.yellow("the member is the primary, but is closed", "read the keeper's status: it opens the member when it has the order and the permit")
		}
	case f.Open:
		v.red("the member is open, but the order is "+action.String(), "find out who promoted it, and compare its data with the primary's")
	case action != fence.Follow:
	case strings.EqualFold(f.Sender, host+" "+port):
		fine = "the member streams from " + primary.Name
	case f.Sender != "":
		v.red(fmt.Sprintf("the member streams from %s instead of %s at %s", strings.Replace(f.Sender, " ", ":", 1), primary.Name, primary.Address),
			"don't set primary_conninfo by hand: restart the keeper, and read its status if the member doesn't follow then")
	case primaryAnswers:
		v.red("the member doesn't stream from "+primary.Name, "read the keeper's status and the server's log")
	default:
		v.yellow("the member doesn't stream from "+primary.Name+", which doesn't answer", "check the primary and the network")
	}
	if f.RefusesReads {
		v.yellow("the member refuses the queries of applications, because it may have writes that the store has lost", "wait until it follows or opens")
	}
	return v.check(fence.CheckRole, fine)
}

// checkReplication compares how the member acknowledges writes with the Store. want is the driver's synchronous_standby_names for the Task.
func checkReplication(f facts, task fence.Task, want string) fence.Check {
	var v verdict
	names, needed := f.Settings[syncNames], task.Acknowledgements
	fix := fmt.Sprintf("run ALTER SYSTEM SET %s = %s and SELECT pg_reload_conf() at the primary, or change the Store", syncNames, quoted(want))
	if needed > 0 && task.Order.Token == 0 {
		fix += "; until the first switchover, list the names that pg_stat_replication shows"
	}
	switch have := acknowledgements(names); {
	case !f.Open:
	case have < needed:
		v.red(fmt.Sprintf("the Store is Synchronous with %d acknowledgements, but commits wait for %d standbys", needed, have), fix)
	case have > needed && needed == 0:
		v.red(fmt.Sprintf("the Store is Asynchronous, but commits wait for %d standbys, and a switchover would end that", have), fix)
	case have > needed:
		v.red(fmt.Sprintf("the Store has %d acknowledgements, but commits wait for %d standbys, and a switchover would lower that", needed, have), fix)
	case f.Voters < needed:
		v.yellow(fmt.Sprintf("commits wait for %d standbys, but only %d are connected", needed, f.Voters), "look at the other members")
	case names != want && needed > 0:
		v.yellow(fmt.Sprintf("%s is %.200q, so the driver can't tell whether only members acknowledge", syncNames, names),
			"make sure that it names only members; the next switchover replaces it")
	}
	switch level := f.Settings["synchronous_commit"]; {
	case needed > 0 && level != "on" && level != "remote_apply":
		v.red("synchronous_commit is "+level+", so a commit doesn't wait until a standby has it on disk", "set synchronous_commit = on")
	case level == "off":
		v.yellow("synchronous_commit is off, so a crash loses the last commits, and their number stays unknown", "set synchronous_commit = on")
	}
	if f.Lacks {
		v.red("the member may lack writes that it has acknowledged, as after a restore, so a Disaster may lose them",
			"let it catch up with the primary; if that is lost, put this member's newest data directory back, or expect the loss")
	}
	if len(f.Relaxed) > 0 && needed > 0 {
		v.yellow(strings.Join(f.Relaxed, ", ")+" lower synchronous_commit, so their writes may be lost", "reset synchronous_commit for them")
	}
	switch {
	case !f.Open:
		return v.check(fence.CheckReplication, fmt.Sprintf("as the primary, the member would wait for %d standbys", needed))
	case needed == 0:
		return v.check(fence.CheckReplication, "commits wait for no standby")
	}
	return v.check(fence.CheckReplication, fmt.Sprintf("commits wait for %d of %d connected standbys", needed, f.Voters))
}

// checkMembers reports the members from which this one could not copy. refusals has an error or nil for each.
func checkMembers(others []fence.Member, refusals []error) fence.Check {
	var v verdict
	for i, err := range refusals {
		if denied(err) {
			v.red(fmt.Sprintf("%s refuses this member: %v", others[i].Name, err), "allow this member's address in pg_hba.conf there, also for replication")
		} else if err != nil {
			v.yellow(fmt.Sprintf("%s doesn't answer: %v", others[i].Name, err), "check that member, its address in the Store, and tls and allow in this keeper's configuration")
		}
	}
	return v.check(checkNameMembers, fmt.Sprintf("the %d other members accept replication connections from this one", len(others)))
}
