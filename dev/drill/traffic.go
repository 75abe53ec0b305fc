package drill

import (
	"fmt"
	"runtime"
	"strings"
	"time"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/internal/foundation/system"
)

// The limits of writes a second for each shard. With the lower limit, the time without writes is known to half a second. More than
// the upper limit would show nothing new.
const (
	fewestWrites = 2
	mostWrites   = 5
)

// trafficFor chooses the load if the estate file does not set it, from the number of idle cores. During a drill, the estate itself
// needs about one core. With fewer, the drill would measure the delays of the machine, not of the estate.
func trafficFor(idle float64) dev.Traffic {
	writes := min(max(idle, fewestWrites), mostWrites)
	return dev.Traffic{Writes: writes, Rate: 2 * writes}
}

// writePauseFor chooses the pause between the writes of one writer of intent: one to four writes a second. Every server applies each of
// them, and every relay and agent reads it.
func writePauseFor(idle float64) time.Duration {
	return time.Duration(float64(time.Second) / min(max(idle/2, 1), 4))
}

// idleCores measures for a moment how many cores are idle. If the system does not report it, all cores count as idle.
func idleCores() float64 {
	idle, all, err := processorTime()
	time.Sleep(500 * time.Millisecond)
	later, allLater, again := processorTime()
	cores := float64(runtime.NumCPU())
	if err != nil || again != nil || allLater <= all {
		return cores
	}
	return cores * float64(later-idle) / float64(allLater-all)
}

// processorTime returns the time of all cores since the start, in ticks: idle, and in total.
func processorTime() (idle, all uint64, err error) {
	data, err := system.ReadProc("stat")
	if err != nil {
		return 0, 0, err
	}
	// user, nice, system, idle, iowait, irq, softirq, steal. These include the values after them.
	var t [8]uint64
	line, _, _ := strings.Cut(string(data), "\n")
	if _, err := fmt.Sscanf(line, "cpu %d %d %d %d %d %d %d %d", &t[0], &t[1], &t[2], &t[3], &t[4], &t[5], &t[6], &t[7]); err != nil {
		return 0, 0, fmt.Errorf("/proc/stat: %w", err)
	}
	for _, ticks := range t {
		all += ticks
	}
	return t[3] + t[4], all, nil
}
