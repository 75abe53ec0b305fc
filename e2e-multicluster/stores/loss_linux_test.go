//go:build e2e

package stores

import (
	"flag"
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/e2e-multicluster/needs"
	"pentad.dev/pentad/e2e-multicluster/netns"
	"pentad.dev/pentad/process/suite"
)

func TestFailoverIgnoresPacketLossAndLinksThatFlap(t *testing.T) {
	withEachDatabase(t, func(t *testing.T, bank dev.BankConfig) {
		suite.Need(t, bank.Validate())
		if !inOwnNetwork(t) {
			return
		}

		l := startPair(t, bank, defaultElections).arm()
		links := l.links()

		links.lose(10)
		for range 4 {
			l.awaitWrite("hz-a", time.Now().Add(outlastsFailover))
		}
		links.mustHaveLost(0.10)
		links.lose(0)
		l.awaitProtection("hz-a")
		l.mustNotHaveMoved()

		for range 8 {
			links.lose(100)
			l.mustStall(1500 * time.Millisecond)
			links.lose(0)
			l.awaitWrite("hz-a", time.Now().Add(time.Second))
		}
		l.awaitWrite("hz-a", time.Now().Add(outlastsFailover))
		l.awaitProtection("hz-a")

		l.mustNotHaveMoved()
		l.verify("hz-a")
	})
}

// inOwnNetwork runs the test again in a process with a network namespace of its own. It returns true only in that process.
func inOwnNetwork(t *testing.T) bool {
	suite.Need(t, needs.Namespaces())
	suite.Need(t, suite.Command("nft", "nftables"))
	suite.Need(t, suite.Command("ip", "iproute2"))

	only := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	inside, status, err := netns.EnterWith("-test.run", only, "-test.v", "-test.timeout", flag.Lookup("test.timeout").Value.String())
	if err != nil || status != 0 {
		t.Fatalf("the test failed in its network namespace: status %d, error %v", status, err)
	}
	if !inside {
		return false
	}

	own, err := netns.Own()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(own.Close)

	// The loopback device would otherwise carry 64 KiB in one packet.
	if err := own.IP("link set lo mtu 1500 gso_max_segs 1"); err != nil {
		t.Fatal(err)
	}
	return true
}

// links drops IP packets between the sites of an estate. All processes share one address, so a link is known by the port that
// other sites call. Callers in the same site, such as the agent of a keeper, lose packets at that port too.
type links struct {
	*pair
	// ports has the ports of each kind of link.
	ports map[string][]string
}

// links requires inOwnNetwork.
func (p *pair) links() links {
	l := links{pair: p, ports: map[string][]string{}}
	add := func(kind, address string) {
		_, port, err := net.SplitHostPort(address)
		p.must(err)
		l.ports[kind] = append(l.ports[kind], port)
	}

	for _, name := range p.site.Supervisor().Names(dev.RoleServer) {
		status, _ := p.site.Supervisor().Status(name)
		for _, listener := range status.Spec.Listeners {
			if listener.Name == "raft" || listener.Name == "grpc" {
				add(listener.Name, listener.Address)
			}
		}
	}

	for _, m := range p.object().Spec.Members {
		driver := m.Postgres
		if driver == nil {
			driver = m.MySQL
		}
		add("keepers", driver.Keeper)
		add("databases", driver.Address)
	}
	return l
}

// lose drops a percentage of the packets in each direction from now on. It drops them on arrival, so their senders get no error.
func (l links) lose(percent int) {
	rules := []string{"flush ruleset", "add table ip links", "add chain ip links in { type filter hook input priority 0; }"}

	for kind, ports := range l.ports {
		rules = append(rules, "add counter ip links sent_"+kind, "add counter ip links lost_"+kind)

		for _, end := range []string{"sport", "dport"} {
			rule := fmt.Sprintf("add rule ip links in tcp %s { %s } counter name sent_%s", end, strings.Join(ports, ", "), kind)
			if percent > 0 {
				rules = append(rules, fmt.Sprintf("%s numgen random mod 100 <= %d counter name lost_%s drop", rule, percent-1, kind))
			}
		}
	}
	l.nft(strings.Join(rules, "; "))
}

// mustHaveLost checks that each kind of link has lost about this share of its packets since the last call of lose.
func (l links) mustHaveLost(want float64) {
	l.Helper()
	packets := func(counter string) float64 {
		match := regexp.MustCompile(`packets (\d+)`).FindStringSubmatch(l.nft("list counter ip links " + counter))
		n, err := strconv.ParseFloat(match[1], 64)
		l.must(err)
		return n
	}

	for _, kind := range []string{"raft", "grpc", "keepers", "databases"} {
		sent, lost := packets("sent_"+kind), packets("lost_"+kind)
		l.Logf("%s: %.0f of %.0f packets were lost", kind, lost, sent)

		if sent == 0 || lost < sent*want/2 || lost > sent*want*2 {
			l.Errorf("%s: got a loss of %.0f in %.0f packets, want a share of about %g", kind, lost, sent, want)
		}
	}
}

func (l links) nft(command string) string {
	l.Helper()
	out, err := exec.CommandContext(l.Context(), "nft", command).CombinedOutput()
	if err != nil {
		l.Fatalf("nft %s: %v: %s", command, err, out)
	}
	return string(out)
}
