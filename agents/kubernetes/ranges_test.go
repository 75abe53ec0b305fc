package kubernetes

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/federation/model"
)

func TestPodRangesArePublishedBeforeAnythingIsExported(t *testing.T) {
	node := func(name string, ranges ...string) *corev1.Node {
		return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.NodeSpec{PodCIDRs: ranges}}
	}
	s := newSite(t, node("a", "10.1.3.0/24", "fd00::/64"), node("b", "10.1.0.0/23"), node("c", "10.1.2.0/24"), node("d", "10.1.4.0/24"), node("e"))
	s.declare(`{}`)
	s.run()
	s.sink.wait(t, "the merged ranges", func(r *recorder) bool {
		report, _ := model.DecodeSourceReport("kubernetes", r.records["SourceReport kubernetes"])
		return slices.Equal(report.GetPodRanges(), []string{"10.1.0.0/22", "10.1.4.0/24", "fd00::/64"})
	})
}
