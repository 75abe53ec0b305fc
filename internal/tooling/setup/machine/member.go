package machine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os/user"
	"strconv"
	"strings"

	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/unitization/keeper"
)

// standbyDir has the data directories of the standbys that setup creates.
const standbyDir = "/var/lib/pentad-database"

// server describes a database server of this machine.
type server struct {
	// Unit is the unit that has run a server on this port before. It may be empty at a standby.
	Unit string `json:"unit,omitempty"`
	User string `json:"user"`
	// Command starts the server in the foreground.
	Command []string `json:"command"`
	DataDir string   `json:"dataDir"`
	// Socket is PostgreSQL's directory of sockets, or MariaDB's socket.
	Socket string `json:"socket,omitempty"`
	// Rules is PostgreSQL's pg_hba.conf, or the option file that setup adds to MariaDB.
	Rules string `json:"rules"`
	// Options are the lines of that option file.
	Options []string `json:"options,omitempty"`
}

// database is a member of a store on this machine.
type database struct {
	setup.Member
	*server
	// address is the machine's own.
	address string
	login   Login
}

// engine has what differs between the types of databases.
type engine interface {
	// inspect completes the server's description, and returns why it can't be used. empty says that it has no user's data.
	inspect(ctx context.Context, running *listener) (empty bool, err error)
	// describeStandby describes a server that doesn't exist yet.
	describeStandby() error
	// prepareOrigin plans what an existing database needs before a standby can copy it.
	prepareOrigin(ctx context.Context, in *installation)
	// admitClients plans the logins of the members and the applications' machines.
	admitClients(ctx context.Context, in *installation)
	// asAdmin runs SQL as the administrator.
	asAdmin(ctx context.Context, sql string) (string, error)
	drivers() keeper.Drivers
	// keeperUnit returns the settings that the keeper's unit needs in addition to the user, and further units.
	keeperUnit() (string, files)
	// followers counts the standbys that have caught up.
	followers(ctx context.Context) (int, error)
	// beforeKeeper runs just before the keeper replaces the server's own unit.
	beforeKeeper(ctx context.Context) error
	// afterKeeper undoes the keeper's changes to a stopped server, and forget those to a running one.
	afterKeeper() error
	forget(ctx context.Context) error
}

func (d *database) engine() engine {
	if d.Type == setup.Postgres {
		return postgresServer{d}
	}
	return mariaDBServer{d}
}

func (d *database) keeperService() string { return "pentad-keeper@" + d.Database + ".service" }

func (d *database) reloadService() string { return "pentad-reload-" + d.Database + ".service" }

// handedOver reports whether the server's own unit can no longer start.
func (d *database) handedOver() bool { return d.Unit == "" || exists(dropIn(d.Unit)) }

func (d *database) reachable(ctx context.Context) bool {
	return probeAll(ctx, []setup.Peer{{Address: net.JoinHostPort(d.address, strconv.Itoa(d.Port))}})[0].accepts
}

// restartOwnUnit returns when the server listens on the machine's address.
func (d *database) restartOwnUnit(ctx context.Context) error {
	if err := systemctl(ctx, "restart "+d.Unit); err != nil {
		return err
	}
	if !d.reachable(ctx) {
		return fmt.Errorf("it doesn't listen on %s: read `journalctl -u %s`, and look for a setting that overrides its addresses",
			d.address, d.Unit)
	}
	return nil
}

// member plans one member. The existing database is only prepared here: Adopt hands it to its keeper later.
func (in *installation) member(ctx context.Context, m setup.Member) {
	d := &database{Member: m, server: in.journal.Servers[m.Database], address: in.bundle.Address, login: in.login}
	if d.server == nil {
		d.server = &server{}
		if err := d.find(ctx); err != nil {
			in.refuse("database %s: %v", m.Database, err)
			return
		}
		in.journal.Servers[m.Database] = d.server
	}
	in.needPorts(d.keeperService(), "", m.Keeper.Listen.GRPC, m.Keeper.Listen.Admin)

	waits := m.Number == 0 && !d.handedOver()
	if !d.handedOver() {
		in.note("Under its keeper, %s is restarted with `systemctl restart %s`. systemd then skips each start of %s without an error.",
			m.Database, d.keeperService(), d.Unit)
	}
	in.keeper(ctx, d, waits)
	d.engine().admitClients(ctx, in)
	if !waits {
		return
	}

	d.engine().prepareOrigin(ctx, in)
	in.later(fmt.Sprintf("once its standbys have caught up, restart %s under its keeper; %s stays off from then on", m.Database, d.Unit))
}

