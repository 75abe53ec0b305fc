//go:build e2e

package oracle_test

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/conformance"
	"pentad.dev/pentad/unitization/fence/mysql/oracle"
)

// block returns the guide's code block that begins with a text.
func (g *group) block(language, begin string) string {
	_, rest, found := strings.Cut(string(guide), "```"+language+"\n"+begin)
	if !found {
		g.t.Fatalf("the guide has no %s block that begins with %q", language, begin)
	}
	rest, _, _ = strings.Cut(rest, "```")
	return begin + rest
}

// program runs one of MySQL's programs, and returns its output.
func (g *group) program(input []byte, name string, args ...string) []byte {
	g.t.Helper()
	cmd := exec.CommandContext(g.t.Context(), filepath.Join(filepath.Dir(g.member("a").Command[0]), name), append([]string{"--no-defaults"}, args...)...)
	cmd.Env, cmd.Stdin, cmd.Stderr = append(os.Environ(), "MYSQL_PWD="+g.password()), bytes.NewReader(input), g.t.Output()
	out, err := cmd.Output()
	g.Must(err)
	return out
}

// byHand starts a member's server without the driver.
func (g *group) byHand(name string) *conformance.Server {
	s := &conformance.Server{Command: g.member(name).Command, Log: os.DevNull, Prepare: func(context.Context) (fence.Launch, error) {
		return fence.Launch{Halt: syscall.SIGKILL}, nil
	}}
	g.Must(s.Start(g.t.Context()))
	g.t.Cleanup(func() { g.Must(s.Halt(context.Background())) })
	return s
}

// useTLS gives all members the certificate of httptest, which names 127.0.0.1.
func (g *group) useTLS() {
	server := httptest.NewTLSServer(nil)
	server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	file := filepath.Join(g.member("a").Folder, "server.pem")
	if err = errors.Join(err, os.WriteFile(file, append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), 0o600)); err != nil {
		g.t.Fatal(err)
	}
	for _, m := range g.local.Members {
		g.member(m.Name).Config.CAFile = file
		g.configure(m.Name, fmt.Sprintf("ssl-cert = %s\nssl-key = %[1]s", file))
	}
}

// TestGuide adopts a pair that was set up by hand, with its plugins installed, its binlogs outside the data directory, and TLS.
func TestGuide(t *testing.T) {
	g, described := create(t, 2, 1)
	g.useTLS()
	described.Audit = nil
	g.Store = conformance.New(t, described)
	if got := g.block("sql", ""); got != oracle.Setup {
		t.Fatalf("the guide has\n%s, want\n%s", got, oracle.Setup)
	}
	servers := map[string]*conformance.Server{}
	for _, m := range g.local.Members {
		g.configure(m.Name, g.block("ini", "")+"performance-schema = ON\nmysql-native-password = ON\nlog-bin = "+m.Folder+"/binlog")
		_, xPort, _ := net.SplitHostPort(loopback.Address(t))
		g.configure(m.Name, "mysqlx = ON\nmysqlx-bind-address = 127.0.0.1\nmysqlx-port = "+xPort+"\nmysqlx-socket = "+m.Folder+"/x")
		servers[m.Name] = g.byHand(m.Name)
		g.sql(m.Name, `SET sql_log_bin = 0; DROP DATABASE pentad; DROP USER pentad; INSTALL PLUGIN clone SONAME 'mysql_clone.so';
			INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'; INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'`)
		g.configure(m.Name, "rpl_semi_sync_source_timeout = 1000")
	}
	g.sql("a", "CREATE USER repl IDENTIFIED BY 'secret'; GRANT REPLICATION SLAVE ON *.* TO repl")
	g.sql("b", "STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_USER = 'repl', SOURCE_PASSWORD = 'secret', SOURCE_SSL = 1; START REPLICA")
	g.sql("a", strings.Replace(oracle.Setup, "'PASSWORD'", "?", 1), g.password())
	g.write("a", 2)
	g.AwaitCopies("a")

	a := g.Node("a")
	if got, found := a.Database.(fence.Lookout).Foreign(t.Context(), g.Task("a", open("a", 0))); !found || !got.Open || got.PID != servers["a"].PID() {
		t.Errorf("got the foreign server %+v, want the open process %d", got, servers["a"].PID())
	}
	g.fails(a.Server.Start(t.Context()), "is in use by process")
	for _, name := range []string{"b", "a"} {
		g.Must(servers[name].Stop(t.Context(), syscall.SIGTERM))
		g.Give(open("a", 0), name)
	}
	g.allGreen(open("a", 0))

	t.Log("a copy, a backup, and a parameter that needs a restart")
	g.empty("b")
	g.Give(open("a", 0), "b")
	at := func(name string) []string { return []string{"--user=root", "--socket=" + g.member(name).Config.Socket} }
	dump := g.program(nil, "mysqldump", append(at("b"), strings.Fields(g.block("sh", "mysqldump"))[1:]...)...)
	g.write("a", 2)
	g.sql("b", "SET PERSIST_ONLY innodb_read_io_threads = 2")
	g.restart("b")
	g.Give(open("a", 0))
	g.allGreen(open("a", 0))
	g.Move(10, "b")
	g.await("b", "SELECT @@innodb_read_io_threads = 2")
	g.write("b", 2)
	if loss := g.loss("a", ""); loss.Transactions != 0 {
		t.Errorf("got the loss %+v, want none", loss)
	}

	t.Log("a restore across the switchover")
	g.sql("a", "STOP REPLICA; SET GLOBAL read_only = 0; DROP DATABASE app; RESET BINARY LOGS AND GTIDS")
	g.program(dump, "mysql", at("a")...)
	binlogs, err := filepath.Glob(g.member("b").Folder + "/binlog.0*")
	g.Must(err)
	g.program(g.program(nil, "mysqlbinlog", binlogs...), "mysql", at("a")...)
	g.complete("a")
}
