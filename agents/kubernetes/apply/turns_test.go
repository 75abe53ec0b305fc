//go:build linux && e2e

package apply

import (
	"fmt"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

const nightly = `{apiVersion: batch/v1, kind: CronJob, metadata: {name: nightly}, spec: {schedule: "0 3 29 2 *",
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: job, image: "web:1"}]}}}}}}`

// inCell returns a release for the one cell of the unit a.
func (r *rig) inCell(chosen bool, documents ...string) assignment {
	plain, _ := r.contents.Load(r.release(documents...).Digest)
	content := plain.(manifest.Content)
	content.Cells = &manifest.Cells{All: true}
	r.contents.Store(content.Digest(), content)

	site := &v1alpha1.Site{Cluster: "east", Center: "east-a", Cells: []v1alpha1.SiteCell{{Unit: "a", Active: chosen, Chosen: chosen}}}
	return assignment{Run: &v1alpha1.Variant{ReleaseRef: v1alpha1.ReleaseRef{Digest: content.Digest()}, Site: site}}
}

func (r *rig) awaitHolds(want string) {
	r.Helper()
	r.until(func() error {
		if got := fmt.Sprint(r.await(r.name).Holds); got != want {
			return fmt.Errorf("the report holds the units %s, want %s", got, want)
		}
		return nil
	})
}

func TestAClusterGivesUpItsTurnOnlyWhenItsWorkloadsHaveEnded(t *testing.T) {
	r := newRig(t, startMember(t), "turns")
	consumer := with(deployment, "metadata: {name: web", "metadata: {annotations: {pentad.dev/run: single}, name: web")
	broken := with(with(unpullable, "metadata: {name: web", "metadata: {name: broken"), "app: web", "app: broken")
	job, pods := with(nightly, "name: nightly", "name: nightly-a"), with(deployment, "metadata: {name: web", "metadata: {name: web-a")

	r.assign(assignment{Next: r.inCell(false, with(nightly, "0 3 29 2 *", "at night")).Run}, `"Refused"`, "spec.schedule")

	r.assign(r.inCell(true, consumer, nightly), `"Ready"`, `"Deployment.apps/turns/web-a","wanted":1,"ready":1`)
	r.awaitHolds("[a]")
	r.patch(job, `metadata: {finalizers: [example.com/slow]}`)

	// The release isn't ready, which must not keep the job.
	r.assign(r.inCell(false, consumer, nightly, broken), "is being deleted")
	r.awaitField(pods, 0, "spec", "replicas")
	r.awaitHolds("[a]")
	r.restart()
	r.awaitHolds("[a]")

	r.patch(job, `metadata: {finalizers: []}`)
	r.awaitHolds("[]")
	r.wantExisting(false, job)

	r.assign(r.inCell(true, consumer, nightly), `"Ready"`, `"wanted":1,"ready":1`)
	r.wantExisting(true, job)
}
