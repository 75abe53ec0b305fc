//go:build e2e && dubbo

package redis

import (
	"fmt"
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/agents/registry/dubbo/dubbotest"
	"pentad.dev/pentad/process/suite"
)

func TestRealDubbo(t *testing.T) {
	suite.Need(t, dubbotest.Missing())
	if !dubbotest.Isolated(t) {
		return
	}
	s := startServer(t, nil)
	scene := conformance.NewScene(t, Adapter(), s)
	session := scene.Pace.Of(testSession * time.Second)
	peer := dubbotest.Start(t, fmt.Sprintf("redis://%s?session=%d", s.address, session.Milliseconds()))
	peer.Do("provide")
	peer.CheckInterfaces(scene)

	// The provider's next renewal brings its entry back, and further ones keep it.
	s.do(t, "flushall")
	time.Sleep(2 * session)
	scene.WantNoRemoval()
	peer.Do("stop")
	scene.Want(dubbotest.Registered)
}
