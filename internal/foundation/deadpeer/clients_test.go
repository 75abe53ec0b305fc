//go:build linux && e2e

package deadpeer_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/process/suite"
)

const (
	// longQuery outlasts all timers. A client that has no result after patience counts as hanging.
	longQuery = 40 * time.Second
	patience  = 60 * time.Second
)

const succeeds, fails, hangs = "succeeds", "fails", "hangs"

// session runs a statement.
type session func(sql string) error

// client is a library with a URL. waiting and sending are what it does if the machine dies during or before a query.
type client struct {
	name             string
	connect          func(t *testing.T, url string) session
	url              string
	waiting, sending string
}

// program starts a client that prints "done" for each statement, and exits at an error.
func program(t *testing.T, name string, args ...string) session {
	cmd := exec.CommandContext(t.Context(), name, args...)
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	must(t, errors.Join(errIn, errOut, cmd.Start()))
	t.Cleanup(func() { _ = cmd.Wait() })

	lines := bufio.NewReader(out)
	return func(sql string) error {
		fmt.Fprintln(in, sql+";")
		for { // Java also prints warnings here
			if line, err := lines.ReadString('\n'); err != nil || strings.HasPrefix(line, "done") {
				return err
			}
		}
	}
}

func psql(t *testing.T, url string) session {
	return program(t, "psql", "-XAt", "-v", "ON_ERROR_STOP=1", url)
}

func jdbc(t *testing.T, url string) session {
	dir := os.Getenv("PENTAD_JDBC")
	return program(t, "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", dir+":"+dir+"/*", "Client", "jdbc:"+url)
}

// pgx connects with a dialer, or with its own for nil.
func pgx(dial pgconn.DialFunc) func(*testing.T, string) session {
	return func(t *testing.T, url string) session {
		config, err := pgconn.ParseConfig(url)
		must(t, err)
		if dial != nil {
			config.DialFunc = dial
		}

		conn, err := pgconn.ConnectConfig(t.Context(), config)
		must(t, err)
		t.Cleanup(func() { _ = conn.Conn().Close() })
		return func(sql string) error { return conn.Exec(context.Background(), sql).Close() }
	}
}

func TestClientsNoticeADeadMachineAndFinishLongQueries(t *testing.T) {
	if os.Getenv("PENTAD_JDBC") == "" {
		suite.Need(t, errors.New("set PENTAD_JDBC to the output of tools/jdbc.sh"))
	}
	pg, maria := startServers(t)
	pg, maria = "postgresql:"+pg, "mariadb:sequential:"+maria+"&connectTimeout=2000"

	allowed := outbound.AllowList{netip.MustParsePrefix("127.0.0.0/8")}
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		return deadpeer.Dial(ctx, address, allowed)
	}
	keepalive := func(ctx context.Context, _, address string) (net.Conn, error) {
		return outbound.System().Dial(ctx, address, allowed)
	}

	t.Run("with the defaults of Linux", func(t *testing.T) {
		try(t, []client{
			{"libpq", psql, pg + "&" + deadpeer.Libpq, fails, fails},
			{"libpq without options", psql, pg, hangs, hangs},
			{"Dial", pgx(dial), pg, fails, fails},
			{"keepalive alone", pgx(keepalive), pg, fails, hangs},
			{"PostgreSQL JDBC", jdbc, pg + "&" + deadpeer.PostgresJDBC, hangs, hangs},
			{"Connector/J", jdbc, maria + "&" + deadpeer.MariaDBJDBC, fails, hangs},
			{"Connector/J without options", jdbc, maria, hangs, hangs},
		})
	})

	t.Run("with the sysctls", func(t *testing.T) {
		run(t, "sysctl", strings.Fields(deadpeer.KeepaliveSysctls+" "+deadpeer.RetriesSysctl)...)
		try(t, []client{
			{"PostgreSQL JDBC", jdbc, pg + "&" + deadpeer.PostgresJDBC, fails, fails},
			{"PostgreSQL JDBC without options", jdbc, pg, hangs, fails},
			{"Connector/J", jdbc, maria + "&" + deadpeer.MariaDBJDBC, fails, fails},
			{"pgx", pgx(nil), pg, hangs, fails}, // Go's own keepalive takes 150 s
		})
	})
}

// try gives each client three sessions: one waits for the dying machine, one sends to it, and one runs a long query elsewhere.
func try(t *testing.T, clients []client) {
	var before, after []func()
	for _, c := range clients {
		sleep, hosts := "pg_sleep", "HOST"
		if strings.HasPrefix(c.url, "mariadb:") {
			// Connector/J reconnects before it reports the error, so it needs the next primary.
			_, rest, _ := strings.Cut(c.url, hosts)
			port, _, _ := strings.Cut(rest, "/")
			sleep, hosts = "sleep", hosts+port+","+alive
		}

		prepare := func(what, host, want string) func() {
			s := c.connect(t, strings.Replace(c.url, "HOST", strings.Replace(hosts, "HOST", host, 1), 1))
			if err := s("SELECT 'done'"); err != nil {
				t.Fatalf("%s can't connect: %v", c.name, err)
			}
			return func() {
				expect(t, c.name+", "+what, want, func() error { return s(fmt.Sprintf("SELECT 'done', %s(%v)", sleep, longQuery.Seconds())) })
			}
		}
		before = append(before, prepare("long query", alive, succeeds), prepare("waiting", dying, c.waiting))
		after = append(after, prepare("sending", dying, c.sending))
	}

	var running sync.WaitGroup
	defer running.Wait()
	for _, query := range before {
		running.Go(query)
	}
	time.Sleep(3 * time.Second) // the servers acknowledge the queries

	// A sender gets no error for a packet that is dropped on its arrival.
	run(t, "nft", "table ip death { chain in { type filter hook input priority 0; ip saddr "+dying+" drop; ip daddr "+dying+" drop; }; }")
	t.Cleanup(func() { run(t, "nft", "delete table ip death") })
	for _, query := range after {
		running.Go(query)
	}
}

func expect(t *testing.T, what, want string, do func() error) {
	began, result := time.Now(), make(chan error, 1)
	go func() { result <- do() }()

	got := succeeds
	select {
	case <-time.After(patience):
		got = hangs
	case err := <-result:
		if err != nil {
			got = fails
		}
	}

	t.Logf("%s: %s after %s", what, got, time.Since(began).Round(time.Second))
	if got != want {
		t.Errorf("%s: want that it %s", what, want)
	}
}
