//go:build e2e

package stores

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
)

// pgbouncer is where Debian installs the program. Most users don't have that directory in their PATH.
const pgbouncer = "/usr/sbin/pgbouncer"

// startPgBouncer starts a sidecar and PgBouncer with the settings of the guide. It returns the application's connection string.
func (p *pair) startPgBouncer() string {
	app, err := pgx.ParseConfig(p.store.Members[0].DSN)
	p.must(err)
	_, forwarder, _ := net.SplitHostPort(loopback.Address(p.T))
	_, pooler, _ := net.SplitHostPort(loopback.Address(p.T))
	guide, err := os.ReadFile("../../docs/guides/connect/stores/pgbouncer.md")
	p.must(err)
	users, dir := "userlist.txt", p.machine("hz-a").dir // PgBouncer refuses to run as root, so it runs as that directory's owner
	block := func(language string) string {
		_, text, _ := strings.Cut(string(guide), "```"+language+"\n")
		text, _, _ = strings.Cut(text, "```")
		return strings.NewReplacer("15432", forwarder, "6432", pooler, "orders", p.name, "shop", app.Database, "/etc/pgbouncer", dir).Replace(text)
	}
	state, err := os.MkdirTemp("", "sidecar") // the path of TempDir is too long for a socket
	p.must(err)
	p.Cleanup(func() { _ = os.RemoveAll(state) })
	config, err := yaml.Marshal(map[string]any{
		"relays": p.site.Relays("sz-a"), "dataDir": state, "certificates": p.issue("pgbouncer"),
		"listen": map[string]string{"socket": state + "/sidecar.sock", "admin": loopback.Address(p.T)},
	})
	p.must(err)
	p.startIn(state, p.binary, "sidecar", "--config", p.fileWith(string(config)+block("yaml")))
	p.must(os.WriteFile(filepath.Join(dir, users), fmt.Appendf(nil, "%q %q\n", app.User, app.Password), 0o644))
	p.must(os.WriteFile(filepath.Join(dir, "pgbouncer.ini"), []byte(block("ini")+"unix_socket_dir =\n"), 0o644))
	p.startIn(dir, pgbouncer, "pgbouncer.ini")
	return fmt.Sprintf("postgres://%s:%s@127.0.0.1:%s/%s?sslmode=disable", app.User, app.Password, pooler, app.Database)
}

func TestPgBouncerFollowsThePrimaryThroughTheSidecar(t *testing.T) {
	suite.Need(t, suite.Command(pgbouncer, "pgbouncer"))
	p := start(t, dev.BankConfig{Driver: v1alpha1.DriverPostgres, NoPermits: true})
	dsn := p.startPgBouncer()
	run := func(c *pgconn.PgConn, statement string) error {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		return c.Exec(ctx, statement).Close()
	}
	connect := func() (c *pgconn.PgConn) {
		p.succeeds("PgBouncer accepts a client", func() (err error) {
			c, err = pgconn.Connect(t.Context(), dsn)
			return err
		})
		t.Cleanup(func() { _ = c.Close(context.Background()) })
		return c
	}
	idle, busy := connect(), connect()
	p.must(run(busy, "BEGIN; INSERT INTO notes VALUES (1)"))
	p.must(run(idle, "INSERT INTO notes VALUES (2)"))

	// A move ends an open transaction. A client between two transactions keeps its connection.
	p.shows("lost: nothing", "switchover", "explain", p.moves("store move pair --to sh-a"))
	err := run(busy, "COMMIT")
	if t.Log("the open transaction gets:", err); err == nil {
		t.Fatal("a transaction from before the move has committed")
	}
	p.must(run(idle, "INSERT INTO notes VALUES (3)"))
	if p.has("sh-a", "1") || !p.has("sh-a", "2") || !p.has("sh-a", "3") {
		t.Fatal("the new primary must have exactly the acknowledged writes")
	}

	// A statement that arrives while no member is open waits for the next primary.
	p.awaitHealth()
	p.powerOff("sh-a")
	waiting := make(chan error, 1)
	go func() { waiting <- run(idle, "INSERT INTO notes VALUES (4)") }()
	p.moves("store move pair --to hz-a --mode Disaster --without-standby --old-primary PoweredOff")
	p.must(<-waiting)
	if !p.has("hz-a", "4") {
		t.Fatal("the new primary lacks the write that has waited")
	}
}
