//go:build e2e && dubbo

package zookeeper

import (
	"fmt"
	"testing"

	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/agents/registry/dubbo/dubbotest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/suite"
)

func TestRealDubboAndCurator(t *testing.T) {
	suite.Need(t, dubbotest.Missing())
	if !dubbotest.Isolated(t) {
		return
	}
	s := startServer(t, v1alpha1.ZooKeeperDubboInterfaces)
	peer := dubbotest.Start(t, s.url())
	peer.Do("provide")
	peer.Do("register billing")
	byInterface := conformance.NewScene(t, Adapter(), s)
	peer.CheckInterfaces(byInterface)

	s.layout = v1alpha1.ZooKeeperDubboApplications
	byApplication := conformance.NewScene(t, Adapter(), s)
	byApplication.Start()
	byApplication.Want("shop", dubbotest.Provider())
	wantAliases(byApplication, "shop", "shop.Peer$Greeter")

	s.layout = v1alpha1.ZooKeeperSpringCloud
	spring := conformance.NewScene(t, Adapter(), s)
	spring.Start()
	spring.Want("billing", dubbotest.Provider())
	if got := spring.Feed.Endpoints(spring.Service("billing"))[conformance.Address(dubbotest.Provider())]; got.GetState() != modelpb.EndpointState_ENDPOINT_STATE_DRAINING {
		t.Errorf("got %v, want DRAINING", got)
	}
	for _, scene := range []*conformance.Scene{byApplication, spring} {
		if got := scene.Feed.Services(); len(got) != 1 {
			t.Errorf("%s: got the services %v, want one", scene.Spec.ZooKeeper.Layout, got)
		}
	}
	sink := spring.NewSink("out")
	sink.Export("orders", spring.Instance(1))
	sink.Start()
	peer.Want("find orders", "[http://"+conformance.Address(spring.Instance(1))+" UP]")

	peer.Do("stop")
	byInterface.Want(dubbotest.Registered)
	byApplication.Want("shop")
}

// url has the agent's login, because Dubbo gives the rights to its nodes only to their creator.
func (s *server) url() string {
	return fmt.Sprintf("zookeeper://%s:%s@%s", testUser, testPassword, s.address)
}

func TestRealDubboKeepsItsSettingsAndPorts(t *testing.T) {
	suite.Need(t, dubbotest.Missing())
	if !dubbotest.Isolated(t) {
		return
	}
	s, other := startServer(t, v1alpha1.ZooKeeperDubboInterfaces), startServer(t, v1alpha1.ZooKeeperDubboInterfaces)
	peer := dubbotest.Start(t, s.url())
	peer.Do("bank all local")
	peer.CheckBridge(conformance.NewScene(t, Adapter(), s), conformance.NewScene(t, Adapter(), other), other.url())

	s.layout = v1alpha1.ZooKeeperDubboApplications
	scene, second := conformance.NewScene(t, Adapter(), s), dubbotest.Provider()
	second.Port++
	scene.Start()
	wantOwnPorts := func() {
		scene.Want(dubbotest.Payments, dubbotest.Provider())
		scene.Want(dubbotest.Vault, second)
		wantAliases(scene, "bank")
		peer.Do("stop")
		scene.Want(dubbotest.Payments)
		scene.Want(dubbotest.Vault)
	}
	wantOwnPorts()
	peer.Do("bank instance remote")
	wantOwnPorts()
}
