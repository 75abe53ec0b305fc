package manifest_test

import (
	"testing"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/process"
)

func TestTheAgentReadsItsConfiguration(t *testing.T) {
	if kubernetes.AuthoritiesName != manifest.Authorities {
		t.Errorf("the agent writes ConfigMaps called %s, and may write %s", kubernetes.AuthoritiesName, manifest.Authorities)
	}
	var c agents.Config
	file := manifest.AgentFileOfExample(t)
	if err := process.ParseConfig("agent.yaml", []byte(file), &c); err != nil {
		t.Fatal(err)
	}
	if c.Cluster != "hz-a-k8s" || c.Kubernetes.Namespace != manifest.Namespace || c.Kubernetes.Name != manifest.Agent || len(c.Relays) != len(manifest.RelayNames()) ||
		c.Relays[1].GRPC != "pentad-relay-1.pentad-relay.pentad-system:7601" {
		t.Errorf("it reads %+v", c)
	}
}
