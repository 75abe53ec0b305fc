package checks

import (
	"fmt"

	"pentad.dev/pentad/unitization/shift"
)

// Unknown returns the verdict for missing evidence.
func Unknown(format string, a ...any) shift.Verdict {
	return shift.Verdict{Is: shift.Unknown, Why: fmt.Sprintf(format, a...)}
}

// About puts the subject of a verdict before its explanation.
func About(subject string, v shift.Verdict) shift.Verdict {
	v.Why = subject + ": " + v.Why
	return v
}
