//go:build e2e && linux

package nacos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/suite"
)

func TestConformance(t *testing.T) {
	conformance.Run(t, Adapter(), func(t *testing.T) conformance.Server { return start(t) })
}

// shortLeases makes an instance unhealthy about 4 s after its last heartbeat. r-nacos adds 3 s to each setting.
const shortLeases = "RNACOS_NAMING_HEALTH_TIMEOUT_SECOND=1"

func (s *server) open(t *testing.T, f faults, change func(*v1alpha1.NacosRegistry)) *client {
	spec := s.Spec()
	if change != nil {
		change(spec.Nacos)
	}
	return open(t, f, spec, s.Credentials())
}

func entryOf(c *client, service string, port int) registry.Entry {
	return registry.Entry{Service: service, Instance: registry.Instance{Host: "127.1.0.1", Port: port, Origin: registry.Origin{c.conn.Self}}}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestAWatchReadsAllPagesOfItsGroupAndGetsPushes(t *testing.T) {
	s := start(t)
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		s.Register(t, name, registry.Instance{Host: "127.1.0.1", Port: 1})
	}
	for _, change := range []func(*v1alpha1.NacosRegistry){
		func(n *v1alpha1.NacosRegistry) { n.Group = "" }, func(n *v1alpha1.NacosRegistry) { n.Namespace = "" },
	} {
		if got, complete := observe(t, s.open(t, faults{}, change)).now(); got != "" || !complete {
			t.Errorf("another group or namespace has %q, complete: %t", got, complete)
		}
	}
	wantSurvey(t, s.open(t, faults{}, func(n *v1alpha1.NacosRegistry) { n.Group = "typo" }), fmt.Sprintf("has the group %q", testGroup))
	c := s.open(t, faults{}, nil)
	c.pageSize, c.conn.Pace = 2, 1
	o := observe(t, c)
	if got, complete := o.now(); got != "a:1 b:1 c:1 d:1 e:1" || !complete {
		t.Fatalf("got %q, complete: %t", got, complete)
	}
	// The watch can send no request from now on, so only a push can bring the change.
	must(t, c.loginTurn.Acquire(t.Context(), 1))
	defer c.loginTurn.Release(1)
	s.Deregister(t, "e", registry.Instance{Host: "127.1.0.1", Port: 1})
	o.wait(t, "a push", func() bool { return len(o.services["e"]) == 0 })
}

// TestTheProtectionThresholdMakesStatesUnknown lets the only instance of a service miss its heartbeats (rule 14).
func TestTheProtectionThresholdMakesStatesUnknown(t *testing.T) {
	s := start(t, shortLeases, "RNACOS_NAMING_INSTANCE_TIMEOUT_SECOND=3600")
	o := observe(t, s.open(t, faults{}, nil))
	s.Register(t, "orders", registry.Instance{Host: "127.1.0.1", Port: 1})
	o.wait(t, "an unknown state", func() bool { return len(o.services["orders"]) == 1 && o.services["orders"][0].StateUnknown })
}

