//go:build linux && e2e

package adopt

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/e2e-multicluster/transcript"
)

const giteaHost = "git.example.com"

// follow runs the commands of some sections of the tutorial.
func (l *lab) follow(sections ...string) {
	l.t.Helper()
	page, err := os.ReadFile("../../docs/tutorials/protect.md")
	must(l.t, err)

	for _, title := range sections {
		_, text, _ := strings.Cut(string(page), "\n## "+title+"\n")
		text, _, _ = strings.Cut(text, "\n## ")
		steps, err := transcript.Parse(l.local.Replace(text))
		must(l.t, err)

		for _, step := range steps {
			if strings.HasPrefix(step.Command, "export ") {
				l.exports += step.Command + "\n"
			} else {
				must(l.t, step.Check(l.do(step.Command)))
			}
		}
	}
}

// protectedGitea follows the tutorial until Gitea is protected, and lets its users work.
func protectedGitea(t *testing.T) (*lab, *crowd) {
	l := newLab(t)
	installGitea(l)
	token := strings.TrimSpace(l.do("ssh e1 cat token"))
	l.do(`curl -fs -o /dev/null -H "Authorization: token ` + token + `" -d name=notes -d auto_init=true \
		http://10.1.0.5:3000/api/v1/user/repos`)

	start := time.Now()
	l.follow("Describe it", "Install it")
	t.Logf("RESULT the setup took %.0f s", time.Since(start).Seconds())
	l.exports = "export KUBECONFIG=$PWD/pentad-setup/kubeconfig\n"

	users := startCrowd(l, map[string]user{
		"the reader":       reader(newBrowser(l, giteaHost, "e1", "w1")),
		"the poster, east": poster(newBrowser(l, giteaHost, "e1", "w1"), "east", token),
		"the poster, west": poster(newBrowser(l, giteaHost, "w1", "e1"), "west", token),
		"the pusher":       pusher(l, token),
	})
	users.awaitService()
	return l, users
}

// reader logs in now and then, and in between opens a page that needs the session.
func reader(b *browser) user {
	loggedIn := false
	return func(n int) (_ string, err error) {
		if loggedIn && n%20 != 0 {
			return "", b.send(http.MethodGet, "/user/settings", "", http.StatusOK, "Accept", "text/html")
		}

		err = b.send(http.MethodPost, "/user/login", "user_name=tester&password=only-for-tests", http.StatusSeeOther,
			"Content-Type", "application/x-www-form-urlencoded", "Accept", "text/html")
		loggedIn = loggedIn || err == nil
		return "", err
	}
}

// poster opens issues. Every third request has almost 1 MiB.
func poster(b *browser, name, token string) user {
	return func(n int) (string, error) {
		title, padding := fmt.Sprintf("issue-%s-%d", name, n), ""
		if n%3 == 0 {
			padding = strings.Repeat(" ", 1<<20-100)
		}
		return title, b.send(http.MethodPost, "/api/v1/repos/tester/notes/issues", fmt.Sprintf(`{"title":%q%s}`, title, padding),
			http.StatusCreated, "Content-Type", "application/json", "Authorization", "token "+token)
	}
}

func pusher(l *lab, token string) user {
	l.do("git init -q notes")
	return func(n int) (string, error) {
		name := fmt.Sprintf("commit-%d", n)
		_, err := l.try(fmt.Sprintf(`cd notes; git -c user.name=tester -c user.email=tester@example.com commit -q --allow-empty -m %s
			timeout 45 git -c http.curloptResolve=%s:80:10.2.0.5,10.1.0.5 push -q http://tester:%s@%[2]s/tester/notes.git HEAD:refs/heads/work`,
			name, giteaHost, token))
		time.Sleep(time.Second) // a push starts a dozen processes
		return name, err
	}
}

// storedByGitea lists the issues in e2's database, and the commits.
func storedByGitea(l *lab) func() string {
	return func() string {
		output, err := l.try(`ssh e2 "cd /; runuser -u postgres -- psql -At gitea -c 'SELECT name FROM issue'"
			ssh e1 "cd /; runuser -u git -- git -C /srv/shared/gitea/repositories/tester/notes.git log --format=%s work"`)
		must(l.t, err)
		return output
	}
}

