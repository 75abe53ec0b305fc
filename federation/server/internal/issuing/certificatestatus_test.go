package issuing

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process/suite"
)

func TestTheStatusSaysThatARevokedRelayMustBeStopped(t *testing.T) {
	suite.SingleThreaded(t)
	now := time.Unix(1_800_000_000, 0)
	for name, c := range map[string]struct{ certified, stop bool }{
		"relay/hz-a-vm/relay-1": {false, true}, "relay/hz-a-vm/relay-2": {true, false}, "agent/hz-a-vm": {false, false},
	} {
		refused := identity.Refused{Identity: name, At: now.Add(-time.Second), Err: fmt.Errorf("certificate 1 of %s: %w", name, identity.ErrRevoked)}
		got := refusals([]identity.Refused{refused}, func(string) bool { return c.certified }, now)
		if len(got) != 1 || !strings.HasPrefix(got[0], "refused 1s ago: certificate 1 of "+name) || strings.Contains(got[0], "stop it") != c.stop {
			t.Errorf("%s: %q", name, got)
		}
	}
}
