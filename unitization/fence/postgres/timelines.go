package postgres

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"time"
)

const (
	segmentNameSize = 24
	// probeLimit is how long a promotion waits for the archive, which may have failed together with the old primary.
	probeLimit = 3 * time.Second
	// takenTimeline is the history of a timeline without a parent, so no server follows it.
	takenTimeline = "# The archive has another timeline with this number.\n"
)

// walName matches the files that PostgreSQL archives.
var walName = regexp.MustCompile(`^([0-9A-F]{8})(?:\.history|([0-9A-F]{16})(?:\.partial|\.[0-9A-F]{8}\.backup)?)$`)

func historyName(timeline uint32) string { return fmt.Sprintf("%08X.history", timeline) }

// parseWALName returns the timeline of a file in pg_wal, and the start of its segment. A history file starts at 0. Other files have the timeline 0.
func parseWALName(name string, segmentSize lsn) (timeline uint32, start lsn) {
	match := walName.FindStringSubmatch(name)
	if match == nil {
		return 0, 0
	}
	first, _ := strconv.ParseUint(match[1], 16, 32)
	number, _ := strconv.ParseUint(match[2], 16, 64)
	return uint32(first), lsn(number>>32<<32) + lsn(uint32(number))*segmentSize
}

// reachedTimeline returns the newest timeline that has a segment in pg_wal, and whose history has all that the data files have. A server that
// has run without the driver may have restored segments of others.
func (d *Driver) reachedTimeline(ctx context.Context, found control) (uint32, error) {
	names, err := contents(d.data.path(walFolder))
	var later []uint32
	for _, name := range names {
		if timeline, _ := parseWALName(name, 0); len(name) == segmentNameSize && timeline > found.timeline {
			later = append(later, timeline)
		}
	}
	if len(later) == 0 {
		return found.timeline, err
	}
	recorded, err := d.controlData(ctx)
	if err != nil { // the server itself refuses a timeline that lacks its minimum recovery point
		d.site.Log.Warn("can't read how far the member has replayed", "error", err)
	}
	replayed, _ := parseLSN(recorded["Minimum recovery ending location"])
	replayedOn, _ := strconv.ParseUint(recorded["Min recovery ending loc's timeline"], 10, 32)
	for _, timeline := range slices.Backward(slices.Compact(later)) {
		content, _ := os.ReadFile(d.data.path(walFolder, historyName(timeline))) // a missing or wrong history proves nothing
		spans, _ := parseHistory(timeline, string(content))
		if !endsBefore(spans, found.timeline, found.checkpoint+1) && !endsBefore(spans, uint32(replayedOn), replayed) {
			return timeline, nil
		}
	}
	return found.timeline, nil
}

// endsBefore reports whether a history leaves a timeline before a place.
func endsBefore(spans []span, timeline uint32, at lsn) bool {
	i := slices.IndexFunc(spans, func(s span) bool { return s.timeline == timeline })
	return i >= 0 && i+1 < len(spans) && spans[i+1].begin < at
}

// dropTimelinesAfter removes the files of timelines that the member has not reached. A server that starts aims at the newest history file, and
// fails if that timeline has forked earlier. A source sends the right history again.
func (d *Driver) dropTimelinesAfter(reached uint32) error {
	names, err := contents(d.data.path(walFolder))
	for _, name := range slices.Backward(names) { // a history file goes after its segments
		if timeline, _ := parseWALName(name, 0); err == nil && timeline > reached {
			d.site.Log.Info("the driver removes a file of a timeline that the member has not reached", "file", name)
			err = errors.Join(os.RemoveAll(d.data.path(statusFolder, name+done)), os.Remove(d.data.path(walFolder, name)))
		}
	}
	return err
}

// skipTakenTimelines makes the next promotion choose a timeline that the archive doesn't have. PostgreSQL takes the first number without a
// history file. The placeholders stay, because standbys request each number between their timeline and the primary's.
func (d *Driver) skipTakenTimelines(ctx context.Context, current uint32) error {
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	for timeline := current + 1; ; timeline++ {
		name := historyName(timeline)
		if d.data.has(walFolder + "/" + name) {
			continue
		}
		if taken, err := d.fetch(ctx, name, nil); !taken {
			return err
		}
		if err := writeIfChanged(d.data.path(walFolder, name), takenTimeline); err != nil {
			return err
		}
	}
}