func TestGiteaIsMovedTenTimesAndGivenBack(t *testing.T) {
	l, users := protectedGitea(t)

	from := time.Now()
	l.do("pentad setup", "No bundle has changed")
	for _, machine := range []string{"e1", "e2", "w1", "w2", "n1"} {
		l.do(fmt.Sprintf("ssh %s pentad setup install %[1]s.tar", machine), "Nothing to change")
	}
	l.do("pentad setup apply", "Protected.")
	l.do(`ssh e2 "echo 'work_mem = 5MB' >>\$(echo /etc/postgresql/*/main/postgresql.conf); systemctl reload postgresql"`)
	l.until(`ssh e2 "cd /; runuser -u postgres -- psql -c 'SHOW work_mem'" | grep 5MB`)
	users.judge("a second setup, and a reload", from, false)

	from = time.Now()
	l.follow("Move it")
	for range 4 {
		users.awaitService()
		l.do("pentad recovery start leave-east --mode Planned --yes")
		users.awaitService()
		l.refuses("ssh e1 pgrep -x gitea")
		l.do("pentad recovery failback leave-east --yes")
	}
	users.judge("ten planned moves", from, false)

	users.stop()
	l.follow("Undo it")
	l.do("ssh e2 'systemctl is-active postgresql@*.service' && ssh e1 systemctl is-active gitea")
	for _, machine := range []string{"e1", "e2", "w1", "w2", "n1"} {
		l.refuses("ssh " + machine + " pgrep -x pentad")
	}

	l.kill("e2")
	l.revive("e2")
	l.until(`curl -fs -u tester:only-for-tests -d title=after http://10.1.0.5:3000/api/v1/repos/tester/notes/issues`)
	users.expectWrites(storedByGitea(l))
}

// makeWhole does what the tutorial asks for after a fault.
func makeWhole(l *lab) {
	l.t.Helper()
	l.do("pentad recovery failback leave-east --yes; pentad setup apply --yes", "Protected.")
}

func TestGiteaOutlivesAMachineARegionAndTheServers(t *testing.T) {
	l, users := protectedGitea(t)

	from := time.Now()
	l.kill("e2")
	users.judge("the database's machine dies", from, true)
	l.revive("e2")
	makeWhole(l)
	l.do("ssh e1 pgrep -x gitea")
	users.awaitService()

	from = time.Now()
	l.kill("e1", "e2")
	users.judge("the region dies", from, true)
	l.revive("e1", "e2")
	makeWhole(l)

	users.awaitService()
	from = time.Now()
	l.do("for m in e1 w1 n1; do ssh $m systemctl stop pentad-server; done; sleep 60")
	l.do("for m in e1 w1 n1; do ssh $m systemctl start pentad-server; done; pentad setup apply", "Protected.")
	users.judge("all servers are down for a minute", from, false)

	users.expectWrites(storedByGitea(l))
}

func TestBadSetupsAreRefusedBeforeTheDatabaseIsTouched(t *testing.T) {
	l := newLab(t)
	installGitea(l)
	l.follow("Describe it")
	l.do("for m in e1 e2 w2; do scp pentad-setup/bundles/$m.tar $m:; done; scp pentad-setup/bundles/w1.tar e2:")

	const state = `ssh e2 'cat /etc/postgresql/*/main/*.conf /var/lib/postgresql/*/main/postgresql.auto.conf | md5sum
		ls /etc /etc/systemd/system
		head -n 1 /var/lib/postgresql/*/main/postmaster.pid'`
	before, err := l.try(state)
	must(t, err)

	l.do("ssh e2 systemd-run --unit squatter /usr/bin/python3 -m http.server --bind 10.1.0.6 7450")
	l.until("curl -s 10.1.0.6:7450")
	l.refuses("ssh e2 pentad setup install e2.tar --yes", "7450", "squatter.service", "firstPort")
	l.do("ssh e2 systemctl stop squatter")

	l.cut("w2")
	l.refuses("ssh e2 pentad setup install e2.tar --yes", "w2", "10.2.0.6")
	must(t, l.network.Heal())

	l.refuses("ssh e2 'echo wrong >password; pentad setup install e2.tar --yes --admin gitea --password-file password'", "can't log in")
	l.refuses("ssh e2 pentad setup install w1.tar --yes", "the bundle is for w1")
	l.refuses("ssh e2 'head -c 9000 e2.tar >half.tar; pentad setup install half.tar --yes'", "half.tar")
	l.refuses(`ssh e2 'mkdir old; cd old; names=$(tar tf ../e2.tar); tar xf ../e2.tar
		sed -i "s/\"expires\": \"..../\"expires\": \"2020/" machine.json; tar cf ../old.tar $names; pentad setup install ../old.tar --yes'`,
		"expired", "run `pentad setup` again")
	l.refuses("grep -v north pentad-setup.yaml >two.yaml; pentad setup --file two.yaml --dir two", "arbiter")

	if after, _ := l.try(state); after != before {
		t.Errorf("the refusals have changed e2 from\n%s\nto\n%s", before, after)
	}

	old := os.Getenv("PENTAD_OLD_POSTGRES")
	l.do(`ssh e2 "systemctl stop postgresql@*.service; cd /; runuser -u postgres -- ` + old + `/initdb /var/lib/postgresql/old >/dev/null
		systemd-run --uid postgres ` + old + `/postgres -D /var/lib/postgresql/old"`)
	l.until("ssh e2 pg_isready -h localhost")
	l.refuses("ssh e2 pentad setup install e2.tar --yes", "PostgreSQL 14", "upgrade it first")
}

// shift is the time during which one run of the job has written.
type shift struct{ run, first, last string }

