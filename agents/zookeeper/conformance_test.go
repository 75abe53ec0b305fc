//go:build e2e

package zookeeper

import (
	"fmt"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/planted"
	"pentad.dev/pentad/process/suite"
)

// Dubbo's applications share their code with Spring Cloud, apart from the decoder and the aliases.
func TestConformance(t *testing.T) {
	t.Parallel()
	layouts := []v1alpha1.ZooKeeperLayout{v1alpha1.ZooKeeperDubboInterfaces, v1alpha1.ZooKeeperSpringCloud}
	if suite.Soak() {
		layouts = append(layouts, v1alpha1.ZooKeeperDubboApplications)
	}
	for _, layout := range layouts {
		t.Run(string(layout), func(t *testing.T) {
			t.Parallel()
			conformance.Run(t, Adapter(), func(t *testing.T) conformance.Server { return startServer(t, layout) })
		})
	}
}

// TestOwnFaults checks what only ZooKeeper has. The checks share one server, because its start is expensive. With the build tag planted,
// a second reader with a bug runs beside the real one, and must show what the check looks for.
func TestOwnFaults(t *testing.T) {
	t.Parallel()
	s := startServer(t, v1alpha1.ZooKeeperDubboInterfaces)
	for _, c := range []struct {
		name   string
		layout v1alpha1.ZooKeeperLayout
		run    func(*testing.T, *server)
	}{
		{"a provider that registers both ways is one endpoint", v1alpha1.ZooKeeperDubboApplications, checkBothWays},
		{"a wrong layout or root says what is there", v1alpha1.ZooKeeperSpringCloud, checkMisplaced},
		{"an interface has its own port", v1alpha1.ZooKeeperDubboApplications, checkTwoPorts},
		{"an unreadable instance stays", v1alpha1.ZooKeeperSpringCloud, checkUnreadableInstance},
		{"the right to read is lost", v1alpha1.ZooKeeperDubboInterfaces, checkLostRight},
		{"entries outlive their session", v1alpha1.ZooKeeperDubboInterfaces, checkPersistence},
		{"a hidden ACL is not copied", v1alpha1.ZooKeeperDubboInterfaces, checkHiddenACL},
		{"older data is restored", v1alpha1.ZooKeeperDubboInterfaces, checkRestore},
		{"the server is emptied", v1alpha1.ZooKeeperDubboInterfaces, checkEmptied},
	} {
		s.layout = c.layout
		t.Run(c.name, func(t *testing.T) { c.run(t, s) })
	}
	if suite.Soak() {
		t.Run("the leader of an ensemble dies", checkLostLeader)
	}
}

func checkLostLeader(t *testing.T) {
	servers := startEnsemble(t, v1alpha1.ZooKeeperDubboInterfaces)
	i := slices.IndexFunc(servers, func(s *server) bool { return s.metric("zk_server_state") == "leader" })
	leader, follower, other := servers[i], servers[(i+1)%3], servers[(i+2)%3]
	scene, orders := conformance.NewScene(t, Adapter(), follower), follower.Name("orders")
	scene.Spec.Addresses = []string{leader.address, follower.address, other.address}
	follower.Register(t, orders, scene.Instances(1, 2)...)
	scene.Start()
	scene.Want(orders, scene.Instances(1, 2)...)

	leader.kill()
	if !waitFor(func() bool {
		return follower.metric("zk_server_state") == "leader" || other.metric("zk_server_state") == "leader"
	}) {
		t.Fatal("the ensemble has no new leader")
	}
	follower.app.Close()
	follower.await(t)
	follower.Register(t, orders, scene.Instance(3))
	scene.Want(orders, scene.Instances(1, 2, 3)...)
	scene.WantNoRemoval()
	follower.Deregister(t, orders, scene.Instances(1, 2, 3)...)
	scene.Want(orders)
	scene.WantNoProblem()

	// The last server has no quorum, so its copy may be old.
	other.kill()
	scene.WantLost()
}

// reading registers the instances 1 to 3 in each service, and returns a scene whose feed has them.
func reading(t *testing.T, s *server, f faults, services ...string) *conformance.Scene {
	t.Helper()
	scene := conformance.NewScene(t, adapter(f), s)
	scene.Spec.Import.Services = services
	for _, service := range services {
		s.Register(t, service, scene.Instances(1, 2, 3)...)
	}
	scene.Start()
	for _, service := range services {
		scene.Want(service, scene.Instances(1, 2, 3)...)
	}
	return scene
}

func wantProblem(scene *conformance.Scene, text string) {
	scene.Eventually(func() error {
		if got := scene.Reader.Status().Problem; !strings.Contains(fmt.Sprint(got), text) {
			return fmt.Errorf("got the problem %v, want one with %q", got, text)
		}
		return nil
	})
}

