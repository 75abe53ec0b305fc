package status

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/agents/agent"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/federation/server"
	relay "pentad.dev/pentad/xds-relay"
)

func TestStatusSaysWhoseCertificateIsNotRenewed(t *testing.T) {
	ends := time.Date(2030, 1, 2, 3, 4, 0, 0, time.UTC)
	var out strings.Builder
	writeNotices(&out, []page{
		{server: &server.Status{Certificates: []string{"x is refused"}}}, {server: &server.Status{Certificates: []string{"x is refused"}}},
		{agent: &agents.Status{Status: agent.Status{Cluster: "a"}, Certificate: &join.Status{Expires: ends, Error: "no server signs"}}},
		{relay: &relay.Status{Cluster: "a", Name: "r", Certificate: &join.Status{Expires: ends}}}, {relay: &relay.Status{}},
	})
	want := "\ncertificates of agents and relays:\n" +
		"  - the agent of a can't renew its certificate, which expires at 2030-01-02 03:04 UTC: no server signs\n  - x is refused\n"
	if out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
	out.Reset()
	if writeNotices(&out, []page{{server: &server.Status{}}}); out.Len() > 0 {
		t.Errorf("when all is well: %q", out.String())
	}
}
