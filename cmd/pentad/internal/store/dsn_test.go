package store

import (
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"pentad.dev/pentad/crds/v1alpha1"
)

// storeWithDriver returns a Store whose declared primary is its second member, and whose current primary is its first.
func storeWithDriver(driver string) *v1alpha1.Store {
	store := &v1alpha1.Store{Spec: v1alpha1.StoreSpec{Primary: "b"}, Status: v1alpha1.StoreStatus{Primary: "a"}}
	store.Name = "orders"
	for _, at := range [][2]string{{"a", "[2001:db8::1]:1"}, {"b", "db.example.com:2"}} {
		database := &v1alpha1.DatabaseDriver{Address: at[1]}
		member := map[string]v1alpha1.StoreMember{
			"postgres": {Postgres: database}, "patroni": {Patroni: database}, "mysql": {MySQL: database}, "quorum": {Quorum: database},
			"webhook": {Webhook: &v1alpha1.WebhookDriver{}},
		}[driver]
		member.Center = at[0]
		store.Spec.Members = append(store.Spec.Members, member)
	}
	return store
}

func TestConnectionStringsFitTheDriver(t *testing.T) {
	const hosts = "db.example.com:2,[2001:db8::1]:1"
	for _, c := range []struct {
		driver  string
		options dsnOptions
		want    string
	}{
		{"patroni", dsnOptions{keepalives: true}, "postgresql://" + hosts + "/?target_session_attrs=read-write&connect_timeout=2" +
			"&keepalives_idle=10&keepalives_interval=5&keepalives_count=3&tcp_user_timeout=25000"},
		{"postgres", dsnOptions{"jdbc", "shop", "app", false}, "jdbc:postgresql://" + hosts +
			"/shop?targetServerType=primary&connectTimeout=2&tcpKeepAlive=true&user=app"},
		{"mysql", dsnOptions{database: "shop"}, "jdbc:mariadb:sequential://" + hosts +
			"/shop?sessionVariables=sql_notes=@@read_only+1&connectTimeout=2000" +
			"&tcpKeepAlive=true&tcpKeepIdle=10&tcpKeepInterval=5&tcpKeepCount=3"},
		{"quorum", dsnOptions{}, hosts},
		{"mysql", dsnOptions{format: "libpq"}, `--format: "libpq" doesn't fit the driver mysql of store orders: use jdbc or hosts`},
		{"quorum", dsnOptions{user: "app"}, "--database and --user can't be used with the format hosts, which has only addresses"},
		{"webhook", dsnOptions{}, "store orders has the driver webhook, which declares no addresses of databases"},
	} {
		got, err := c.options.connectionString(storeWithDriver(c.driver))
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s, %+v:\ngot  %s\nwant %s", c.driver, c.options, got, c.want)
		}
	}
}

func TestConnectionStringsLetPgxTryEveryMember(t *testing.T) {
	dsn, err := dsnOptions{database: "shop", user: "app"}.connectionString(storeWithDriver("postgres"))
	if err != nil {
		t.Fatal(err)
	}
	got, err := pgconn.ParseConfig(dsn + "&sslmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	if len(got.RuntimeParams) != 1 || got.RuntimeParams["tcp_user_timeout"] == "" {
		t.Errorf("pgx would send %v to the server, want only tcp_user_timeout, which it knows", got.RuntimeParams)
	}
	second := slices.ContainsFunc(got.Fallbacks, func(f *pgconn.FallbackConfig) bool { return f.Host == "2001:db8::1" && f.Port == 1 })
	if got.Host != "db.example.com" || !second || got.Database != "shop" || got.User != "app" || got.ValidateConnect == nil {
		t.Errorf("pgx reads %s as %+v", dsn, got)
	}
}

func TestConnectionStringsSayWhatElseADeadMachineNeeds(t *testing.T) {
	for _, c := range []struct{ driver, format, want string }{
		{"postgres", "", "add --keepalives"},
		{"postgres", "libpq", "tcp_retries2"},
		{"patroni", "jdbc", "tcp_keepalive_time"},
		{"mysql", "", "tcp_retries2"},
		{"mysql", "hosts", "TCP keepalive"},
		{"quorum", "", "etcd client"},
	} {
		if got := (dsnOptions{format: c.format}).note(c.driver); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestConnectionStringsTakeNoOptionsFromNames(t *testing.T) {
	if err := (dsnOptions{user: "app&sslmode=disable"}).validate(); err == nil || !strings.HasPrefix(err.Error(), `--user: "app&`) {
		t.Errorf("got %v", err)
	}
}

func TestTheConnectionStringOfAShadowNeverLeadsToRealData(t *testing.T) {
	for _, c := range []struct {
		driver string
		shadow *v1alpha1.StoreShadow
		want   string
	}{
		{"postgres", &v1alpha1.StoreShadow{Database: "shop_shadow"}, "postgresql://db.example.com:2,[2001:db8::1]:1/shop_shadow?"},
		{"mysql", &v1alpha1.StoreShadow{Address: "shadow.example.com:3"}, "jdbc:mariadb:sequential://shadow.example.com:3/shop?"},
		{"quorum", &v1alpha1.StoreShadow{Database: "shop_shadow"}, "--shadow: the format hosts would lead to the real data"},
		{"postgres", nil, "--shadow: store orders declares no shadow"},
	} {
		store, options, got := storeWithDriver(c.driver), dsnOptions{database: "shop"}, ""
		store.Spec.Shadow = c.shadow
		err := options.useShadow(store)
		if err == nil {
			got, err = options.connectionString(store)
		}
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s, %+v: got %s, want %s", c.driver, c.shadow, got, c.want)
		}
	}
}
