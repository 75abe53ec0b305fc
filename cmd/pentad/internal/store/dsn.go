package store

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/process"
)

// The formats of connection strings.
const (
	dsnLibpq = "libpq"
	dsnJDBC  = "jdbc"
	dsnHosts = "hosts"
)

// dsnName matches the names that need no escaping in any format. MariaDB Connector/J has no way to escape others.
var dsnName = regexp.MustCompile(`^[A-Za-z0-9_.-]{1,63}$`)

// dsnOptions are the flags of pentad store dsn. All may be empty.
type dsnOptions struct {
	format, database, user string
	keepalives             bool
}

func newStoreDSNCommand() *cobra.Command {
	var options dsnOptions
	var shadow bool
	cmd := &cobra.Command{
		Use:   "dsn NAME",
		Short: "Print a connection string that finds the primary of a store",
		Long: `Print a connection string with all members of a store. The client tries them in turn, and uses the member that accepts writes. So the
string stays the same in a switchover. It contains no password.

  libpq   a URL for libpq 12 or later, and for pgx; the default for PostgreSQL
  jdbc    a URL for the PostgreSQL JDBC driver, or for MariaDB Connector/J 3; the default for MariaDB and MySQL
  hosts   only the addresses, separated by commas; the default for etcd

With --keepalives, libpq ends a connection about 25 s after the primary's machine has died, without limiting the time of a query. pgx can't
connect with these options. For other strings, the command prints on standard error what else the client needs.

Other clients, such as Oracle's Connector/J, can't choose a member. Give them an address of "pentad sidecar", which always leads to the
primary. See docs/guides/connect/stores/applications.md.`,
		Example: `  psql "$(pentad store dsn orders --database shop --user app --keepalives)"
  etcdctl --endpoints "$(pentad store dsn locks)" get key`,
		Args:    cli.ExactArgs("NAME"),
		PreRunE: func(*cobra.Command, []string) error { return options.validate() },
	}
	cmd.Flags().StringVar(&options.format, "format", "", "libpq, jdbc or hosts (default: it depends on the store's driver)")
	cmd.Flags().StringVar(&options.database, "database", "", "the `name` of a database to put into the string")
	cmd.Flags().StringVar(&options.user, "user", "", "the `name` of a user to put into the string")
	cmd.Flags().BoolVar(&options.keepalives, "keepalives", false,
		"add TCP keepalives to the format libpq: use it for all clients but pgx; jdbc always has them")
	cmd.Flags().BoolVar(&shadow, "shadow", false, "print the string of the store's shadow, which takes the writes of load tests")
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, args []string) (storeDSN, error) {
		store, err := c.Stores().Get(cmd.Context(), args[0], metav1.GetOptions{})
		if err == nil && shadow {
			err = options.useShadow(store)
		}
		if err != nil {
			return storeDSN{}, err
		}
		dsn, err := options.connectionString(store)
		return storeDSN{store.Name, dsn, options.note(store.Spec.Driver())}, err
	}, func(out io.Writer, found storeDSN) error {
		_, err := fmt.Fprintln(out, found.DSN)
		fmt.Fprintln(cmd.ErrOrStderr(), "Note:", found.Note)
		return err
	})
}

// storeDSN is the answer of pentad store dsn.
type storeDSN struct {
	Store string `json:"store"`
	DSN   string `json:"dsn"`
	// Note says what the string can't do.
	Note string `json:"note"`
}

func (o dsnOptions) validate() error {
	if !slices.Contains([]string{"", dsnLibpq, dsnJDBC, dsnHosts}, o.format) {
		return process.Usagef("--format: %q is not libpq, jdbc or hosts", o.format)
	}
	for _, flag := range [][2]string{{"--database", o.database}, {"--user", o.user}} {
		if flag[1] != "" && !dsnName.MatchString(flag[1]) {
			return process.Usagef("%s: %q must be 1 to 63 letters, digits, dots, hyphens and underscores: give other names to the client directly", flag[0], flag[1])
		}
	}
	return nil
}

// useShadow changes the options and the store, so that they describe the store's shadow.
func (o *dsnOptions) useShadow(store *v1alpha1.Store) error {
	shadow := store.Spec.Shadow
	if shadow == nil {
		return process.Usagef("--shadow: store %s declares no shadow: set its spec.shadow", store.Name)
	}
	if o.format != dsnHosts && store.Spec.Driver() != v1alpha1.DriverQuorum {
		o.database = cmp.Or(shadow.Database, o.database)
	} else if shadow.Address == "" {
		return process.Usagef("--shadow: the format hosts would lead to the real data of store %s: use another format, or set spec.shadow.address", store.Name)
	}
	if _, database := store.Spec.Members[0].Driver(); database != nil && shadow.Address != "" {
		store.Spec.Members, store.Spec.ElasticMember, database.Address = store.Spec.Members[:1], nil, shadow.Address
	}
	return nil
}

