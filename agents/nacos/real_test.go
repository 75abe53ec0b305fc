//go:build e2e && linux && dubbo

package nacos

import (
	"fmt"
	"testing"

	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/agents/registry/dubbo/dubbotest"
	"pentad.dev/pentad/process/suite"
)

func TestRealDubboKeepsItsSettings(t *testing.T) {
	suite.Need(t, dubbotest.Missing())
	s := newServer(t, "RNACOS_API_LOGIN_TIMEOUT=3600")
	if !dubbotest.Isolated(t) {
		return
	}
	s.httpPort, s.grpcPort = 8848, 9848 // Alibaba's client expects this offset
	s.boot(t)
	url := func(namespace string) string {
		return fmt.Sprintf("nacos://%s?username=%s&password=%s&namespace=%s&group=%s", s.at(s.httpPort), adminUser, password, namespace, testGroup)
	}
	peer := dubbotest.Start(t, url(testNamespace))
	peer.Do("bank interface local")
	to := conformance.NewScene(t, Adapter(), s)
	to.Spec.Nacos.Namespace = "other"
	peer.CheckBridge(conformance.NewScene(t, Adapter(), s), to, url("other"))
}
