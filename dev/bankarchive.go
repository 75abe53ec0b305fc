package dev

import (
	"errors"
	"net"
	"os"
	"path/filepath"
)

// roleRestore is a database server that recovers from a base backup and a WAL archive.
const roleRestore Role = "restore"

// takeBaseBackup copies the data directory of a PostgreSQL server that has never run, and prepares the copy for a recovery from the archive.
func takeBaseBackup(data, backup string) error {
	return errors.Join(os.Mkdir(backup, 0o700), os.CopyFS(backup, os.DirFS(data)), os.WriteFile(filepath.Join(backup, "recovery.signal"), nil, 0o600))
}

// Restore starts a server on the base backup from before the store's first start. The server replays the whole WAL archive, and only then
// accepts connections at dsn. Restore requires BankConfig.Archive, and works once for each store. The caller must call stop.
func (s *Site) Restore(store BankStore) (dsn string, stop func(), err error) {
	name := "restore-" + store.Name
	at, _, err := s.listen(name, databaseListener)
	if err != nil {
		return "", nil, err
	}
	_, port, _ := net.SplitHostPort(at[databaseListener]) // the address is valid
	spec := Spec{
		Name: name, Role: roleRestore, Binary: store.server, dir: "/", user: s.bank.user,
		Args: []string{"-D", store.backup, "-p", port, "-c", "archive_mode=off", "-c", "hot_standby=off"},
	}
	if err := errors.Join(s.supervisor.Add(spec), s.supervisor.Start(name)); err != nil {
		return "", nil, err
	}
	return store.dsn(at[databaseListener]), func() { s.supervisor.Stop(name); s.supervisor.Forget(name) }, nil
}