// connectionString returns the string for a store. It begins with the declared primary, not the current one, so that a switchover doesn't change it.
func (o dsnOptions) connectionString(store *v1alpha1.Store) (string, error) {
	driver := store.Spec.Driver()
	var formats []string // the default first
	switch driver {
	case v1alpha1.DriverPostgres, v1alpha1.DriverPatroni:
		formats = []string{dsnLibpq, dsnJDBC, dsnHosts}
	case v1alpha1.DriverMySQL:
		formats = []string{dsnJDBC, dsnHosts}
	case v1alpha1.DriverQuorum:
		formats = []string{dsnHosts}
	default:
		return "", process.Usagef("store %s has the driver %s, which declares no addresses of databases", store.Name, driver)
	}
	if o.format == "" {
		o.format = formats[0]
	} else if !slices.Contains(formats, o.format) {
		return "", process.Usagef("--format: %q doesn't fit the driver %s of store %s: use %s", o.format, driver, store.Name, strings.Join(formats, " or "))
	}
	var addresses []string
	for _, member := range store.Spec.AllMembers() {
		if _, database := member.Driver(); member.Center == store.Spec.Primary {
			addresses = slices.Insert(addresses, 0, database.Address)
		} else {
			addresses = append(addresses, database.Address)
		}
	}
	hosts, user := strings.Join(addresses, ","), ""
	if o.user != "" {
		user = "&user=" + o.user
	}
	// The time limits let a client pass over a member whose machine is gone.
	switch {
	case o.format == dsnHosts && o.database+o.user != "":
		return "", process.Usagef("--database and --user can't be used with the format hosts, which has only addresses")
	case o.format == dsnHosts:
		return hosts, nil
	case o.format == dsnLibpq:
		timers := deadpeer.UserTimeout
		if o.keepalives {
			timers = deadpeer.Libpq
		}
		return "postgresql://" + hosts + "/" + o.database + "?target_session_attrs=read-write&connect_timeout=2&" + timers + user, nil
	case driver != v1alpha1.DriverMySQL:
		return "jdbc:postgresql://" + hosts + "/" + o.database + "?targetServerType=primary&connectTimeout=2&" + deadpeer.PostgresJDBC + user, nil
	}
	// Connector/J doesn't look at read_only. But it goes on to the next host if it can't set a session variable. sql_notes accepts 1, which
	// is its default, and refuses 2.
	return "jdbc:mariadb:sequential://" + hosts + "/" + o.database + "?sessionVariables=sql_notes=@@read_only+1&connectTimeout=2000&" +
		deadpeer.MariaDBJDBC + user, nil
}

// note says what a client needs besides the string, to notice that the primary's machine has died.
func (o dsnOptions) note(driver string) string {
	const (
		sending = "a client that sends to a dead machine waits for 15 minutes, and no option of this library prevents that.\n"
		remedy  = `Use an address of "pentad sidecar", or set this on the client's machine or pod: `
	)

	switch {
	case driver == v1alpha1.DriverQuorum:
		return "addresses alone don't detect a dead machine. Turn on the keepalive of the etcd client, and give each request a deadline."
	case o.format == dsnHosts:
		return "addresses alone don't detect a dead machine, so turn on the client's TCP keepalive.\n" +
			remedy + deadpeer.KeepaliveSysctls + " " + deadpeer.RetriesSysctl
	case driver == v1alpha1.DriverMySQL:
		return sending + remedy + deadpeer.RetriesSysctl
	case o.format == dsnJDBC:
		return "this driver takes its TCP timers from the system, so by default it waits up to 2 hours for a dead machine.\n" +
			remedy + deadpeer.KeepaliveSysctls + " " + deadpeer.RetriesSysctl +
			"\nIf you can do neither, add socketTimeout=SECONDS, which also ends each query that takes longer."
	case o.keepalives:
		return "this string is only for libpq. For Go's pgx, leave out --keepalives."
	}
	return "for libpq, add --keepalives: without it, a client waits up to 2 hours for an answer from a dead machine.\n" +
		"With Go's pgx, " + sending + remedy + deadpeer.RetriesSysctl
}