func wantAliases(scene *conformance.Scene, application string, want ...string) {
	scene.Eventually(func() error {
		if got := scene.Feed.Service(scene.Service(application)).GetDetails().GetAliases(); !slices.Equal(got, want) {
			return fmt.Errorf("got the aliases %v, want %v", got, want)
		}
		return nil
	})
}

func checkBothWays(t *testing.T, s *server) {
	scene := conformance.NewScene(t, Adapter(), s)
	s.Register(t, "shop", scene.Instance(1))
	s.put(t, "/dubbo/shop.Orders/providers/dubbo%3A%2F%2F"+conformance.Address(scene.Instance(1))+"%2Fshop.Orders", "")
	scene.Start()
	scene.Want("shop", scene.Instance(1))
	s.put(t, "/dubbo/mapping/shop.Orders", "other, shop")
	s.put(t, "/dubbo/mapping/shop.Payments", "shop")
	wantAliases(scene, "shop", "shop.Orders", "shop.Payments")
	s.put(t, "/dubbo/mapping/shop.Orders", "other")
	wantAliases(scene, "shop", "shop.Payments")
	if got := scene.Feed.Services(); len(got) != 1 {
		t.Errorf("got the services %v, want only the application", got)
	}
}

func checkMisplaced(t *testing.T, s *server) {
	scene := conformance.NewScene(t, Adapter(), s)
	s.put(t, "/prod/apps/web/1", s.record("web", scene.Instance(1)))
	scene.Spec.ZooKeeper.ServicesRoot = "/apps"
	scene.Start()
	wantProblem(scene, "{layout: SpringCloud, servicesRoot: /prod/apps}")
	scene.Stop()
	scene.Spec.ZooKeeper = &v1alpha1.ZooKeeperRegistry{Layout: v1alpha1.ZooKeeperDubboApplications, ServicesRoot: "/prod/apps"}
	scene.Start()
	if !waitFor(func() bool {
		return strings.Contains(scene.Reader.Status().Mismatch, "{layout: SpringCloud, servicesRoot: /prod/apps}")
	}) {
		t.Errorf("got %+v, want the right layout", scene.Reader.Status())
	}
}

func checkTwoPorts(t *testing.T, s *server) {
	scene := conformance.NewScene(t, Adapter(), s)
	first, second := scene.Instance(1), scene.Instance(1)
	second.Port++
	provide := func(name string, at registry.Instance) {
		s.put(t, "/dubbo/"+name+"/providers/"+url.QueryEscape("dubbo://"+conformance.Address(at)+"/"+name+"?application=bank"), "")
	}
	s.put(t, "/dubbo/mapping/Loans", "bank")
	s.put(t, "/dubbo/mapping/Cards", "bank")
	s.put(t, "/services/bank/1", strings.Replace(s.record("bank", first), `"port":50051`, fmt.Sprint(`"port":`, second.Port), 1))
	scene.Start()
	scene.Want("bank", first)
	wantAliases(scene, "bank")
	if got := scene.Reader.Status().Examples; !strings.Contains(fmt.Sprint(got), "metadata-type=remote") {
		t.Errorf("got %q, want the advice for unknown ports", got)
	}

	provide("Loans", first)
	provide("Cards", second)
	scene.Want("Loans", first)
	scene.Want("Cards", second)
	wantAliases(scene, "bank")
	client, err := Adapter().Open(scene.Connection())
	must(t, err)
	defer client.Close()
	if got, err := client.Read(t.Context(), "Cards"); err != nil || len(got) != 1 || got[0].Port != second.Port {
		t.Errorf("got %+v and %v, want the second port", got, err)
	}

	// These are the URLs of two instances on one host, each with one port.
	provide("Loans", second)
	provide("Cards", first)
	wantAliases(scene, "bank", "Cards", "Loans")
	scene.Want("Cards")
}

func checkUnreadableInstance(t *testing.T, s *server) {
	scene := reading(t, s, faults{}, "hidden")
	scene.Stop()
	node := s.parent("hidden") + "/" + conformance.Address(scene.Instance(1))
	s.setACL(t, node, appOnly())
	s.Register(t, "hidden", scene.Instance(4))
	scene.Start()
	wantProblem(scene, node)
	scene.Want("hidden", scene.Instances(1, 2, 3, 4)...)
	time.Sleep(scene.Pace.Of(2 * Adapter().Grace))
	scene.WantNoRemoval()
	s.Deregister(t, "hidden", scene.Instance(1))
	scene.Want("hidden", scene.Instances(2, 3, 4)...)
	scene.WantNoProblem()
}

func checkLostRight(t *testing.T, s *server) {
	secret, public := s.Name("secret"), s.Name("public")
	scene, buggy := reading(t, s, faults{}, secret, public), reading(t, s, faults{trustWatches: true}, secret)
	s.setACL(t, s.parent(secret), appOnly())
	wantProblem(scene, s.parent(secret))
	s.Register(t, public, scene.Instance(4))
	scene.Want(public, scene.Instances(1, 2, 3, 4)...)
	if got := buggy.Reader.Status().Problem; planted.Enabled && got != nil {
		t.Errorf("a reader that trusts its watches reports %v, so the check can't find that bug", got)
	}
	s.Register(t, secret, scene.Instance(4))
	s.setACL(t, s.parent(secret), both())
	scene.Want(secret, scene.Instances(1, 2, 3, 4)...)
	scene.WantNoProblem()
	scene.WantNoRemoval()
}

