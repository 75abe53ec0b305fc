package apply

import (
	"cmp"
	"context"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/federation/application"
)

const (
	kindCronJob = "CronJob.batch"
	// startWithin is how long a run may take to start a container. The agent looks at an active run that often.
	startWithin = time.Minute
	// shortTTL is the ttlSecondsAfterFinished below which a Job may be gone before its CronJob has counted its success.
	shortTTL = 10
)

var batchJobs = batchv1.SchemeGroupVersion.WithResource("jobs")

// runs is what the agent has seen of a CronJob since its last success.
type runs struct {
	// scheduled is the last value of status.lastScheduleTime.
	scheduled time.Time
	// lost has the times of the last two runs that the status shows as failed. Their Jobs may be gone.
	lost []time.Time

	// failed has the runs whose Jobs have failed or can't start, the newest first. succeeded is the start of the newest completed one.
	failed    []failedRun
	succeeded time.Time
	// The Jobs were listed for this resource version of the CronJob. due is when to list them again, or zero.
	version string
	due     time.Time
}

type failedRun struct {
	began time.Time
	why   string
	stuck bool
}

// follow records the runs that have ended, or were replaced, without a success.
func (r *runs) follow(scheduled, succeeded time.Time, active int) {
	if scheduled.After(r.scheduled) && !r.scheduled.IsZero() && active <= 1 {
		r.lost = append(r.lost, r.scheduled)
	}
	if active == 0 {
		r.lost = append(r.lost, scheduled)
	}

	r.scheduled = scheduled
	r.lost = slices.DeleteFunc(slices.CompactFunc(r.lost, time.Time.Equal), func(t time.Time) bool { return !t.After(succeeded) })
	r.lost = r.lost[max(len(r.lost)-2, 0):]
}

// judgeRuns says whether a CronJob fails. It makes no request while the last run has succeeded.
func (p *pass) judgeRuns(o *object, release []*object) verdict {
	status, r := typed[batchv1.CronJobStatus](field(o.live, "status")), &o.history.runs
	scheduled, succeeded := cmp.Or(status.LastScheduleTime, &metav1.Time{}).Time, cmp.Or(status.LastSuccessfulTime, &metav1.Time{}).Time
	if field(o.live, "spec", "suspend") == true || len(status.Active) == 0 && !scheduled.After(succeeded) {
		*r = runs{}
		return verdict{}
	}

	if r.version != o.live.GetResourceVersion() || !r.due.IsZero() && !time.Now().Before(r.due) {
		err := p.listRuns(o, r)
		r.version, r.due = o.live.GetResourceVersion(), time.Time{}
		if err != nil || len(status.Active) > 0 {
			r.due = time.Now().Add(min(startWithin, p.recheckEvery))
		}
	}
	if !r.due.IsZero() {
		p.lookAgain(r.due)
	}

	if r.succeeded.After(succeeded) {
		succeeded = r.succeeded
	}
	if number(o.live, shortTTL, "spec", "jobTemplate", "spec", "ttlSecondsAfterFinished") >= shortTTL {
		r.follow(scheduled, succeeded, len(status.Active))
	}
	return r.verdict(succeeded, lastApplied(release))
}

// verdict judges the failures since the last success. changed is when the agent last changed an object of the release.
func (r *runs) verdict(succeeded, changed time.Time) verdict {
	failed := slices.DeleteFunc(slices.Clone(r.failed), func(f failedRun) bool { return !f.stuck && f.began.Before(succeeded) })
	if len(failed) == 0 && len(r.lost) == 0 {
		return verdict{}
	}

	last := failedRun{why: "its Job is gone"}
	if len(failed) > 0 {
		last = failed[0]
	}
	if n := len(r.lost); n > 0 && r.lost[n-1].After(last.began) {
		last.began = r.lost[n-1]
	}

	when := last.began.UTC().Format(time.RFC3339)
	switch {
	case last.began.Before(changed):
		return verdictOf(application.Note, "the run of %s, before the last change of the application, didn't succeed: %s", when, last.why)
	case len(failed) < 2 && len(r.lost) < 2 && !last.stuck && succeeded.After(changed):
		return verdictOf(application.Note, "the run of %s didn't succeed: %s", when, last.why)
	}
	return verdictOf(application.Failing, "its runs fail, the last at %s: %s", when, last.why)
}

// lastApplied returns when the agent last changed one of the objects, by the API server's clock.
func lastApplied(objects []*object) (last time.Time) {
	for _, o := range objects {
		for _, e := range items(o.live, "metadata", "managedFields") {
			if at, _ := time.Parse(time.RFC3339, text(e, "time")); text(e, "manager") == manager && at.After(last) {
				last = at
			}
		}
	}
	return last
}

// listRuns reads the Jobs of a CronJob, back to the newest one that has completed.
func (p *pass) listRuns(o *object, r *runs) error {
	ctx, cancel := p.lookupContext()
	defer cancel()
	list, err := p.cluster.Resource(batchJobs).Namespace(o.namespace).List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return err
	}

	jobs := slices.DeleteFunc(list.Items, func(job unstructured.Unstructured) bool { return !metav1.IsControlledBy(&job, o.live) })
	slices.SortFunc(jobs, func(a, b unstructured.Unstructured) int {
		return cmp.Or(b.GetCreationTimestamp().Compare(a.GetCreationTimestamp().Time), cmp.Compare(b.GetName(), a.GetName()))
	})

	r.failed = nil
	for _, job := range jobs {
		run := failedRun{began: job.GetCreationTimestamp().Time}
		switch failure := condition(&job, "Failed"); {
		case condition(&job, "Complete") != nil:
			r.succeeded = run.began
			return nil
		case failure != nil:
			run.why = text(failure, "reason") + ": " + text(failure, "message")
		case len(r.failed) == 0 && condition(&job, "Suspended") == nil && time.Since(run.began) >= min(startWithin, p.recheckEvery):
			run.why, run.stuck = p.whyStuck(ctx, &job), true
		}

		if run.why != "" {
			run.why = "Job " + job.GetName() + ": " + run.why
			r.failed = append(r.failed, run)
		}
	}
	return nil
}

// whyStuck says why an active Job doesn't get a running container, or returns "". Such a Job never fails by itself.
func (p *pass) whyStuck(ctx context.Context, job *unstructured.Unstructured) string {
	options := metav1.ListOptions{LabelSelector: batchv1.ControllerUidLabel + "=" + string(job.GetUID()), ResourceVersion: "0"}
	list, err := p.cluster.Resource(pods).Namespace(job.GetNamespace()).List(ctx, options)
	if err != nil {
		return ""
	}
	if len(list.Items) == 0 {
		if event, _ := p.lastEvent(ctx, job); text(event, "reason") == "FailedCreate" {
			return text(event, "message")
		}
	}

	lasting := []string{
		"ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName", "CreateContainerConfigError", "CreateContainerError",
	}
	cannotStart := func(c corev1.ContainerStatus) bool {
		return c.State.Waiting != nil && slices.Contains(lasting, c.State.Waiting.Reason)
	}
	for _, item := range list.Items {
		pod := typed[corev1.Pod](item.Object)
		reason, unschedulable := podReason(pod, time.Now())
		if unschedulable || slices.ContainsFunc(slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses), cannotStart) {
			return reason
		}
	}
	return ""
}
