package keeper

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql"
	"pentad.dev/pentad/unitization/fence/mysql/oracle"
	"pentad.dev/pentad/unitization/fence/patroni"
	"pentad.dev/pentad/unitization/fence/postgres"
	"pentad.dev/pentad/unitization/fence/quorum"
	"pentad.dev/pentad/unitization/keeper/fuse"
)

// Drivers contains the block of each driver. A block has the same name as the driver in the Store.
type Drivers struct {
	Postgres *postgres.Config `json:"postgres,omitempty"`
	MySQL    *mysql.Config    `json:"mysql,omitempty"`
	Quorum   *quorum.Config   `json:"quorum,omitempty"`
	Patroni  *patroni.Config  `json:"patroni,omitempty"`
}

// driver is an entry in the list of drivers.
type driver struct {
	name string
	// chosen says that the configuration has the driver's block. The fields below may be used only then.
	chosen   bool
	validate func() error
	// dataDir returns the database's data folder. It is nil if something else manages the server.
	dataDir func() string
	// halt is the signal that ends a server which an earlier keeper has left.
	halt syscall.Signal
	// elects says that the members share one log and elect their own leader.
	elects bool
	build  func(fence.Site) (fence.Database, error)
}

// all returns the list of drivers.
func (d Drivers) all() []driver {
	return []driver{
		{
			name: "postgres", chosen: d.Postgres != nil, validate: func() error { return d.Postgres.Validate() },
			dataDir: func() string { return d.Postgres.DataDir }, halt: syscall.SIGQUIT,
			build: func(site fence.Site) (fence.Database, error) { return postgres.New(*d.Postgres, site) },
		},
		{
			name: "mysql", chosen: d.MySQL != nil, validate: func() error { return d.MySQL.Validate() },
			dataDir: func() string { return d.MySQL.DataDir }, halt: syscall.SIGKILL,
			build: func(site fence.Site) (fence.Database, error) {
				if oracle.Serves(*d.MySQL, site.Command) {
					return oracle.New(*d.MySQL, site)
				}
				return mysql.New(*d.MySQL, site)
			},
		},
		{
			name: "quorum", chosen: d.Quorum != nil, validate: func() error { return d.Quorum.Validate() }, elects: true,
			build: func(site fence.Site) (fence.Database, error) { return quorum.New(*d.Quorum, site) },
		},
		{
			name: "patroni", chosen: d.Patroni != nil, validate: func() error { return d.Patroni.Validate() },
			build: func(site fence.Site) (fence.Database, error) { return patroni.New(*d.Patroni, site) },
		},
	}
}

// checkCommand returns a process.UsageError unless the command that starts the server suits the driver.
func (d driver) checkCommand(command []string) error {
	switch {
	case d.dataDir == nil && len(command) > 0:
		return process.Usagef("the driver %s doesn't start the server, but the command %q was given: remove it", d.name, command[0])
	case d.dataDir == nil:
		return nil
	case len(command) == 0:
		return process.Usagef("the driver %s needs the command that starts the server: add it after --", d.name)
	}
	return fuse.CheckCommand(command)
}

// chosen returns the driver whose block is set.
func (d Drivers) chosen() (driver, error) {
	var names, set []string
	var found driver
	for _, entry := range d.all() {
		names = append(names, entry.name)
		if entry.chosen {
			found, set = entry, append(set, entry.name)
		}
	}
	switch len(set) {
	case 0:
		return found, fmt.Errorf("the block of a driver is missing: add one of %s", strings.Join(names, ", "))
	case 1:
		return found, nil
	}
	return found, fmt.Errorf("%s: a keeper has one driver: remove all but one of these blocks", strings.Join(set, ", "))
}

// validate checks the block of the chosen driver. own is the keeper's data folder.
func (d Drivers) validate(own string) error {
	entry, err := d.chosen()
	if err != nil {
		return err
	}
	if err := entry.validate(); err != nil {
		return prefixed(entry.name, err)
	}
	if entry.dataDir != nil && (within(own, entry.dataDir()) || within(entry.dataDir(), own)) {
		return fmt.Errorf("dataDir: %q overlaps %s.dataDir %q, which a rewind or a copy replaces: name a folder beside it",
			own, entry.name, entry.dataDir())
	}
	return nil
}

// prefixed puts the name of a block before the field in each of the joined errors.
func prefixed(block string, err error) error {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return fmt.Errorf("%s.%w", block, err)
	}
	var errs []error
	for _, err := range joined.Unwrap() {
		errs = append(errs, prefixed(block, err))
	}
	return errors.Join(errs...)
}

// within reports whether path is folder, or lies below it.
func within(path, folder string) bool {
	relative, err := filepath.Rel(folder, path)
	return err == nil && filepath.IsLocal(relative)
}
