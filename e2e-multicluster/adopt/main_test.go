//go:build linux && e2e

package adopt

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"pentad.dev/pentad/e2e-multicluster/needs"
	"pentad.dev/pentad/e2e-multicluster/netns"
	"pentad.dev/pentad/process/suite"
)

// programs has the variables that name the programs which each machine gets, by their paths there.
var programs = map[string]string{
	"usr/bin/pentad": "PENTAD_BINARY", "usr/local/bin/envoy": "PENTAD_ENVOY", "usr/local/bin/gitea": "PENTAD_GITEA",
}

func TestMain(m *testing.M) {
	missing := errors.Join(suite.Command("ip", "iproute2"), suite.Command("systemctl", "systemd"), suite.Command("git", "git"))
	for _, variable := range programs {
		if _, err := os.Stat(os.Getenv(variable)); err != nil {
			missing = errors.Join(missing, fmt.Errorf("%s must name a program, as it does in make e2e-adopt: %w", variable, err))
		}
	}

	os.Exit(needs.Unless(needs.Denied(), missing, func() int {
		inside, status, err := netns.Enter()
		if err != nil {
			fmt.Fprintln(os.Stderr, "FAIL: enter a new network namespace:", err)
			return 1
		}
		if inside {
			return m.Run()
		}
		return status
	}))
}
