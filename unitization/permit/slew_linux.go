//go:build !portable

package permit

import (
	"time"

	"golang.org/x/sys/unix"
)

// readsWithin is how long the readings of both clocks may take together. If a thread is interrupted between them, it reads again.
const readsWithin = 5 * time.Microsecond

func readClocks() (mono, raw time.Duration, ok bool) {
	for range 10 {
		var before, between, after unix.Timespec
		if unix.ClockGettime(unix.CLOCK_MONOTONIC, &before) != nil || unix.ClockGettime(unix.CLOCK_MONOTONIC_RAW, &between) != nil ||
			unix.ClockGettime(unix.CLOCK_MONOTONIC, &after) != nil {
			return 0, 0, false
		}
		if took := after.Nano() - before.Nano(); took <= int64(readsWithin) {
			return time.Duration(before.Nano() + took/2), time.Duration(between.Nano()), true
		}
	}
	return 0, 0, false
}
