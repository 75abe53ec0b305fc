//go:build linux

package processes

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"pentad.dev/pentad/e2e-multicluster/needs"
	"pentad.dev/pentad/e2e-multicluster/netns"
	"pentad.dev/pentad/process/suite"
)

// partsVariable names the folder into which `make e2e-deps` installs, if it is not the user's cache folder.
const partsVariable = "PENTAD_E2E_DEPS"

// Programs returns the path of the folder with the programs of a cluster. `make e2e-deps` fills it.
func Programs() (string, error) { return built("programs", "the software of Kubernetes clusters") }

// Conformance returns the path of the conformance suite of the Multi-Cluster Services API. `make e2e-deps` builds it.
func Conformance() (string, error) { return built("conformance", "the conformance suite") }

func built(name, what string) (string, error) {
	dir := os.Getenv(partsVariable)
	if dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", err
		}
		dir = filepath.Join(cache, "pentad", "e2e")
	}
	program := filepath.Join(dir, name)
	if _, err := os.Stat(program); err != nil {
		return "", fmt.Errorf("%s is missing: run make e2e-deps (%w)", what, err)
	}
	return program, nil
}

// Missing says what can be installed or built, and is not there.
func Missing() error {
	_, err := Programs()
	return errors.Join(suite.Command("ip", "iproute2"), suite.Command("nft", "nftables"), err)
}

// Run runs a package's tests in a network namespace of their own, and returns the exit status. Call it first in TestMain: it starts the
// test's program anew. Without root, or where something is missing, it says so and the tests are skipped; in CI what is missing is a
// failure.
func Run(tests func() int) int {
	var denied error
	if os.Geteuid() != 0 {
		denied = errors.New("this is not root: clusters of processes need it, for network namespaces and mounts")
	} else {
		denied = needs.Namespaces()
	}
	return needs.Unless(denied, Missing(), func() int {
		inside, status, err := netns.Enter()
		if err != nil {
			fmt.Fprintf(os.Stderr, "FAIL: a network namespace of our own: %v\n", err)
			return 1
		}
		if !inside {
			return status
		}
		return tests()
	})
}
