//go:build e2e

package postgres_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/conformance"
	"pentad.dev/pentad/unitization/fence/postgres"
)

// The test follows docs/guides/connect/stores/postgres.md: a synchronous primary with two standbys, in Debian's layout, with TLS and under load.
func TestAnExistingDatabaseIsAdoptedAsTheDocsSay(t *testing.T) {
	t.Parallel()
	const password = `it's a\ "pass:word"`
	g := create(t, 1, "a", "b", "c")
	certificate, key := writeCertificate(t)
	_, primaryPort, _ := strings.Cut(g.Members[0].Address, ":")
	for i := range g.Members {
		m := &g.Members[i]
		data, etc := m.Config.DataDir, filepath.Join(m.Dir, "etc")
		if err := errors.Join(os.Mkdir(etc, 0o700), os.Rename(filepath.Join(data, "pg_hba.conf"), filepath.Join(etc, "pg_hba.conf")),
			os.Rename(filepath.Join(data, "pg_ident.conf"), filepath.Join(etc, "pg_ident.conf"))); err != nil {
			t.Fatal(err)
		}
		writeFile(t, filepath.Join(etc, "postgresql.conf"), readFile(t, filepath.Join(data, "postgresql.conf"))+fmt.Sprintf(`
			data_directory = '%s'
			hba_file = '%s/pg_hba.conf'
			ident_file = '%[2]s/pg_ident.conf'
			ssl = on
			ssl_cert_file = '%s'
			ssl_key_file = '%s'
			synchronous_standby_names = 'ANY 1 (old_b, old_c)'
			`, data, etc, certificate, key))
		if err := os.Remove(filepath.Join(data, "postgresql.conf")); err != nil {
			t.Fatal(err)
		}
		writeFile(t, filepath.Join(etc, "pg_hba.conf"), "host all,replication postgres,app 127.0.0.1/32 scram-sha-256\n")
		auto := ""
		if i > 0 {
			auto = fmt.Sprintf("primary_conninfo = 'host=127.0.0.1 port=%s user=postgres password=%s application_name=old_%s'\n", primaryPort, g.AdminPassword, m.Name)
		}
		writeFile(t, filepath.Join(data, "postgresql.auto.conf"), auto)
		writeFile(t, m.Config.PasswordFile, password+"\n")
		m.Command = append(m.Command, "-c", "config_file="+filepath.Join(etc, "postgresql.conf"))
		m.Config.TLS = postgres.TLS{CAFile: certificate}
	}
	w := g.idle(t)
	old := map[string]*conformance.Server{}
	for _, node := range w.Nodes {
		old[node.Name] = w.startByHand(node.Server.Log, node.Command...)
	}
	w.sql("a", "DROP SCHEMA pentad CASCADE", "DROP OWNED BY pentad", "DROP ROLE pentad")
	stop := w.Load()
	w.AwaitWrites("a")

	w.run(block(t, "sql"), "psql", "--no-psqlrc", "--set=ON_ERROR_STOP=1", "--dbname", w.AdminDSN(w.member("a").Address))
	w.sql("a", "ALTER ROLE pentad PASSWORD $$"+password+"$$")
	for _, m := range w.Members {
		hba := filepath.Join(m.Dir, "etc", "pg_hba.conf")
		writeFile(t, hba, readFile(t, hba)+strings.ReplaceAll(block(t, "hba"), "10.0.0.0/8", "127.0.0.1/32"))
		w.sql(m.Name, "SELECT pg_reload_conf()")
	}
	expectError(t, w.Node("a").Server.Start(t.Context()), "already runs a server")
	for _, name := range []string{"b", "c", "a"} {
		w.Must(old[name].Stop(t.Context(), syscall.SIGINT))
		w.Must(w.Node(name).Server.Start(t.Context()))
		w.Give(standing, name)
		w.AwaitWrites("a")
		if got := w.Node(name).Server.Launch().WasPrimary; got != (name == "a") {
			t.Errorf("%s: WasPrimary is %t", name, got)
		}
	}
	w.expectCheck(w.Task("a", standing), fence.CheckPrivileges, fence.Green)
	w.expectCheck(w.Task("a", standing), fence.CheckReplication, fence.Yellow, "old_b")

	// The primary dies with a commit that no standby has, so that pg_rewind runs in this layout too.
	position := w.Fence(10, "b", "c")
	w.sql("a", "SET synchronous_commit = local; CREATE TABLE surplus ()")
	w.Must(w.Node("a").Restart(t.Context()))
	w.Finish(10, "b", position, "b", "c")
	order := fence.Order{Action: fence.Open, Member: "b", Token: 10}
	w.Give(order, "a")
	w.AwaitWrites("b")
	stop()
	w.AwaitCopies("b")
	if missing := w.Oracle.Missing(w.IDs("b")); len(missing) > 0 || w.did("a", "copy") {
		t.Errorf("the writes %v are lost, or the old primary needed a copy", missing)
	}
	w.expectCheck(w.Task("b", order), fence.CheckReplication, fence.Green, "1 of 2")
	w.await("b", "SELECT count(*) = 2 FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) WHERE ssl")
	for _, m := range w.Members {
		if text := readFile(t, w.Node(m.Name).Server.Log) + readFile(t, filepath.Join(m.Config.DataDir, "postgresql.auto.conf")); strings.Contains(text, "pass:word") {
			t.Errorf("the log or the settings of %s have the password", m.Name)
		}
	}
}

// run runs one of PostgreSQL's programs.
func (w world) run(input, program string, args ...string) {
	w.t.Helper()
	cmd := exec.CommandContext(w.t.Context(), filepath.Join(filepath.Dir(w.Members[0].Command[0]), program), args...)
	cmd.Stdin, cmd.Env = strings.NewReader(input), []string{"LC_ALL=C"}
	if output, err := cmd.CombinedOutput(); err != nil {
		w.t.Fatalf("%s: %v: %s", program, err, output)
	}
}

// writeCertificate writes a certificate for 127.0.0.1 that is its own authority.
func writeCertificate(t *testing.T) (certificateFile, keyFile string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
	}
	template.Subject.CommonName = "members"
	certificate, errCertificate := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	private, errKey := x509.MarshalPKCS8PrivateKey(key)
	if err := errors.Join(errCertificate, errKey); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	certificateFile, keyFile = filepath.Join(dir, "a b.crt"), filepath.Join(dir, "key")
	writeFile(t, certificateFile, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})))
	writeFile(t, keyFile, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	return certificateFile, keyFile
}
