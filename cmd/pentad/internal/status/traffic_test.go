package status

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/agents/agent"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/process"
)

func TestStatusSaysWhatIsLeftInDrainedCenters(t *testing.T) {
	drain := v1alpha1.Drain{By: "alice", Since: time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)}
	var out bytes.Buffer
	writeNotices(&out, []page{seen("a", "follower", "b"), seen("b", "leader", "b", func(s *server.Status) {
		s.Drains = []server.DrainStatus{
			{Center: "hz-a", Drain: drain, Left: survey.Left{Units: []string{"unit rz01 of unitization users: 25 shards"}}},
			{Center: "hz-b", Drain: drain},
		}
	})})
	for _, want := range []string{
		"center hz-a is drained by alice since 2026-01-31T12:00:00Z; left there:\n  - unit rz01", "pentad center drain hz-a",
		"center hz-b is drained by alice since 2026-01-31T12:00:00Z; nothing is left there\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q lacks %q", out.String(), want)
		}
	}
}

func TestStatusSaysWhichPoliciesLeadNowhere(t *testing.T) {
	var out bytes.Buffer
	writeNotices(&out, []page{seen("a", "leader", "a", func(s *server.Status) {
		s.Unreachable = []survey.Unreachable{{Policy: "p", Service: "orders", Message: "callers everywhere find no healthy endpoint"}}
	})})
	if want := "  - policy p, service orders: callers everywhere find no healthy endpoint\n"; !strings.Contains(out.String(), want) {
		t.Errorf("%q lacks %q", out.String(), want)
	}
}

func TestStatusSaysWhichEndpointsLackAUnit(t *testing.T) {
	var out bytes.Buffer
	writeNotices(&out, []page{seen("a", "leader", "a", func(s *server.Status) {
		s.Misplaced = []survey.Misplaced{{Service: "orders", Reason: survey.ReasonNoUnit, Message: "endpoints in k1 have no unit"}}
	})})
	if want := "  - service orders: endpoints in k1 have no unit\n"; !strings.Contains(out.String(), want) {
		t.Errorf("%q lacks %q", out.String(), want)
	}
}

func TestStatusSaysHowToDeclareACluster(t *testing.T) {
	var out bytes.Buffer
	writeNotices(&out, []page{
		seen("a", "leader", "a", func(s *server.Status) { s.Undeclared = []string{"vm-a", "vm-b"} }),
		{agent: &agents.Status{Place: process.Place{Center: "hz-a"}, Status: agent.Status{Cluster: "vm-a", Undeclared: true}}},
	})
	for _, want := range []string{`"name": "vm-a"}, "spec": {"center": "hz-a"}}' | kubectl apply -f -`, `"name": "vm-b"}, "spec": {"center": "CENTER"}}`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q lacks %q", out.String(), want)
		}
	}
	out.Reset()
	if writeNotices(&out, []page{seen("a", "leader", "a")}); out.Len() > 0 {
		t.Errorf("when all are declared: %q", out.String())
	}
}
