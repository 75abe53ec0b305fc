package machine

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// applicationAccountsSQL leaves out roles, the server's own accounts, and those that work only at the Unix socket.
const applicationAccountsSQL = `SELECT user, host FROM mysql.user WHERE is_role = 'N' AND plugin <> 'unix_socket'
  AND user NOT IN ('', 'root', 'mysql', 'mariadb.sys', 'debian-sys-maint', 'pentad') ORDER BY user, host`

// draftHost is the host of an account while it gets its privileges. A rename then makes it appear complete.
const draftHost = "pentad-draft.invalid"

// sqlAccount is an account of MariaDB.
type sqlAccount struct{ user, host string }

// String returns the account as SHOW GRANTS writes it.
func (a sqlAccount) String() string {
	quote := func(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }
	return quote(a.user) + "@" + quote(a.host)
}

func sqlText(text string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(text) + "'"
}

// admits reports whether the account's host matches an address. See "Host Name Component" in the documentation of CREATE USER.
func (a sqlAccount) admits(ip netip.Addr) bool {
	if base, mask, ok := strings.Cut(a.host, "/"); ok {
		network := net.IPNet{IP: net.ParseIP(base), Mask: net.IPMask(net.ParseIP(mask).To4())}
		return network.Contains(ip.AsSlice())
	}

	pattern := strings.NewReplacer("%", ".*", "_", ".").Replace(regexp.QuoteMeta(a.host))
	matches, _ := regexp.MatchString("^"+pattern+"$", ip.String())
	return matches || a.host == "localhost" && ip.IsLoopback()
}

// accountCopy is an account that the application lacks at one of its machines.
type accountCopy struct{ from, to sqlAccount }

// missingAccounts returns a copy for each user who can log in from one of the application's machines, but not from another. admits is false
// if no account matches any of them.
func missingAccounts(all []sqlAccount, l logins) (missing []accountCopy, admits bool) {
	for _, a := range slices.Clone(all) {
		if a.host == draftHost || !slices.ContainsFunc(l.sources(), a.admits) {
			continue
		}

		admits = true
		for _, client := range l.clients {
			if !slices.ContainsFunc(all, func(other sqlAccount) bool { return other.user == a.user && other.admits(client) }) {
				made := sqlAccount{a.user, client.String()}
				missing, all = append(missing, accountCopy{a, made}), append(all, made)
			}
		}
	}
	return missing, admits
}

// admitClients works at the open member only. Replication takes the accounts to the others.
func (m mariaDBServer) admitClients(ctx context.Context, in *installation) {
	if len(m.Clients) == 0 || m.Number > 0 && !exists(m.DataDir+"/mysql") {
		return
	}
	if f, err := m.facts(ctx); err != nil || f.readOnly {
		if err != nil && m.handedOver() {
			in.note("The accounts of the applications' machines were not checked: %v.", err)
		}
		return
	}

	rows, err := m.asAdmin(ctx, applicationAccountsSQL)
	if err != nil {
		in.refuse("database %s: %v", m.Database, err)
		return
	}
	var all []sqlAccount
	for row := range strings.Lines(rows) {
		user, host, _ := strings.Cut(strings.TrimSuffix(row, "\n"), "\t")
		all = append(all, sqlAccount{user, host})
	}

	missing, admits := missingAccounts(all, loginsOf(m.database))
	if !admits {
		in.note("No account of %s is known to admit the applications' machines, %s. Create one for all of them.",
			m.Database, strings.Join(m.Clients, " and "))
	}
	for _, c := range missing {
		in.add(fmt.Sprintf("create the account %s like %s", c.to, c.from), func(ctx context.Context) error { return m.copyAccount(ctx, c) })
	}
}

func (m mariaDBServer) copyAccount(ctx context.Context, c accountCopy) error {
	definition, err := m.asAdmin(ctx, fmt.Sprintf("SHOW CREATE USER %s; SHOW GRANTS FOR %[1]s", c.from))
	if err != nil {
		return err
	}

	draft := sqlAccount{c.to.user, draftHost}
	statements := strings.ReplaceAll(strings.ReplaceAll(definition, c.from.String(), draft.String()), "\n", ";\n")
	_, err = m.asAdmin(ctx, fmt.Sprintf("DROP USER IF EXISTS %s;\n%s;\nRENAME USER %[1]s TO %[3]s;", draft, statements, c.to))
	return err
}
