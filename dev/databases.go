package dev

import (
	"context"
	"fmt"
	"os/user"
	"path/filepath"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/outbound"
	mysqllocal "pentad.dev/pentad/unitization/fence/mysql/local"
	postgreslocal "pentad.dev/pentad/unitization/fence/postgres/local"
	"pentad.dev/pentad/unitization/keeper"
)

// database is a kind of database that is installed on this machine.
type database struct {
	// user runs the servers and their keepers if this process runs as root.
	user string
	// create makes the data directories of a store, and records in it how to reach them. It returns one server for each member.
	create func(ctx context.Context, b *bank, store *BankStore) ([]databaseServer, error)
}

// databaseServer is what a keeper needs for one member.
type databaseServer struct {
	// folder contains the data folder, and has room for the keeper's files.
	folder  string
	drivers keeper.Drivers
	command []string
}

// findDatabase returns the database of the configuration. If its programs are missing, the error says what to install.
func (c *BankConfig) findDatabase() (database, error) {
	switch c.Driver {
	case v1alpha1.DriverPostgres:
		_, err := postgreslocal.Find()
		return database{user: "postgres", create: createPostgres}, err
	case v1alpha1.DriverMySQL:
		find := mysqllocal.Find
		if c.MySQL {
			find = mysqllocal.FindMySQL
		}
		_, err := find()
		return database{user: "mysql", create: createMySQL}, err
	}
	return database{}, fmt.Errorf("driver: %q must be %s or %s", c.Driver, v1alpha1.DriverPostgres, v1alpha1.DriverMySQL)
}

func createPostgres(ctx context.Context, b *bank, store *BankStore) (servers []databaseServer, err error) {
	options := postgreslocal.Options{Dir: filepath.Join(b.folder, store.Name), Archive: b.Archive}
	if b.Elastic {
		options.Unlisted = 1
	}
	if store.Synchronous && !b.Asynchronous {
		options.Acknowledgements = (len(store.Members) - options.Unlisted) / 2
	}
	for _, m := range store.Members {
		options.Members, options.Addresses = append(options.Members, m.Center), append(options.Addresses, m.address)
	}
	options.PrimaryAt = store.Members[0].link
	group, err := postgreslocal.Create(ctx, options)
	if err != nil {
		return nil, err
	}
	store.dsn, store.password = func(address string) string { return group.DSN(address) }, group.AppPassword
	if b.Archive {
		first := group.Members[0]
		store.Archive, store.backup, store.server = group.Archive, filepath.Join(options.Dir, "base.backup"), first.Command[0]
		if err := takeBaseBackup(first.Config.DataDir, store.backup); err != nil {
			return nil, err
		}
	}
	for i, m := range group.Members {
		store.Members[i].AdminDSN, store.Members[i].DataDir = group.AdminDSN(m.Address)+"&dbname="+postgreslocal.AppDatabase, m.Config.DataDir
		m.Config.TLS.Mode = "disable" // the servers have no certificates, and each attempt with TLS would cost them a process
		servers = append(servers, databaseServer{folder: m.Dir, drivers: keeper.Drivers{Postgres: &m.Config}, command: m.Command})
	}
	return servers, nil
}

// createMySQL makes every store asynchronous. The driver turns semi-synchronous replication on.
func createMySQL(ctx context.Context, b *bank, store *BankStore) (servers []databaseServer, err error) {
	options := mysqllocal.Options{MySQL: b.MySQL, Folder: filepath.Join(b.folder, store.Name), Listen: map[string]string{}, Advertise: map[string]string{}}
	for _, m := range store.Members {
		options.Members = append(options.Members, m.Center)
		options.Listen[m.Center], options.Advertise[m.Center] = m.address, m.link
	}
	group, err := mysqllocal.Create(ctx, options)
	if err != nil {
		return nil, err
	}
	store.dsn = group.DSN
	admin, err := administrator(b.MySQL, group)
	if err != nil {
		return nil, err
	}
	for i, m := range group.Members {
		store.Members[i].AdminDSN = fmt.Sprintf("%s@unix(%s)/%s", admin, m.Config.Socket, mysqllocal.Application)
		store.Members[i].DataDir = m.Config.DataDir
		command := append(m.Command, "--skip-log-error") // the server then writes into its keeper's log, which the drill keeps
		servers = append(servers, databaseServer{folder: m.Folder, drivers: keeper.Drivers{MySQL: &m.Config}, command: command})
	}
	return servers, nil
}

// administrator returns the account that administers a group through its Unix sockets, as the start of a DSN.
func administrator(mySQL bool, group *mysqllocal.Group) (string, error) {
	if mySQL {
		password, err := outbound.ReadText(group.Members[0].Config.PasswordFile)
		return "root:" + password, err
	}
	current, err := user.Current() // MariaDB asks the kernel for the socket's user
	if err != nil {
		return "", err
	}
	return current.Username, nil
}
