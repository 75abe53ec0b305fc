//go:build e2e

package stores

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence/access"
	"pentad.dev/pentad/unitization/fence/patroni"
	"pentad.dev/pentad/unitization/fence/postgres/local"
	"pentad.dev/pentad/unitization/keeper"
)

// patroniFile configures a cluster with one node.
const patroniFile = `
scope: $name
name: $name
etcd3: {host: "$etcd"}
watchdog: {mode: "off"}
restapi: {listen: "$api", connect_address: "$api", authentication: {username: keeper, password: $password}}
bootstrap:
  initdb: [no-sync]
  dcs:
    ttl: 120
    loop_wait: 1
    retry_timeout: 30
    postgresql: {use_pg_rewind: true, parameters: {fsync: "off", shared_buffers: 16MB, autovacuum: "off", unix_socket_directories: $dir}}
    $standby
postgresql:
  listen: "$address"
  connect_address: "$address"
  data_dir: $dir/data
  bin_dir: $bin
  pgpass: $dir/pgpass
  authentication: {superuser: {username: postgres, password: $password}, replication: {username: replicator, password: $password}}
  pg_hba: [host all all 127.0.0.1/32 scram-sha-256, host replication all 127.0.0.1/32 scram-sha-256]
  basebackup: [no-sync, checkpoint: fast]
`

// startPatroni starts a pair of Patroni clusters with their keepers, as the guide describes it.
func startPatroni(t *testing.T) *pair {
	bin, err := local.Find()
	suite.Need(t, err, suite.Command("patroni", "patroni and python3-etcd"), suite.Command("etcd", "etcd-server"))
	p := &pair{estate: startEstate(t, "pair", nil), driver: "pgx"}
	owner, err := local.Owner()
	p.must(err)
	guide, err := os.ReadFile("../../docs/guides/connect/stores/patroni.md")
	p.must(err)
	setup := strings.ReplaceAll(regexp.MustCompile("(?s)```sql(.*?)```").FindStringSubmatch(string(guide))[1], "'PASSWORD'", "'"+password+"'") + createNotes
	values := map[string]string{"etcd": p.startEtcd("patroni")[0], "bin": bin, "password": password}
	spec, secret := v1alpha1.StoreSpec{Primary: "hz-a"}, p.fileWith(password)
	for _, place := range p.site.Estate().Places()[:2] {
		dir, err := os.MkdirTemp("", "patroni") // the owner can't enter t.TempDir
		p.must(err)
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
		p.must(os.Chown(dir, owner.UID, owner.GID))
		api, address := loopback.Address(t), loopback.Address(t)
		values["name"], values["dir"], values["api"], values["address"] = place.Center, dir, api, address
		p.must(os.WriteFile(dir+"/patroni.yaml", []byte(os.Expand(patroniFile, func(name string) string { return values[name] })), 0o644))
		p.startIn(dir, "patroni", "patroni.yaml")
		p.store.Members = append(p.store.Members, dev.BankMember{Place: place, DSN: fmt.Sprintf("postgres://postgres:%s@%s/postgres?sslmode=disable", password, address)})
		if place.Center == spec.Primary {
			p.succeeds("the primary is set up", func() error { return p.exec(place.Center, patience, setup) })
			host, port, _ := net.SplitHostPort(address)
			values["standby"] = fmt.Sprintf("standby_cluster: {host: %s, port: %s}", host, port)
		}
		at := p.startKeeper(place, keeper.Drivers{Patroni: &patroni.Config{
			API:      patroni.API{Addresses: []string{api}, Login: access.Login{User: "keeper", PasswordFile: secret}},
			Database: patroni.Database{Login: access.Login{User: "pentad", PasswordFile: secret}}, Allow: []string{"127.0.0.1/32"},
		}})
		spec.Members = append(spec.Members,
			v1alpha1.StoreMember{Center: place.Center, Cluster: place.Cluster(), Patroni: &v1alpha1.DatabaseDriver{Address: address, Keeper: at}})
	}
	p.declare(spec)
	return p
}

func TestPatroniMovesAndCountsWhatADisasterLoses(t *testing.T) {
	p := startPatroni(t)
	p.write("hz-a", "1")
	p.shows("lost: nothing, as hz-a has checked", "switchover", "explain", p.moves("store move pair --to sh-a"))
	p.write("sh-a", "2")
	p.until("the old primary follows", func() bool { return p.has("hz-a", "2") })
	p.awaitHealth()

	// Patroni is no fence: without its keeper, the old primary goes on.
	p.powerOff("sh-a")
	disaster := p.moves("store move pair --to hz-a --mode Disaster --accept-data-loss --old-primary BreakGlass")
	p.write("sh-a", "3")
	p.write("sh-a", "4")
	p.write("hz-a", "5")
	p.shows("lost: unknown", "switchover", "explain", disaster)
	p.powerOn("sh-a")
	p.shows("lost: 2 transactions", "switchover", "explain", disaster)
	p.until("the old primary is rewound", func() bool { return p.has("sh-a", "5") })
	if !p.has("hz-a", "1") || p.has("sh-a", "3") {
		t.Error("the store must have the write from before the planned move, and none of the lost ones")
	}
}
