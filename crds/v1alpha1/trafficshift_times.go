package v1alpha1

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// The times of a shift are stored with their offsets. So servers agree about them, even if their databases of time zones differ.

// Starts returns the start of a valid shift. Without spec.start, it is the time of the approval, or of the creation until then.
func (s *TrafficShift) Starts() time.Time {
	if at, err := time.Parse(time.RFC3339, s.Spec.Start); err == nil {
		return at
	}
	if s.Status.ApprovedAt != nil {
		return s.Status.ApprovedAt.Time
	}
	return s.CreationTimestamp.Time
}

// Ends returns the end of a valid shift, with its extension.
func (s *TrafficShift) Ends() time.Time {
	at, _ := time.Parse(time.RFC3339, s.SpecInForce().End)
	return at
}

// ShiftTimeErrors explains why DefaultTrafficShift could not give a time its offset. It reads the database of time zones, which
// ValidateTrafficShift must not do.
func ShiftTimeErrors(shift *TrafficShift) field.ErrorList {
	return periodErrors(shift.Spec.TimeZone, shift.Spec.Start, shift.Spec.End)
}

// ResolveTime returns a time with its offset. It accepts the same forms as spec.end, and reads the database of time zones.
func (s *TrafficShiftSpec) ResolveTime(text string) (string, error) {
	at, problem := resolveTime(text, s.TimeZone)
	if problem != "" && s.TimeZone == "" {
		problem = "must be a time with an offset, as in " + s.End + ", because the shift has no time zone"
	}
	if problem != "" {
		return "", fmt.Errorf("%q %s", text, problem)
	}
	return at.Format(time.RFC3339), nil
}

// addOffsets rewrites each valid time with its offset.
func addOffsets(zone string, times ...*string) {
	for _, text := range times {
		if at, problem := resolveTime(*text, zone); problem == "" {
			*text = at.Format(time.RFC3339)
		}
	}
}

func periodErrors(zone, start, end string) (errs field.ErrorList) {
	path := field.NewPath("spec")
	if _, ok := loadZone(zone); zone != "" && !ok {
		return field.ErrorList{field.Invalid(path.Child("timeZone"), zone, "must be the name of a time zone, as in Asia/Shanghai or UTC")}
	}
	for _, f := range []struct{ name, text string }{{"start", start}, {"end", end}} {
		if _, problem := resolveTime(f.text, zone); f.text != "" && problem != "" {
			errs = append(errs, field.Invalid(path.Child(f.name), f.text, problem))
		}
	}
	return errs
}

func loadZone(name string) (*time.Location, bool) {
	if name == "" || name == "Local" || len(name) > maxZoneName {
		return nil, false
	}
	zone, err := time.LoadLocation(name)
	return zone, err == nil
}

const (
	maxZoneName = 64
	timeForm    = "must be a time as in 2027-11-10T20:00 together with spec.timeZone, or as in 2027-11-10T20:00:00+08:00"
)

// resolveTime returns the instant that a text stands for, or what is wrong with the text. Seconds are optional, and a space may replace
// the T.
func resolveTime(text, zoneName string) (at time.Time, problem string) {
	text = strings.Replace(strings.ToUpper(strings.TrimSpace(text)), " ", "T", 1)
	for _, layout := range []string{"2006-01-02T15:04:05", "2006-01-02T15:04"} {
		if at, err := time.Parse(layout+"Z07:00", text); err == nil {
			return at, ""
		}
		if wall, err := time.Parse(layout, text); err == nil {
			return inZone(wall, zoneName)
		}
	}
	return at, timeForm
}

// inZone returns the only instant at which the clocks of a zone show a time. That time is given in UTC.
func inZone(wall time.Time, zoneName string) (at time.Time, problem string) {
	zone, ok := loadZone(zoneName)
	if !ok {
		return at, "has no offset, so spec.timeZone must name a time zone, as in Asia/Shanghai"
	}
	var found []time.Time
	for _, days := range []int{-1, 1} { // the offsets before and after a change of the clocks
		_, offset := wall.AddDate(0, 0, days).In(zone).Zone()
		candidate := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		if _, has := candidate.Zone(); has == offset && !slices.ContainsFunc(found, candidate.Equal) {
			found = append(found, candidate)
		}
	}
	switch len(found) {
	case 0:
		return at, fmt.Sprintf("does not exist in %s, because the clocks skip it: choose an earlier or a later time", zoneName)
	case 1:
		return found[0], ""
	}
	return at, fmt.Sprintf("exists twice in %s, because the clocks go back: write %s or %s", zoneName,
		found[0].Format(time.RFC3339), found[1].Format(time.RFC3339))
}
