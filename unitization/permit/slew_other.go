//go:build !linux || portable

package permit

import "time"

// readClocks always fails, because there is no raw clock on this system. Slewing is not corrected.
func readClocks() (mono, raw time.Duration, ok bool) { return 0, 0, false }
