package application_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
)

const cronJob = `{"apiVersion":"batch/v1","kind":"CronJob","metadata":{"name":"sweep","namespace":"shop"},` +
	`"spec":{"jobTemplate":{"spec":{"template":{"spec":{"containers":[{"image":"z"}]}}}}}}`

// chosen returns the clusters whose orders choose them.
func (l *leader) chosen() (names string) {
	for _, a := range l.app().Status.Clusters {
		if a.Run.Site != nil && a.Run.Site.Cells[0].Chosen {
			names += a.Cluster
		}
	}
	return names
}

func TestACronJobIsConfinedByTheFirstReleaseAfterTheUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t)
		l.create("users", &v1alpha1.Unitization{Spec: v1alpha1.UnitizationSpec{
			Shards: 1, Guard: true,
			Units: []v1alpha1.Unit{{Name: "rz", Shards: []v1alpha1.ShardRange{{}}, Cells: []v1alpha1.Cell{{Center: "c"}}}},
		}})
		l.edit(func(spec *v1alpha1.ApplicationSpec) {
			spec.Placement.Unitization = "users"
			spec.Division.CoverAfter = &metav1.Duration{Duration: 10 * time.Second}
			spec.Resources = append(spec.Resources, runtime.RawExtension{Raw: []byte(cronJob)})
		})
		l.run()

		l.raiseLevel(v1alpha1.CellsLevel)
		l.run()
		l.want("True RolledOut; v1*2 v1*2; 1Good")
		if got := l.app().Status.Message; !strings.Contains(got, "warning: CronJob.batch/shop/sweep runs in every cluster") || l.chosen() != "" {
			t.Errorf("got %q, want a warning and no change", got)
		}

		l.edit(func(spec *v1alpha1.ApplicationSpec) { spec.Resources[0] = deploymentOf("v2")[0] })
		l.run()
		l.want("True RolledOut; v2*2 v2*2; 1Good 2Good")
		if got := l.app().Status.Message; strings.Contains(got, "warning") || l.chosen() != "a" {
			t.Errorf("got %q chosen (%s), want only a", l.chosen(), got)
		}

		l.silent = "a"
		l.run()
		if got := l.chosen(); got != "b" {
			t.Errorf("got %q chosen, want the order of the silent cluster to give up its turn", got)
		}
	})
}
