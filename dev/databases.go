package dev

import (
	"context"
	"fmt"
	"path/filepath"

	"pentad.dev/pentad/crds/v1alpha1"
	mysqllocal "pentad.dev/pentad/unitization/fence/mysql/local"
	postgreslocal "pentad.dev/pentad/unitization/fence/postgres/local"
	"pentad.dev/pentad/unitization/keeper"
)

// database is a kind of database that is installed on this machine.
type database struct {
	// user runs the servers and their keepers if this process runs as root.
	user string
	// create makes the data folders of a store below a folder, and sets store.dsn. It returns one server for each member.
	create func(ctx context.Context, folder string, store *BankStore, synchronous bool) ([]databaseServer, error)
}

// databaseServer is what a keeper needs for one member.
type databaseServer struct {
	// folder contains the data folder, and has room for the keeper's files.
	folder  string
	drivers keeper.Drivers
	command []string
}

// findDatabase returns the database for a driver. If its programs are missing, the error says what to install.
func findDatabase(driver string) (database, error) {
	switch driver {
	case v1alpha1.DriverPostgres:
		_, err := postgreslocal.Find()
		return database{user: "postgres", create: createPostgres}, err
	case v1alpha1.DriverMySQL:
		_, err := mysqllocal.Find()
		return database{user: "mysql", create: createMariaDB}, err
	}
	return database{}, fmt.Errorf("driver: %q must be %s or %s", driver, v1alpha1.DriverPostgres, v1alpha1.DriverMySQL)
}

func createPostgres(ctx context.Context, folder string, store *BankStore, synchronous bool) (servers []databaseServer, err error) {
	options := postgreslocal.Options{Dir: filepath.Join(folder, store.Name)}
	if synchronous {
		options.Acknowledgements = len(store.Members) / 2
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
	for _, m := range group.Members {
		m.Config.TLS.Mode = "disable" // the servers have no certificates, and each attempt with TLS would cost them a process
		servers = append(servers, databaseServer{folder: m.Dir, drivers: keeper.Drivers{Postgres: &m.Config}, command: m.Command})
	}
	return servers, nil
}

// createMariaDB makes every store asynchronous. The driver turns semi-synchronous replication on.
func createMariaDB(ctx context.Context, folder string, store *BankStore, _ bool) (servers []databaseServer, err error) {
	options := mysqllocal.Options{Folder: filepath.Join(folder, store.Name), Listen: map[string]string{}, Advertise: map[string]string{}}
	for _, m := range store.Members {
		options.Members = append(options.Members, m.Center)
		options.Listen[m.Center], options.Advertise[m.Center] = m.address, m.link
	}
	group, err := mysqllocal.Create(ctx, options)
	if err != nil {
		return nil, err
	}
	store.dsn = group.DSN
	for _, m := range group.Members {
		command := append(m.Command, "--skip-log-error") // the server then writes into its keeper's log, which the drill keeps
		servers = append(servers, databaseServer{folder: m.Folder, drivers: keeper.Drivers{MySQL: &m.Config}, command: command})
	}
	return servers, nil
}
