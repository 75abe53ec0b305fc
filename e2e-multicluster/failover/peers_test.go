//go:build linux && e2e

package failover

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"

	"pentad.dev/pentad/process/suite"
)

type block = map[string]any

// patroniShortest has the lowest values that Patroni's manual allows, in "Dynamic Configuration Settings".
var patroniShortest = block{"ttl": 20, "loop_wait": 1, "retry_timeout": 3}

// patroni has a member of etcd in each site. Like Pentad's pair, its synchronous_mode goes on without a lost standby.
type patroni struct {
	*lab
	timeouts block
}

func (p *patroni) setup() []step {
	suite.Need(p.B, suite.Command("patroni", "patroni and python3-etcd"), suite.Command("etcd", "etcd-server"))

	var peers []string
	for _, site := range sites {
		peers = append(peers, site+"=http://"+p.address(control(site), 2380))
	}
	for _, site := range sites {
		client, peer := "http://"+p.address(control(site), 2379), "http://"+p.address(control(site), 2380)
		p.start(control(site), "etcd", "etcd", "--name", site, "--initial-cluster", strings.Join(peers, ","),
			"--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer)
	}

	return []step{
		func() error { return p.get(control("a"), 2379, "/health") },
		func() error { p.startNode("a"); return nil },
		func() error { return p.get(database("a"), 8008, "/primary") },
		func() error { p.startNode("b"); return nil },
	}
}

func (p *patroni) startNode(site string) {
	dynamic := block{"synchronous_mode": true, "postgresql": block{"use_pg_rewind": true}}
	maps.Copy(dynamic, p.timeouts)

	machine := database(site)
	p.start(machine, "patroni", "patroni", p.configure(machine, "patroni", block{
		"scope":     "pair",
		"name":      site,
		"etcd3":     block{"hosts": []string{p.address(control(site), 2379)}, "use_proxies": true}, // the nearest member
		"restapi":   block{"listen": p.address(machine, 8008), "connect_address": p.address(machine, 8008)},
		"watchdog":  block{"mode": "off"},
		"bootstrap": block{"dcs": dynamic},
		"postgresql": block{
			"listen":          "*:5432",
			"connect_address": p.address(machine, 5432),
			"data_dir":        p.dataDir(site),
			"authentication":  block{"superuser": block{"username": "postgres"}, "replication": block{"username": "postgres"}},
			"basebackup":      []block{{"checkpoint": "fast"}},
		},
	}))
}

func (p *patroni) protects(primary string) error {
	return p.get(database(other(primary)), 8008, "/synchronous")
}

func (p *patroni) move(to string) error {
	_, err := p.run(database(to), "patronictl", "-c", "patroni.yaml", "switchover", "--leader", other(to), "--candidate", to, "--force")
	return err
}

// get returns an error unless an endpoint answers with 200.
func (p *patroni) get(machine string, port int, path string) error {
	c := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DialContext: p.net.Host(machine).Dial, DisableKeepAlives: true}}
	response, err := c.Get("http://" + p.address(machine, port) + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s of %s: %s", path, machine, response.Status)
	}
	return nil
}

// autoFailover is pg_auto_failover with its defaults. The monitor is in the third site.
type autoFailover struct{ *lab }

func (a *autoFailover) setup() []step {
	suite.Need(a.B, suite.Command("pg_autoctl", "pg-auto-failover-cli and postgresql-15-auto-failover"))

	a.create(control("c"), "monitor")
	monitor := "postgres://autoctl_node@" + a.address(control("c"), 5432) + "/pg_auto_failover"
	node := func(site string) step {
		return func() error {
			a.create(database(site), "postgres", "--name", site, "--dbname", "postgres", "--monitor", monitor)
			return nil
		}
	}

	return []step{
		func() error { return a.nodes(0, "true") },
		node("a"),
		func() error { return a.nodes(1, "reportedstate = 'single'") },
		node("b"),
	}
}

func (a *autoFailover) create(machine string, args ...string) {
	args = append(args, "--pgdata", a.path(machine, "data"), "--pgctl", postgresBin+"pg_ctl", "--pgport", "5432",
		"--hostname", a.ip(machine), "--auth", "trust", "--no-ssl", "--run")
	a.start(machine, "pg_autoctl", append([]string{"pg_autoctl", "create"}, args...)...)
}

// nodes returns an error unless the monitor has n nodes that meet a condition.
func (a *autoFailover) nodes(n int, condition string) error {
	return a.holds(control("c"), "pg_auto_failover", fmt.Sprintf("SELECT count(*) = %d FROM pgautofailover.node WHERE %s", n, condition))
}

func (a *autoFailover) protects(string) error {
	return a.nodes(2, "health = 1 AND reportedstate = goalstate AND goalstate IN ('primary', 'secondary')")
}

func (a *autoFailover) move(string) error {
	_, err := a.run(control("c"), "pg_autoctl", "perform", "switchover", "--pgdata", a.path(control("c"), "data"))
	return err
}
