package answers

import "time"

// Jobs is the answer of /v1/jobs.
type Jobs struct {
	About
	Jobs []Job `json:"jobs"`
}

// Job is a program of which only one copy runs in its unit.
type Job struct {
	Unit string `json:"unit"`
	Name string `json:"name"`
	// Instance in Cell holds the job's lease, or held it last.
	Instance string `json:"instance"`
	Cell     string `json:"cell"`
	// State is JobRunning, JobIdle or JobSilent.
	State string `json:"state"`
	// BeganAt is the start of the last run.
	BeganAt time.Time `json:"beganAt"`
	// Interruptions counts the runs that were stopped or lost before they had ended. InterruptedAt is when the last of them was reported.
	Interruptions uint32    `json:"interruptions"`
	InterruptedAt time.Time `json:"interruptedAt,omitzero"`
}

// The states of a Job.
const (
	// JobRunning means that the holder renews its lease.
	JobRunning = "Running"
	// JobIdle means that the holder has reported the end of its run.
	JobIdle = "Idle"
	// JobSilent means that the lease has expired without such a report, and that no other instance has taken it.
	JobSilent = "Silent"
)
