//go:build e2e

package postgres_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/unitization/fence"
)

const (
	ownLines = "host all,replication pentad,postgres 127.0.0.1/32 scram-sha-256\n"
	appLine  = "host app app 127.0.0.0/24 scram-sha-256\n"
)

func (w world) edit(member, file, text string) {
	writeFile(w.t, filepath.Join(w.member(member).Config.DataDir, file), text+"\n")
}

func (w world) loadRules(member, lines string) {
	w.edit(member, "pg_hba.conf", ownLines+lines)
	w.sql(member, "SELECT pg_reload_conf()")
}

func (w world) expectLogins(light fence.Light, words ...string) {
	w.t.Helper()
	w.expectCheck(w.Task("b", standing), fence.CheckLogins, light, words...)
}

func TestLoginsAreRedExactlyIfTheStandbyRefusesTheApplication(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	w.sql("a", "CREATE ROLE inner_group ROLE app", "CREATE ROLE outer_group ROLE inner_group")
	w.loadRules("a", appLine+"host replication all 192.0.2.2/32 md5\nhost postgres pentad 192.0.2.2/32 md5")
	w.edit("b", "users", "app")
	w.edit("b", "more.conf", "host app app all reject")

	cases := [][2]string{
		{"", `"app" in the database "app" from 127.0.0.0 without TLS (pg_hba.conf:2), but at this member no line matches`},
		{"# shop\r\nhost\t\"app\" \\\n app 127.0.0.9 255.255.255.0 md5 # note", ""},
		{"host all all 127.0.0.1/32 reject\n" + appLine, "pg_hba.conf:2 rejects"},
		{appLine + "host all all all reject", ""},
		{"hostssl app app all md5", "no line matches"},
		{"host sameuser +outer_group 127.0.0.0/25 md5\nhost samerole @users 127.0.0.128/25 md5", ""},
		{"host app app 127.0.0.0/32 md5", "from 127.0.0.1"},
	}
	if w.version(t) >= 16 {
		cases = append(cases, [2]string{"host /^ap /p$ all md5", ""}, [2]string{"include more.conf\n" + appLine, "more.conf:1"})
	}

	for _, c := range cases {
		lines, refusal := c[0], c[1]
		w.loadRules("b", lines)
		w.Eventually("a real login with "+lines, func(ctx context.Context) error {
			conn, err := pgx.Connect(ctx, w.DSN(w.member("b").Address))
			if err == nil {
				_ = conn.Close(ctx)
			}
			if refusal == "" {
				return err
			}
			if err == nil {
				return fmt.Errorf("the login succeeded, want the refusal %q", refusal)
			}
			return nil
		})

		if refusal == "" {
			w.expectLogins(fence.Green)
		} else {
			w.expectLogins(fence.Red, refusal, "libpq tries no further host")
		}
	}
}

func TestLoginsCountEditsThatWereNotReloaded(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	w.loadRules("a", appLine)
	w.loadRules("b", "")
	w.expectLogins(fence.Red)

	w.edit("b", "pg_hba.conf", ownLines+appLine)
	w.expectLogins(fence.Red, "this member has not reloaded")
	w.Must(w.Node("b").Reload())
	w.expectLogins(fence.Yellow, "this member has not reloaded")
	w.loadRules("b", appLine)
	w.expectLogins(fence.Green)

	// The switchover would load the standby's file, and the primary still accepts the application.
	w.edit("a", "pg_hba.conf", ownLines)
	w.edit("b", "pg_hba.conf", ownLines)
	w.expectLogins(fence.Red, "a has not reloaded")
	w.expectCheck(w.Task("a", standing), fence.CheckLogins, fence.Yellow, "has not reloaded")

	w.loadRules("b", "host app app all typo")
	w.expectLogins(fence.Yellow, "can't load")
}

func TestLoginsAreComparedWithADeadPrimaryAsLastSeen(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	w.loadRules("a", appLine)
	w.loadRules("b", "")
	w.expectLogins(fence.Red, "127.0.0.0")

	w.halt("a")
	w.Must(w.Node("b").Reload())
	w.expectLogins(fence.Red, "no line matches", "as last seen")
	w.loadRules("b", appLine)
	w.expectLogins(fence.Yellow, "as last seen")
}

func TestLoginsCompareMapsOptionsAndTLS(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)

	const ldap = "host app app 192.0.2.0/24 ldap ldapserver=ldap.invalid ldapbasedn=x ldapbinddn=y ldapbindpasswd=hush"
	w.loadRules("a", ldap+"1")
	w.loadRules("b", ldap+"2")
	w.expectLogins(fence.Yellow, "other options")
	if got := fmt.Sprint(w.Node("b").Database.Inspect(t.Context(), w.Task("b", standing))); strings.Contains(got, "hush") {
		t.Errorf("the evidence has a password: %s", got)
	}

	w.edit("a", "pg_ident.conf", "one www app")
	w.loadRules("a", "local app app peer map=one")
	w.loadRules("b", "local app app peer map=two")
	w.expectLogins(fence.Yellow, "GRANT SELECT ON pg_ident_file_mappings")
	w.sql("a", "GRANT SELECT ON pg_ident_file_mappings TO pentad; GRANT EXECUTE ON FUNCTION pg_ident_file_mappings TO pentad")
	w.expectLogins(fence.Red, `doesn't map "www"`)
	w.edit("b", "pg_ident.conf", "two www app")
	w.sql("b", "SELECT pg_reload_conf()")
	w.expectLogins(fence.Green)

	certificate, key := writeCertificate(t)
	on := []string{"ssl_cert_file = '" + certificate + "'", "ssl_key_file = '" + key + "'", "ssl = on"}
	w.alter("a", on...)
	w.expectLogins(fence.Red, "ssl is off")
	w.alter("b", on...)
	w.expectLogins(fence.Green)
	w.sql("b", "ALTER SYSTEM RESET ssl")
	w.expectLogins(fence.Red, "ssl is off")
}
