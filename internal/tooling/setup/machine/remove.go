package machine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/unitization/keeper"
)

// removal makes the Plan of a removal.
type removal struct {
	Plan
	journal *journal
	// unchecked skips the checks that need a running estate.
	unchecked bool
}

// Remove returns what removing the installation from this machine would change. With force, it doesn't check that the estate has let
// go of the databases.
func Remove(ctx context.Context, login Login, force bool) (*Plan, error) {
	if err := checkMachine(); err != nil {
		return nil, err
	}
	j, err := readJournal()
	if err != nil {
		return nil, err
	}

	r := &removal{journal: j, unchecked: force || j.Removing}
	r.checkOrder(ctx)
	r.add("stop "+adoptService, func(ctx context.Context) error {
		j.Removing = true
		return errors.Join(j.save(), dropUnit(ctx, adoptService))
	})

	for _, m := range j.Machine.Members {
		r.member(ctx, &database{Member: m, server: j.Servers[m.Database], address: j.Machine.Address, login: login})
	}
	for _, i := range j.Machine.Instances {
		r.instance(i, *j.Units[i.Application])
	}
	for _, s := range j.Machine.Services {
		r.service(s)
	}

	r.add("remove "+stateDir, func(ctx context.Context) error {
		return errors.Join(dropUnitFile("pentad-keeper@.service"), systemctl(ctx, "daemon-reload"), os.RemoveAll(stateDir))
	})
	if len(j.Machine.Instances) > 0 {
		r.note("Cron lines and units that call `pentad run --job` will run nothing. Restore their own commands, on one machine only.")
	}
	r.note("The program %s and the user %s stay.", programPath, serviceUser)
	return r.checked()
}

// checkOrder makes the existing databases go back first. Under its keeper, a database stops writing without its standby and the servers.
func (r *removal) checkOrder(ctx context.Context) {
	for _, m := range r.journal.Machine.Members {
		if m.Number == 0 {
			return
		}
	}

	for _, p := range probeAll(ctx, r.journal.Machine.Origins) {
		if p.accepts && !r.unchecked {
			r.refuse("a keeper still runs the database on %s, which needs this machine: run `pentad setup remove` in the setup's directory, "+
				"and then on %[1]s first", p.Machine)
		}
	}
}

func (r *removal) member(ctx context.Context, d *database) {
	adopted := d.Number > 0 || d.handedOver()
	if adopted && !r.unchecked {
		r.checkReleased(ctx, d)
	}

	if d.Number > 0 {
		r.add("stop the standby of "+d.Database+", and rename "+d.DataDir+", which you may delete later", d.removeStandby)
		return
	}

	if _, err := d.engine().asAdmin(ctx, "SELECT 1"); err != nil && !r.unchecked {
		r.refuse("database %s: %v", d.Database, loginError(err))
	}
	if adopted || r.journal.Removing && !showUnit(ctx, d.Unit).active() {
		r.addInterrupting("stop the keeper of "+d.Database+", and start "+d.Unit+" with the same data", d.giveBack)
	}
	r.add("remove the keeper's account and files", func(ctx context.Context) error {
		if err := d.engine().forget(ctx); err != nil {
			return err
		}
		return d.removeKeeperFiles()
	})
}

func (d *database) removeStandby(ctx context.Context) error {
	if err := dropUnit(ctx, d.keeperService()); err != nil {
		return err
	}

	// MariaDB's option file is outside the data directory. PostgreSQL's rules went with it.
	err := errors.Join(setAside(d.DataDir), os.RemoveAll(d.Rules), d.removeKeeperFiles())
	if d.Unit != "" {
		err = errors.Join(err, removeDropIn(d.Unit))
	}
	return err
}

// removeKeeperFiles keeps the keeper's data directory under another name, because it may have the writes that a Disaster has lost.
func (d *database) removeKeeperFiles() error {
	return errors.Join(removeDropIn(d.keeperService()), dropUnitFile(d.reloadService()),
		os.RemoveAll(setup.KeeperDir(d.Database)), setAside(d.Keeper.DataDir))
}

// checkReleased refuses to take a member from an estate that may still fail over, or whose newest data is elsewhere.
func (r *removal) checkReleased(ctx context.Context, d *database) {
	var status keeper.Status
	err := readAdmin(ctx, d.Keeper.Listen.Admin, "/status", &status)

	const release = "run `pentad setup remove` in the setup's directory first"
	switch {
	case d.Number > 0 && status.Open:
		r.refuse("this machine has the primary of %s, and so its newest data: %s", d.Database, release)
	case d.Number > 0:
	case err != nil:
		r.refuse("the keeper of %s doesn't answer, so another member may have newer data: start %s, or use --force if you know that "+
			"no other member has been the primary", d.Database, d.keeperService())
	case status.Maintenance.IsZero() || !status.Open:
		r.refuse("the estate may still move %s, or has moved it, and two servers could then take writes: %s", d.Database, release)
	}
}

// giveBack replaces the keeper by the server's own unit.
func (d *database) giveBack(ctx context.Context) error {
	if err := dropUnit(ctx, d.keeperService()); err != nil {
		return err
	}
	if err := d.engine().afterKeeper(); err != nil {
		return err
	}
	if err := removeDropIn(d.Unit); err != nil {
		return err
	}
	return systemctl(ctx, "daemon-reload", "start "+d.Unit)
}

func (r *removal) instance(i setup.Instance, before unitHistory) {
	text, steps := "stop "+i.Unit+", which didn't run before", []string{"daemon-reload", "stop " + i.Unit}
	if before.Active {
		text, steps = "restart "+i.Unit+" without pentad run", []string{"daemon-reload", "restart " + i.Unit}
	}
	if !before.Enabled {
		steps = append(steps, "disable "+i.Unit)
	}

	if exists(dropIn(i.Unit)) || r.journal.Removing {
		r.addInterrupting(text, func(ctx context.Context) error {
			if err := removeDropIn(i.Unit); err != nil {
				return err
			}
			return systemctl(ctx, steps...)
		})
	}
	r.add("remove "+setup.RunDir(i.Application), func(context.Context) error {
		return errors.Join(os.RemoveAll(setup.RunDir(i.Application)), os.RemoveAll(setup.RunDataDir(i.Application)))
	})
	r.note("%s must use %s as its database's address again. Change its configuration before you go on.", i.Application, i.Origin)
}

func (r *removal) service(s setup.Service) {
	text := fmt.Sprintf("stop %s, and remove its files", unitOf(s))
	removeData := os.RemoveAll
	if s.Dir == setup.ServerDir {
		text, removeData = text+"; its data with the audit trail is only renamed", setAside
	}

	r.add(text, func(ctx context.Context) error {
		if err := dropUnit(ctx, unitOf(s)); err != nil {
			return err
		}
		return errors.Join(os.RemoveAll(s.Dir), removeData(dataDirOf(s)))
	})
}

// dropUnit stops and disables a unit, if it exists.
func dropUnit(ctx context.Context, name string) error {
	if showUnit(ctx, name).loaded() {
		if err := systemctl(ctx, "disable --now "+name); err != nil {
			return err
		}
	}
	return dropUnitFile(name)
}

// dropUnitFile removes a unit's file if setup has written it.
func dropUnitFile(name string) error {
	path := filepath.Join("/etc/systemd/system", name)
	if text, _ := os.ReadFile(path); !bytes.HasPrefix(text, []byte(setup.Heading)) {
		return nil
	}
	return os.Remove(path)
}
