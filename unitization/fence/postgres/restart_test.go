//go:build e2e

package postgres_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

func TestFilesWithWhichAMemberWouldNotWorkAreNotGreen(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	const conf, restart = "postgresql.conf", fence.CheckRestart
	for _, name := range []string{"a", "b"} {
		task, data := w.Task(name, standing), w.member(name).Config.DataDir
		certificate, key := writeCertificate(t)
		w.Must(os.Rename(certificate, filepath.Join(data, "server.crt")))
		w.Must(os.Rename(key, filepath.Join(data, "server.key")))
		for _, c := range []struct {
			file, line, check string
			light             fence.Light
			word              string
		}{
			{conf, "work_memory = 1MB", restart, fence.Red, "work_memory"},
			{conf, "shared_preload_libraries = 'typo'", restart, fence.Red, "typo"},
			{"postgresql.auto.conf", "shared_preload_libraries = 'typo'", restart, fence.Red, "typo"},
			{conf, "shared_preload_libraries = 'pg_stat_statements'", restart, fence.Yellow, "shared_preload_libraries"},
			{conf, "ssl = on", restart, fence.Green, ""},
			{conf, "ssl = on\nssl_key_file = 'gone.key'", restart, fence.Red, "gone.key"},
			{conf, "wal_level = minimal", restart, fence.Red, "wal_level"},
			{conf, "shared_buffers = 1TB", restart, fence.Yellow, "shared_buffers"},
			{conf, "hba_file = '" + data + "/gone.conf'", restart, fence.Yellow, "hba_file"},
			{"pg_hba.conf", "host all all 127.0.0.1/32 scram", restart, fence.Red, "pg_hba.conf has a mistake in line"},
			{"pg_hba.conf", "host all pentad ::1/128 reject", restart, fence.Yellow, "since the last reload"},
			{conf, "default_transaction_read_only = yes", fence.CheckConnections, fence.Red, "default_transaction_read_only"},
		} {
			path := filepath.Join(data, c.file)
			old := readFile(t, path)
			writeFile(t, path, old+"\n"+c.line+"\n")
			w.Must(w.Node(name).Reload()) // forgets the last trial
			w.expectCheck(task, c.check, c.light, c.word)
			writeFile(t, path, old)
			w.sql(name, "SELECT pg_reload_conf()")
			w.expectCheck(task, c.check, fence.Green)
		}
	}

	a := w.Task("a", standing)
	w.sql("a", "ALTER DATABASE app SET default_transaction_read_only = true", "REVOKE SELECT ON pg_hba_file_rules FROM pentad")
	w.expectCheck(a, fence.CheckConnections, fence.Yellow, "the database app")
	w.expectCheck(a, restart, fence.Yellow, "GRANT")
	for _, check := range w.Node("a").Database.Inspect(t.Context(), a).Checks {
		if check.Name == restart {
			w.sql("a", strings.TrimPrefix(check.Remedy, "run at the primary: "))
		}
	}
	w.expectCheck(a, restart, fence.Green)
	hba := filepath.Join(w.member("a").Config.DataDir, "pg_hba.conf")
	old := readFile(t, hba)
	writeFile(t, hba, "host all postgres,app 127.0.0.1/32 scram-sha-256\n")
	w.expectCheck(a, restart, fence.Red, "no line for the role pentad")
	writeFile(t, hba, old)
	w.sql("a", "ALTER ROLE pentad PASSWORD 'another'", "SELECT pg_reload_conf()")
	w.expectCheck(a, restart, fence.Red, "would not start", "passwordFile")
}

// The way out is the one in docs/guides/connect/stores/postgres.md.
func TestAnExpiringPasswordIsReportedAndCanBeRenewedAtAClosedStore(t *testing.T) {
	t.Parallel()
	w := create(t, 1, "a", "b").start(t)
	a := w.Task("a", standing)
	w.sql("a", "ALTER ROLE pentad VALID UNTIL '"+time.Now().AddDate(0, 0, 3).Format(time.DateOnly)+"'")
	w.expectCheck(a, fence.CheckPrivileges, fence.Yellow, "is valid only until")
	w.sql("a", "ALTER ROLE pentad VALID UNTIL '2020-01-01'")
	w.expectCheck(a, fence.CheckRestart, fence.Red, "would not start")
	expectError(t, w.Try(t.Context(), "a", fence.Order{Action: fence.Fence, Token: 10}, nil), "VALID UNTIL")

	hba := filepath.Join(w.member("a").Config.DataDir, "pg_hba.conf")
	old := readFile(t, hba)
	writeFile(t, hba, "host postgres pentad 127.0.0.1/32 trust\n"+old)
	w.sql("a", "SELECT pg_reload_conf()")
	abort, ended := fence.Order{Action: fence.Unfence, Member: "a", Token: 11}, make(chan error, 1)
	go func() { ended <- w.Do("a", abort) }()
	w.await("a", "SELECT NOT pg_is_in_recovery()")
	writeFile(t, hba, old)
	w.sql("a", "SET synchronous_commit = local", "ALTER ROLE pentad VALID UNTIL 'infinity'", "SELECT pg_reload_conf()")
	w.Give(abort, "b")
	w.Must(<-ended)
	w.write("a", 1)
}
