package observer

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestAWrongCenterIsReportedWhileItIsRecent(t *testing.T) {
	var m misplaced
	c, now := &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: v1alpha1.ClusterSpec{Center: "hz-a"}}, time.Now()
	before := m.failures(c, now)
	m.note("a", "hz-b", now)
	if during, after := m.failures(c, now), m.failures(c, now.Add(2*reportedFor)); before != nil || len(during) != 1 || after != nil {
		t.Errorf("got %q, %q and %q, want only the second", before, during, after)
	}
}
