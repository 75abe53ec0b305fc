package placement

import (
	"fmt"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

const day = 24 * time.Hour

// sharesAt returns the shares in force, and the next time at which they may change. The first entry of the schedule that has the local time
// wins. A time that the clocks skip counts as reached at the jump, and one that they repeat counts only the first time.
func sharesAt(d *v1alpha1.Division, now time.Time) (shares []v1alpha1.ReplicaShare, next time.Time, err error) {
	if len(d.Schedule) == 0 {
		return d.Shares, next, nil
	}
	zone, err := time.LoadLocation(d.TimeZone)
	if err != nil {
		return d.Shares, next, fmt.Errorf("spec.division.timeZone: %w: the schedule has no effect until you correct it", err)
	}
	local := now.In(zone)
	changed, next := local.ZoneBounds()
	latest := wall(local)
	if before := wall(changed.Add(-time.Second)); before.After(latest) {
		latest = before
	}
	shares, found := d.Shares, false
	for _, entry := range d.Schedule {
		begins, ends := nextWall(latest, entry.From), nextWall(latest, entry.To)
		if !found && ends.Before(begins) {
			shares, found = entry.Shares, true
		}
		next = earlier(next, now.Add(earlier(begins, ends).Sub(wall(local))))
	}
	return shares, next, nil
}

// wall returns what the clocks of t's zone show, as a time in UTC.
func wall(t time.Time) time.Time {
	_, offset := t.Zone()
	return t.UTC().Add(time.Duration(offset) * time.Second)
}

// nextWall returns the first time after a result of wall that has a valid time of day, such as 22:00.
func nextWall(after time.Time, text string) time.Time {
	clock, _ := time.Parse("15:04", text)
	at := time.Date(after.Year(), after.Month(), after.Day(), clock.Hour(), clock.Minute(), 0, 0, time.UTC)
	if !at.After(after) {
		return at.Add(day)
	}
	return at
}

// earlier returns the earlier time. The zero time means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
