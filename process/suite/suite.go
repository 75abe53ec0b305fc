// Package suite lets a test say, in its first lines, in which run it takes part and what it needs of the machine.
//
//   - make test runs every test but those that call Long or Planted. It sets -short, so some tests try fewer cases.
//   - make test RACE=1 runs every test once and in full: concurrent code under the race detector, and without it the tests that call
//     SingleThreaded, NoRace or Planted, and the packages that call SingleThreadedPackage.
//   - make soak runs the long form of tests that have one.
package suite

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"pentad.dev/pentad/process/planted"
)

// SingleThreaded skips the test under the race detector, which finds nothing in a test that starts no goroutine, and slows it
// down tenfold.
func SingleThreaded(t testing.TB) {
	t.Helper()
	NoRace(t, "starts no goroutine")
}

// NoRace skips a test of concurrent code under the race detector, for a reason such as "TestOther runs the same code with it". It is
// for tests that compute for long.
func NoRace(t testing.TB, reason string) {
	t.Helper()
	if RaceDetector {
		t.Skip(reason + ": runs without the race detector")
	}
}

// SingleThreadedPackage is the TestMain of a package in which nothing starts a goroutine. make test RACE=1 runs all of its tests without
// the race detector.
func SingleThreadedPackage(m *testing.M) {
	if RaceDetector {
		fmt.Println("starts no goroutine: runs without the race detector")
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// plantedPrefix begins the names of tests that call Planted. The Makefile selects them by it.
const plantedPrefix = "TestPlanted"

// Planted skips the test in builds that cannot break rules, and under the race detector: the test looks for a bug that was
// planted on purpose. The test's name must begin with TestPlanted.
//
// A test that needs one broken rule beside other assertions asks planted.Enabled instead.
func Planted(t testing.TB) {
	t.Helper()
	switch {
	case !strings.HasPrefix(t.Name(), plantedPrefix):
		t.Fatalf("%s: a search for planted bugs must have a name that begins with %s, or make planted leaves it out", t.Name(), plantedPrefix)
	case !planted.Enabled:
		t.Skip("looks for planted bugs: runs with -tags planted, as in make test RACE=1")
	case RaceDetector:
		t.Skip("looks for planted bugs: runs without the race detector")
	}
}

// Long skips a test that computes for long if the flag -short is set, as in make test. The suites of make verify run it.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("computes for long: runs without -short, as in make test FULL=1 and make verify")
	}
}

// Soak reports whether a test that has a long form should run it, as in make soak.
func Soak() bool { return os.Getenv("PENTAD_SOAK") != "" }

// CI reports whether the tests run in CI, by the variable CI that CI services set.
func CI() bool {
	ci, err := strconv.ParseBool(os.Getenv("CI"))
	return err == nil && ci
}

// Need skips the test when one of errs says what is missing. In CI the test fails instead.
func Need(t testing.TB, errs ...error) {
	t.Helper()
	switch err := errors.Join(errs...); {
	case err == nil:
	case CI():
		t.Fatalf("missing in CI: %v", err)
	default:
		t.Skipf("missing here (in CI this fails): %v", err)
	}
}

// Command returns an error when the command is not installed. From names the package that has it.
func Command(name, from string) error {
	if _, err := exec.LookPath(name); err != nil {
		return fmt.Errorf("%s is not installed: install %s", name, from)
	}
	return nil
}
