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
	// Dubbo gives the rights to its nodes only to their creator, so it logs in as the same user.
	peer := dubbotest.Start(t, fmt.Sprintf("zookeeper://%s:%s@%s", testUser, testPassword, s.address))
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
