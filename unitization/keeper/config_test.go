package keeper

import (
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"

	"pentad.dev/pentad/process"
)

const goodConfig = `store: orders
center: hz-a
dataDir: /var/lib/keeper
listen: {grpc: "127.0.0.1:7450"}
certificates: {cert: a, key: b, ca: c}
agent: {cluster: hz-a-vm, permits: ["127.0.0.1:7420"]}
postgres: {dataDir: /var/lib/db, passwordFile: /etc/password}
`

func parse(old, with string) (c Config, err error) {
	err = process.ParseConfig("keeper.yaml", []byte(strings.Replace(goodConfig, old, with, 1)), &c)
	return c, err
}

func wantUsageError(t *testing.T, err error, want string) {
	t.Helper()
	var usage *process.UsageError
	if !errors.As(err, &usage) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want a usage error with %q", err, want)
	}
}

const (
	postgresBlock = "postgres: {dataDir: /var/lib/db, passwordFile: /etc/password}"
	quorumBlock   = `quorum: {endpoint: "127.0.0.1:2379"}`
)

func TestAWrongConfigurationIsRefusedByName(t *testing.T) {
	if _, err := parse("", ""); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][3]string{
		{"orders", "Orders", `store: "Orders" must be a name`},
		{"center: hz-a\n", "", `center: "" must be a name`},
		{"/var/lib/keeper", "keeper", `dataDir: "keeper" must be an absolute path`},
		{"/var/lib/keeper", "/var/lib/db/keeper", `overlaps postgres.dataDir "/var/lib/db"`},
		{"/var/lib/keeper", "/var/lib", "overlaps postgres.dataDir"},
		{"store:", "user: root\nstore:", `user: "root" must not run a database`},
		{"127.0.0.1:7450", "7450", `listen.grpc: "7450" is not host:port`},
		{"{grpc:", "{admin: here, grpc:", `listen.admin: "here"`},
		{"key: b, ", "", "certificates.key"},
		{"cluster: hz-a-vm, ", "", "agent.cluster"},
		{`["127.0.0.1:7420"]`, `["a:1", "a:1"]`, `agent.permits[1]: "a:1" is there twice`},
		{`["127.0.0.1:7420"]`, `[a, b, c, d, e, f, g, h, i]`, "agent.permits: has 9 addresses"},
		{postgresBlock, "", "add one of postgres, mysql, quorum"},
		{postgresBlock, postgresBlock + "\n" + quorumBlock, "postgres, quorum: a keeper has one driver"},
		{postgresBlock, "postgres: {}", "\npostgres.passwordFile: must name"},
		{"postgres:", "oracle:", `unknown field "oracle"`},
	} {
		_, err := parse(c[0], c[1])
		wantUsageError(t, err, c[2])
	}
}

func TestTheCommandMustSuitTheDriver(t *testing.T) {
	for _, c := range []struct {
		block   string
		command []string
		want    string
	}{
		{postgresBlock, nil, "needs the command that starts the server"},
		{postgresBlock, []string{"pg_ctl", "start"}, "name the server itself"},
		{quorumBlock, []string{"etcd"}, "doesn't start the server"},
	} {
		config, err := parse(postgresBlock, c.block)
		if err != nil {
			t.Fatal(err)
		}
		_, err = New(config, c.command, slog.New(slog.DiscardHandler))
		wantUsageError(t, err, c.want)
	}
}

func TestTheUserMustExistAndMustNotBeRoot(t *testing.T) {
	config, err := parse("", "")
	if err != nil {
		t.Fatal(err)
	}
	if err := config.BecomeUser(); os.Geteuid() == 0 {
		wantUsageError(t, err, "user: must name the database's user")
	} else if err != nil {
		t.Error(err)
	}
	config.User = "no-such-user-here"
	wantUsageError(t, config.BecomeUser(), `"no-such-user-here" must be a user of this machine`)
}