// find describes the server that the member will run.
func (d *database) find(ctx context.Context) error {
	running := listenerOn(d.Port)
	if running == nil && d.Number == 0 {
		return fmt.Errorf("nothing listens on port %d: start the database, or correct primary or port in the setup file", d.Port)
	}

	if running != nil {
		owner, err := user.LookupId(running.uid)
		if err != nil || running.unit == "" {
			return fmt.Errorf("port %d belongs to %s, which is no systemd service of a local user: run the database as one", d.Port, running)
		}
		d.Unit, d.User = running.unit, owner.Username

		empty, err := d.engine().inspect(ctx, running)
		if err != nil {
			return err
		}
		if d.Number > 0 && !empty {
			return fmt.Errorf("port %d belongs to %s, which has data, and the standby needs that port: remove that server, "+
				"also if it is a standby of your own, or choose another machine", d.Port, running)
		}
	}

	if d.Number > 0 {
		if err := d.engine().describeStandby(); err != nil {
			return err
		}
	}
	for _, word := range d.Command {
		if strings.ContainsAny(word, " \t\n\"'\\") {
			return fmt.Errorf("its command has the argument %q: move that setting into the server's configuration file", word)
		}
	}
	return nil
}

// keeper plans the keeper's files. Unless it waits for Adopt, it also starts or reloads the keeper.
func (in *installation) keeper(ctx context.Context, d *database, waits bool) {
	dir, name := setup.KeeperDir(d.Database), d.keeperService()
	config := files(in.bundle.FilesIn(dir))
	config[dir+"/server.env"] = []byte(setup.Heading + "SERVER=" + strings.Join(d.Command, " ") + "\n")

	var err error
	if config[dir+"/keeper.yaml"], err = d.KeeperConfig(d.engine().drivers()); err != nil {
		in.refuse("database %s: %v", d.Database, err)
	}

	units := packagedUnit("pentad-keeper@.service")
	settings, further := d.engine().keeperUnit()
	units[dropIn(name)] = []byte(setup.Heading + "[Service]\nUser=" + d.User + "\n" + settings)
	maps.Copy(units, further)
	all := maps.Clone(config)
	maps.Copy(all, units)

	done, state := mark(name), showUnit(ctx, name)
	if done.is(all.digest()) && !all.differ() && (waits || state.active()) {
		return
	}

	write := func(ctx context.Context) error {
		owner, err := accountOf(d.User)
		if err != nil {
			return err
		}
		return errors.Join(done.clear(), config.writeFor(dir, owner), units.write(), systemctl(ctx, "daemon-reload"))
	}
	text, activate := "write "+dir, func(context.Context) error { return nil }
	switch {
	case state.active():
		text, activate = text+", and reload "+name, func(ctx context.Context) error { return systemctl(ctx, "reload "+name) }
	case d.Number > 0 && !d.handedOver():
		text, activate = text+", and start the standby in place of "+d.Unit+", which has no data", d.handOver
	case !waits:
		text, activate = text+", and start "+name, d.handOver
	}

	in.add(text, func(ctx context.Context) error {
		if err := write(ctx); err != nil {
			return err
		}
		if err := activate(ctx); err != nil {
			return err
		}
		return done.set(all.digest())
	})
}

// handOver replaces the server's own unit by the keeper. After a crash at any point, the next boot starts exactly one of them.
func (d *database) handOver(ctx context.Context) error {
	owner, err := accountOf(d.User)
	if err != nil {
		return err
	}
	if err := makeDir(d.DataDir, 0o700, owner); err != nil {
		return err
	}

	steps := []string{"daemon-reload", "enable " + d.keeperService()}
	if d.Unit != "" {
		// A condition works for every unit, and systemctl mask only for those of packages.
		off := fmt.Sprintf("%s# %s runs this database.\n[Unit]\nConditionPathExists=!%s/keeper.yaml\n",
			setup.Heading, d.keeperService(), setup.KeeperDir(d.Database))
		if err := (files{dropIn(d.Unit): []byte(off)}).write(); err != nil {
			return err
		}
		steps = append(steps, "stop "+d.Unit)
	}

	if err := d.engine().beforeKeeper(ctx); err != nil {
		return err
	}
	if err := systemctl(ctx, append(steps, "start "+d.keeperService())...); err != nil {
		return err
	}
	return awaitStart(ctx, d.keeperService(), d.Keeper.Listen.Admin)
}