// TestWhichEntriesOutliveTheSink shows rule 21 for both kinds of entries.
func TestWhichEntriesOutliveTheSink(t *testing.T) {
	s := start(t, shortLeases, "RNACOS_NAMING_INSTANCE_TIMEOUT_SECOND=2")
	persistent := s.open(t, faults{}, func(n *v1alpha1.NacosRegistry) { n.Persistent = true })
	must(t, persistent.Put(t.Context(), entryOf(persistent, "persistent", 1)))
	persistent.Close()
	c := s.open(t, faults{}, nil)
	renewed := entryOf(c, "renewed", 1)
	must(t, errors.Join(c.Put(t.Context(), renewed), c.Put(t.Context(), entryOf(c, "forgotten", 1))))
	eventually(t, "the end of the lease that is not renewed", func() bool {
		if len(s.Instances(t, "renewed")) != 1 {
			t.Fatal("the renewed entry is gone")
		}
		must(t, c.Renew(t.Context(), renewed))
		return len(s.Instances(t, "forgotten")) == 0
	})

	s.Restart(t, true)
	eventually(t, "the persistent entry after a restart", func() bool { return len(s.Instances(t, "persistent")) == 1 })
	renewed.State = draining
	eventually(t, "the renewed entry after a restart", func() bool {
		_ = c.Renew(t.Context(), renewed)
		return slices.ContainsFunc(s.Instances(t, "renewed"), func(i registry.Instance) bool { return i.State == draining && i.Origin.WrittenBy(c.conn.Self) })
	})
	persistent = s.open(t, faults{}, func(n *v1alpha1.NacosRegistry) { n.Persistent = true })
	must(t, persistent.Delete(t.Context(), entryOf(persistent, "persistent", 1)))
	eventually(t, "the deletion of the persistent entry", func() bool { return len(s.Instances(t, "persistent")) == 0 })
}

// checkOthers writes, renews and deletes at the address of a native instance (rule 19).
func checkOthers(t *testing.T, f faults) error {
	s := start(t)
	c := s.open(t, f, nil)
	entry := entryOf(c, "orders", 1)
	s.Register(t, "orders", registry.Instance{Host: entry.Host, Port: entry.Port})
	for name, write := range map[string]func(context.Context, registry.Entry) error{"Put": c.Put, "Renew": c.Renew, "Delete": c.Delete} {
		must(t, write(t.Context(), entry))
		if got := s.Instances(t, "orders"); len(got) != 1 || len(got[0].Origin) > 0 {
			return fmt.Errorf("after %s: got %+v, want the native instance", name, got)
		}
	}
	return nil
}

func TestANativeInstanceWithTheSameAddressIsNotTouched(t *testing.T) {
	must(t, checkOthers(t, faults{}))
}

func TestPlantedWriteOverANativeInstanceIsFound(t *testing.T) {
	suite.Planted(t)
	if checkOthers(t, faults{overwriteOthers: true}) == nil {
		t.Error("not found")
	}
}

// TestNothingIsRemovedWhileEachOfThreeNodesRestarts restarts the watched node and the others (rules 11 and 12).
func TestNothingIsRemovedWhileEachOfThreeNodesRestarts(t *testing.T) {
	nodes := []*server{start(t)}
	for id := 2; id <= 3; id++ {
		node := newServer(t, fmt.Sprint("RNACOS_RAFT_NODE_ID=", id), "RNACOS_RAFT_JOIN_ADDR="+nodes[0].at(nodes[0].grpcPort))
		node.host, node.httpPort, node.grpcPort = fmt.Sprint("127.0.0.", id), nodes[0].httpPort, nodes[0].grpcPort
		node.run(t)
		nodes = append(nodes, node)
	}
	scene := conformance.NewScene(t, Adapter(), nodes[0])
	scene.Pace = 1 // The nodes copy instances at their own speed.
	scene.Spec.Addresses = nil
	for _, node := range nodes {
		scene.Spec.Addresses = append(scene.Spec.Addresses, node.at(node.httpPort))
	}
	services, want := []string{"a", "b", "c", "d", "e", "f"}, scene.Instances(1)
	register := func(node *server) {
		for _, service := range services {
			node.Register(t, service, want...)
			for _, other := range nodes {
				eventually(t, "a copy of "+service, func() bool { return len(other.Instances(t, service)) == len(want) })
			}
		}
	}
	register(nodes[0])
	scene.Start()
	for i, node := range nodes {
		for _, service := range services {
			scene.Want(service, want...)
		}
		node.kill()
		node.run(t)
		want = append(want, scene.Instance(i+2))
		register(node)
	}
	for _, service := range services {
		scene.Want(service, want...)
	}
	scene.WantNoProblem()
	scene.WantNoRemoval()
}
