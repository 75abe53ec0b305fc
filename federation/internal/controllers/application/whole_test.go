package application_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
)

var queue = []runtime.RawExtension{
	{Raw: []byte(`{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"queue","namespace":"shop"},` +
		`"spec":{"template":{"metadata":{"labels":{"app":"queue"}},"spec":{"containers":[{"image":"z"}]}}}}`)},
	{Raw: []byte(`{"apiVersion":"v1","kind":"Service","metadata":{"name":"queue","namespace":"shop"},"spec":{"selector":{"app":"queue"}}}`)},
}

func TestTheFirstReleaseAfterTheUpgradeGivesEachClusterAWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t)
		check := func(ready bool, releases int64, queues int32, message string) {
			t.Helper()
			l.run()
			s, got := l.app().Status, int32(0)
			for _, a := range s.Clusters {
				got += a.Run.Scales[1].Replicas
			}
			if meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionReady) != ready || s.Releases != releases || got != queues ||
				!strings.Contains(s.Message, message) {
				t.Fatalf("got %+v, want ready %t, %d releases, %d replicas of the queue, and %q", s, ready, releases, queues, message)
			}
		}

		l.edit(func(spec *v1alpha1.ApplicationSpec) { spec.Resources = append(spec.Resources, queue...) })
		check(true, 1, 1, "is ready")

		l.raiseLevel(v1alpha1.CellsLevel)
		check(false, 1, 1, "no replica of Deployment.apps/shop/queue: the release is from before level 6")

		l.edit(func(spec *v1alpha1.ApplicationSpec) { spec.Resources[0] = deploymentOf("v2")[0] })
		check(true, 2, 5, "is ready")
		l.newTerm()
		check(true, 2, 5, "is ready")
	})
}
