package keeper

import (
	"context"
	"fmt"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

const (
	// stepLimit limits a job. It is then reported, and done again (rule 5 of stores).
	stepLimit = 30 * time.Second
	// quietLimit limits the time without progress in CatchUp and Follow, which may copy for hours.
	quietLimit = 10 * time.Minute
)

// The keeper's own parts of a step.
const (
	partLock     = "lock the token file"
	partToken    = "store the token"
	partPermit   = "get the permit"
	partRivals   = "look for other writers"
	partPromises = "outlast promises"
)

// job is one piece of the worker's work, such as an attempt at a step. The member's lock guards it.
type job struct {
	name string
	// task is nil unless the job is an attempt at a step.
	task *fence.Task
	// yields says that a newer Task ends the job.
	yields bool
	cancel context.CancelCauseFunc
	timer  *time.Timer
	began  time.Time

	// part is the part that runs since partBegan, and detail its progress. progressed is when either changed last.
	part, detail          string
	partBegan, progressed time.Time
	// parts are the parts that have ended.
	parts []fence.Part
}

// long reports whether the job may go on while it makes progress.
func (j *job) long() bool {
	return j.task != nil && (j.task.Action() == fence.CatchUp || j.task.Action() == fence.Follow)
}

// enter records the part that runs now. An empty name only ends the previous part.
func (j *job) enter(part, detail string, now time.Time) {
	if part == j.part && detail == j.detail {
		return
	}
	if part != j.part {
		// The lock is nearly always free, and is then not worth a line in a report.
		if took := now.Sub(j.partBegan); j.part != "" && j.task != nil && (j.part != partLock || took > time.Millisecond) {
			j.parts = addPart(j.parts, fence.Part{Action: j.task.Action(), Name: j.part, Took: took})
		}
		j.partBegan = now
	}
	j.part, j.detail, j.progressed = part, detail, now
	if j.long() {
		j.timer.Reset(quietLimit)
	}
}

// describe returns the job and its progress, for people.
func (j *job) describe(now time.Time) string {
	text := j.name
	if j.part != "" {
		text += ": " + j.part
	}
	if j.detail != "" {
		text += ", " + j.detail
	}
	if quiet := now.Sub(j.progressed); quiet >= stepLimit {
		// Whole limits only, so that the agent's report doesn't change with each call.
		text += fmt.Sprintf(", without progress for over %s", quiet.Truncate(stepLimit))
	}
	return text
}