// putOnce writes one entry with a client that it then closes.
func putOnce(t *testing.T, s *server, f faults, service string) error {
	scene := conformance.NewScene(t, adapter(f), s)
	client, err := scene.Adapter.Open(scene.Connection())
	must(t, err)
	defer client.Close()
	return client.(registry.Writer).Put(t.Context(), registry.Entry{Service: service, Instance: scene.Instance(1)})
}

func checkPersistence(t *testing.T, s *server) {
	must(t, putOnce(t, s, faults{}, s.Name("kept")))
	must(t, putOnce(t, s, faults{ephemeral: true}, s.Name("lost")))
	if planted.Enabled && !waitFor(func() bool { return len(s.Instances(t, s.Name("lost"))) == 0 }) {
		t.Error("an ephemeral entry stays, so the check can't find that bug")
	}
	if got := s.Instances(t, s.Name("kept")); len(got) != 1 {
		t.Errorf("got %v, want the entry", got)
	}
	if acl, _, err := s.app.GetACL(s.parent(s.Name("kept"))); !slices.Equal(acl, both()) {
		t.Errorf("got the ACL %v and %v, want the ACL of the root", acl, err)
	}
}

func checkHiddenACL(t *testing.T, s *server) {
	service := s.Name("limited")
	s.put(t, s.parent(service), "")
	s.setACL(t, s.parent(service), append(appOnly(), zk.DigestACL(zk.PermAll&^zk.PermAdmin, testUser, testPassword)...))
	if err := putOnce(t, s, faults{}, service); !strings.Contains(fmt.Sprint(err), "the right admin") {
		t.Errorf("got %v, want an error that names the missing right", err)
	}
}

func checkRestore(t *testing.T, s *server) {
	orders := s.Name("restored")
	scene, buggy := reading(t, s, faults{}, orders), reading(t, s, faults{keepSession: true, trustWatches: true}, orders)
	backup := filepath.Join(t.TempDir(), "backup")
	must(t, os.CopyFS(backup, os.DirFS(s.data())))
	for range 200 { // the old position is far ahead of the backup
		s.put(t, "/counter", "")
	}
	s.Register(t, orders, scene.Instance(4))
	scene.Want(orders, scene.Instances(1, 2, 3, 4)...)
	buggy.Want(orders, scene.Instances(1, 2, 3, 4)...)

	killed := time.Now()
	s.kill()
	must(t, os.RemoveAll(s.data()))
	must(t, os.Rename(backup, s.data()))
	s.start(t)
	s.Register(t, orders, scene.Instance(5))
	scene.Want(orders, scene.Instances(1, 2, 3, 5)...)
	scene.WantGrace(killed)
	if _, sees := buggy.Feed.Endpoints(buggy.Service(orders))[conformance.Address(scene.Instance(5))]; planted.Enabled && sees {
		t.Error("a reader that keeps its session sees the restored server, so the check can't find that bug")
	}
}

// A live provider of Dubbo may fail to register again with an emptied server. Its endpoints stay until its node of providers is back.
func checkEmptied(t *testing.T, s *server) {
	back, stuck := s.Name("back"), s.Name("stuck")
	scene, buggy := reading(t, s, faults{}, back, stuck), reading(t, s, faults{missingIsEmpty: true}, stuck)
	s.Restart(t, true)
	wantProblem(scene, `"/dubbo" is missing`)
	s.Register(t, back, scene.Instance(1))
	scene.Want(back, scene.Instance(1))
	wantProblem(scene, path.Dir(s.parent(stuck)))
	if planted.Enabled {
		buggy.Want(stuck)
	}
	scene.Want(stuck, scene.Instances(1, 2, 3)...)
	s.put(t, s.parent(stuck), "")
	scene.Want(stuck)
	scene.WantNoProblem()
}

// BenchmarkImport compares an import of Dubbo's interfaces with as many parallel requests for the same nodes, without watches.
func BenchmarkImport(b *testing.B) {
	for _, instances := range []int{5000, 50_000} {
		b.Run(fmt.Sprint("instances=", instances), func(b *testing.B) {
			s := startServer(b, v1alpha1.ZooKeeperDubboInterfaces)
			conformance.MeasureImport(b, Adapter(), s, instances, func() {
				names, _, err := s.app.Children("/dubbo")
				must(b, err)
				must(b, each(len(names), func(i int) error {
					_, _, err := s.app.Children("/dubbo/" + names[i] + "/providers")
					return err
				}))
			})
		})
	}
}
