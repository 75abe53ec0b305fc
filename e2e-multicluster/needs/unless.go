// Package needs says what the tests of real processes need of a machine, before they make anything. Where that is not there
// they are skipped. In CI a missing tool is a failure.
package needs

import (
	"errors"
	"fmt"
	"os"

	"pentad.dev/pentad/process/suite"
)

// Unless runs tests if both errors are nil, and returns the exit status of their process. Denied is what the kernel refuses to
// this process, missing what can be installed.
func Unless(denied, missing error, tests func() int) int {
	switch {
	case denied == nil && missing == nil:
		return tests()
	case missing != nil && suite.CI():
		fmt.Fprintf(os.Stderr, "FAIL: the tests of real processes cannot run here:\n%v\n", missing)
		return 1
	default:
		fmt.Fprintf(os.Stderr, "\n*** SKIPPED: the tests of real processes cannot run here:\n%v\n\n", errors.Join(denied, missing))
		return 0
	}
}
