//go:build linux && e2e

package adopt

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"time"
)

const shopFile = `domain: example.com
regions:
  east: {machines: {e1: 10.1.0.5, e2: 10.1.0.6}}
  west: {machines: {w1: 10.2.0.5, w2: 10.2.0.6}}
  north: {machines: {n1: 10.3.0.5}, arbiter: true}
databases:
  shop: {type: mariadb, primary: e2, standbys: [w2]}
applications:
  shop: {machines: [e1, w1], unit: shop.service, port: 8000, health: /admin/login/, host: shop.example.com, database: shop, state: []}
`

// administrator logs in once, and then adds groups with the admin's form.
func administrator(b *browser, name string) user {
	site, _ := url.Parse(b.site) // it is a constant
	submit := func(path string, form url.Values) error {
		if err := b.send(http.MethodGet, path, "", http.StatusOK); err != nil {
			return err
		}
		for _, cookie := range b.Jar.Cookies(site) {
			if cookie.Name == "csrftoken" {
				form.Set("csrfmiddlewaretoken", cookie.Value)
			}
		}
		return b.send(http.MethodPost, path, form.Encode(), http.StatusFound, "Content-Type", "application/x-www-form-urlencoded")
	}

	loggedIn := false
	return func(n int) (string, error) {
		if !loggedIn {
			err := submit("/admin/login/", url.Values{"username": {"tester"}, "password": {"only-for-tests"}})
			loggedIn = err == nil
			return "", err
		}
		group := fmt.Sprintf("group-%s-%d", name, n)
		return group, submit("/admin/auth/group/add/", url.Values{"name": {group}})
	}
}

// installInterrupted kills the installation when it announces its first step, then its second, and so on, until it ends by itself.
func installInterrupted(l *lab, machine string) {
	l.do(fmt.Sprintf(`scp pentad-setup/bundles/%s.tar %[1]s:
		ssh %[1]s 'for step in 1 2 1 3 2 3 2 2 2; do
			exec 3< <(exec pentad setup install %[1]s.tar --yes 2>&1)
			if grep -m 1 "^\[$step/" <&3; then kill -KILL $! || true; fi
			wait $!
		done; pentad setup install %[1]s.tar --yes'`, machine))
}

func TestADjangoSiteWithMariaDBNeedsOnlyAnotherFile(t *testing.T) {
	l := newLab(t)
	l.provision("e2", "django.sh", "primary")
	l.provision("w2", "django.sh", "standby")
	l.provision("e1", "django.sh", "active")
	l.provision("w1", "django.sh", "passive")

	l.exports = "export KUBECONFIG=$PWD/pentad-setup/kubeconfig\n"
	l.do("cat >pentad-setup.yaml <<END\n"+shopFile+"END\npentad setup", "127.0.0.1:13306")
	l.do(`scp pentad-setup/bundles/e2.tar e2:
		ssh e2 "mariadb shop -e 'CREATE TABLE old (n INT) ENGINE=MyISAM; CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO SELECT 1'"`)
	l.refuses("ssh e2 pentad setup install e2.tar --yes", "ENGINE=InnoDB for shop.old")
	l.do(`ssh e2 "mariadb shop -e 'ALTER TABLE old ENGINE=InnoDB'"`)

	for _, machine := range []string{"n1", "w2", "w1", "e2", "e1"} {
		installInterrupted(l, machine)
	}
	l.do(`for m in e1 w1; do ssh $m "sed -i \"s/'10.1.0.6', 'PORT': 3306/'127.0.0.1', 'PORT': 13306/\" /opt/site/shop/settings.py"; done`)
	l.do("ssh e1 systemctl restart shop")
	l.until(`ssh e1 "cd /opt/site; /usr/bin/python3 manage.py showmigrations"`) // the new address works before the estate exists

	users := startCrowd(l, map[string]user{
		"east": administrator(newBrowser(l, "shop.example.com", "e1", "w1"), "east"),
		"west": administrator(newBrowser(l, "shop.example.com", "w1", "e1"), "west"),
	})
	l.do("for seconds in 1 3 6; do timeout --signal KILL $seconds pentad setup apply --yes || true; done; pentad setup apply --yes",
		"Protected.")
	users.awaitService()

	from := time.Now()
	l.do("pentad recovery start leave-east --mode Planned --yes")
	users.awaitService()
	l.do("pentad recovery failback leave-east --yes")
	users.judge("two planned moves", from, false)

	from = time.Now()
	l.kill("e2")
	users.judge("the database's machine dies", from, true)
	l.revive("e2")
	makeWhole(l)

	users.stop()
	l.do("pentad setup remove --yes; for m in e2 e1 w1 w2 n1; do ssh $m pentad setup remove --yes; done")
	l.do(`ssh e2 systemctl is-active mariadb; ssh e1 "mariadb -h 10.1.0.6 -u shop -ponly-for-tests shop -e 'CREATE TABLE later (n INT)'"`)
	l.do("ssh e2 mariadb-dump --all-databases >/dev/null")
	users.expectWrites(func() string {
		output, err := l.try(`ssh e2 "mariadb shop -Ne 'SELECT name FROM auth_group'"`)
		must(t, err)
		return output
	})

	// The same directory sets it up again.
	l.do("pentad setup; for m in e1 e2 w1 w2 n1; do scp pentad-setup/bundles/$m.tar $m: && ssh $m pentad setup install $m.tar --yes; done")
	again := startCrowd(l, map[string]user{"again": administrator(newBrowser(l, "shop.example.com", "e1", "w1"), "again")})
	l.do("pentad setup apply --yes", "Protected.")
	again.awaitService()
}