// shifts reads lines with a run and a time, and returns an error if two runs overlap.
func shifts(log string) (all []shift, _ error) {
	for line := range strings.Lines(log) {
		run, at, _ := strings.Cut(strings.TrimSpace(line), " ")
		i := slices.IndexFunc(all, func(s shift) bool { return s.run == run })
		switch {
		case i < 0:
			all = append(all, shift{run, at, at})
		case i < len(all)-1:
			return all, fmt.Errorf("%s wrote at %s, and %s had begun at %s", run, at, all[i+1].run, all[i+1].first)
		default:
			all[i].last = at
		}
	}
	return all, nil
}

// The job comes later than Gitea, and with a new machine.
func TestASingleJobNeverOverlaps(t *testing.T) {
	l, users := protectedGitea(t)
	machines := []string{"e1", "e3", "w1"}
	for _, machine := range machines {
		l.provision(machine, "job.sh", "")
	}

	from := time.Now()
	l.do(`sed -i 's/e2: 10.1.0.6/&, e3: 10.1.0.7/' pentad-setup.yaml
		echo '  job: {machines: [e1, e3, w1], unit: job.service, database: gitea, when: single, state: []}' >>pentad-setup.yaml
		pentad setup
		for m in e1 e2 e3 w1 w2 n1; do scp pentad-setup/bundles/$m.tar $m: && ssh $m pentad setup install $m.tar --yes; done`)
	l.do("pentad setup apply --yes", "Protected.")
	users.judge("a machine and a job are added", from, false)

	var seen []shift
	next := func() (machine string) {
		l.await("another run of the job", func() error {
			log, _ := os.ReadFile(l.dir + "/shared/job.log") // the first run creates it
			all, err := shifts(string(log))
			must(t, err)
			if len(all) == len(seen) {
				return fmt.Errorf("there have been %v", all)
			}
			seen = all
			return nil
		})
		machine, _, _ = strings.Cut(seen[len(seen)-1].run, "-")
		return machine
	}

	l.do("ssh " + next() + " systemctl kill --kill-whom main --signal KILL job")
	l.do("ssh " + next() + " systemctl kill --kill-whom main --signal STOP job")
	l.cut(next())
	next()
	must(t, l.network.Heal())

	l.until("pentad recovery start leave-east --mode Planned --yes")
	if holder := next(); holder != "w1" {
		t.Errorf("after the move, the job runs on %s, want w1", holder)
	}
	l.do("pentad job list", "w1")
	t.Logf("RESULT the job's runs: %v", seen)
}

func TestAMissingGatewayOrAWrongAddressIsNeverGreen(t *testing.T) {
	l, _ := protectedGitea(t)
	l.do("ssh e1 systemctl stop pentad-gateway")
	l.until("(pentad status || true) | grep 'no gateway is connected in e1'")
	l.do("ssh e1 systemctl start pentad-gateway")
	l.until("pentad status | grep 'no outage'")

	l.do("pentad recovery start leave-east --mode Planned --yes; pentad recovery failback leave-east --yes") // w1 has worked once
	l.do(`ssh w1 "sed -i 's/127.0.0.1:15432/10.1.0.6:5432/' /etc/gitea/app.ini"`)

	l.refuses("pentad recovery start leave-east --mode Planned --yes", "is Held", "has never connected to the local address")
	l.until("(pentad status || true) | grep 'has never connected'")

	l.do(`ssh w1 "sed -i 's/10.1.0.6:5432/127.0.0.1:15432/' /etc/gitea/app.ini; systemctl restart gitea"`)
	l.until("pentad recovery list | grep 'leave-east-3.*Done'")
}

func TestKeepersSidecarsAndGatewaysOutliveTheirFirstCertificates(t *testing.T) {
	l, users := protectedGitea(t)
	for _, p := range []struct{ machine, name, dir, unit string }{
		{"w2", "store/gitea.west", "/etc/pentad-keeper/gitea", "pentad-keeper@gitea"},
		{"w1", "cell/gitea.west", "/etc/pentad-run/gitea", "gitea"},
		{"w1", "gateway-w1", "/etc/pentad/gateway", "pentad-gateway"},
	} {
		l.do(fmt.Sprintf(`pentad certs issue workload %s --dir pentad-setup --valid 1m --out-dir %s
			for file in tls.crt tls.key; do scp %[2]s/$file %[3]s:%[4]s/$file; done
			ssh %[3]s systemctl restart %[2]s`, p.name, p.unit, p.machine, p.dir))
	}

	// New relays need new handshakes, which an expired certificate would fail.
	l.do("sleep 90; for m in w1 w2; do ssh $m systemctl restart pentad-relay pentad-agent; done; pentad setup apply", "Protected.")
	l.refuses("ssh w1 openssl x509 -checkend 0 -in /etc/pentad/gateway/tls.crt")

	users.awaitService()
	from := time.Now()
	l.do("pentad recovery start leave-east --mode Planned --yes")
	users.judge("a move with renewed certificates", from, false)
}
