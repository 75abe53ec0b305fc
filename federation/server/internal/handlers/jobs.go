package handlers

import (
	"net/http"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/federation/server/internal/replica"
	"pentad.dev/pentad/internal/control/joblease"
)

// Jobs shows the leases of jobs.
type Jobs struct {
	*replica.Replica
	About func(v1alpha1.Lookup) answers.About
}

func (j *Jobs) list(w http.ResponseWriter, _ *http.Request) {
	page := answers.Jobs{About: j.About(j.Machine.View().Lookup()), Jobs: []answers.Job{}}

	for _, lease := range j.Machine.Leases() {
		job := answers.Job{
			Unit:          joblease.Unit(lease.GetCell()),
			Name:          lease.GetJob(),
			Instance:      lease.GetInstance(),
			Cell:          lease.GetCell(),
			State:         answers.JobRunning,
			BeganAt:       time.UnixMilli(lease.GetBeganAtUnixMs()).UTC(),
			Interruptions: lease.GetInterruptions(),
		}
		if job.Interruptions > 0 {
			job.InterruptedAt = time.UnixMilli(lease.GetInterruptedAtUnixMs()).UTC()
		}

		if lease.GetSession() == "" {
			job.State = answers.JobIdle
		} else if j.Now().Sub(time.UnixMilli(lease.GetChangedAtUnixMs())) > joblease.Lasts {
			job.State = answers.JobSilent
		}
		page.Jobs = append(page.Jobs, job)
	}
	routes.Answer(w, page)
}
