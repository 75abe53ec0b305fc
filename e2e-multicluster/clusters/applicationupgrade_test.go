//go:build linux && e2e

package clusters

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/released"
)

const yearlyReport = `---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report}
spec:
  schedule: "0 0 29 2 *"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers: [{name: main, image: "pentad.test/sleep:1", command: [sleep, "1"]}]
`

// The released build runs two Applications that today's build would render or divide in another way.
func TestAnUpgradeMakesNoReleaseAndRestartsNoPod(t *testing.T) {
	d := dividingWith(t, released.Binary(t))
	d.hub(unitWithStandby, "apply -f -")
	d.declare("orders", "placement: {unitization: users}\ndivision: {standby: 1}")
	d.release("orders", sleepers("orders", 2, "v1")+serviceOfUnit+yearlyReport)
	d.declare("shop", "placement: {}\ndivision: {rebalance: true}")
	d.release("shop", storefrontWith(1))
	d.wait("orders")
	d.wait("shop")
	before := d.whatRuns()

	d.must(d.Upgrade(os.Getenv("PENTAD_BINARY")))
	d.wait("shop")
	d.sameLines("what runs with today's servers", d.whatRuns(), before)
	for _, c := range d.clusters {
		d.upgradeCluster(c, "--deploy")
	}
	d.must(kube.Until(d.within(), func() error {
		members, err := d.api.Members(d.Context())
		if err == nil && members.Level < v1alpha1.CellsLevel {
			err = fmt.Errorf("the estate is at level %d", members.Level)
		}
		return err
	}))

	// Only the statuses change.
	d.prints("app show orders", "CronJob.batch/default/report runs in every cluster")
	d.wait("orders")
	d.prints("app show shop", "but no replica of .*make any new release.*is ready in")
	d.hub("", "wait application/shop --for=condition=Ready=False --timeout=1m")
	for end := time.Now().Add(6 * time.Second); time.Now().Before(end) && !t.Failed(); time.Sleep(time.Second) { // the leader's interval
		d.sameLines("what runs at level 6", d.whatRuns(), before)
	}

	d.release("shop", strings.Replace(storefrontWith(1), "port: 80", "port: 81", 1))
	d.reachesOneWhole()
	d.wait("shop")
}

// whatRuns returns the Releases, and the pods and CronJobs of all clusters. It changes if one of them is replaced, restarted or added.
func (d dividing) whatRuns() string {
	const each = `{range .items[*]}{.kind} {.metadata.name} {.metadata.uid} {.metadata.deletionTimestamp} {..restartCount}{"\n"}{end}`
	all, err := d.kubectl(d.kubeconfig, "", "get", "releases", "-o", "jsonpath="+each)
	d.must(err)

	for _, c := range d.clusters {
		objects, err := d.kubectl(c.Kubeconfig(), "", "get", "pods,cronjobs", "-l", "!pentad.dev/pull", "-o", "jsonpath="+each)
		d.must(err)
		all += c.Name() + ":\n" + objects
	}
	return all
}
