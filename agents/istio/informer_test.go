package istio

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corefake "k8s.io/client-go/kubernetes/fake"
	metadatafake "k8s.io/client-go/metadata/fake"
	mcsfake "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned/fake"

	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/crds/v1alpha1"
)

func TestAMissingRightIsRetriedAndReportedOnlyWhileTheSinkIsOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Sink{connection: kubernetes.NewConnection(corefake.NewClientset(), mcsfake.NewSimpleClientset(), metadatafake.NewSimpleMetadataClient(metadatafake.NewTestScheme()), slog.New(slog.DiscardHandler))}
		var calls atomic.Int32
		var granted atomic.Bool
		go func() {
			_, _ = untilServed(t.Context(), s, "list", func(context.Context, metav1.ListOptions) (any, error) {
				if calls.Add(1); granted.Load() {
					return nil, nil
				}
				return nil, apierrors.NewForbidden(resource.GroupResource(), "", nil)
			}, metav1.ListOptions{})
		}()
		on := &v1alpha1.ClusterImports{}
		for i, step := range []struct {
			entries       *v1alpha1.ClusterImports
			granted, want bool
		}{{nil, false, false}, {on, false, true}, {nil, false, false}, {on, false, true}, {on, true, false}} {
			granted.Store(step.granted)
			s.Configure(&v1alpha1.ClusterSpec{ServiceEntries: step.entries})
			time.Sleep(time.Minute)
			synctest.Wait()
			// The connection doesn't run, so Ready returns its problems.
			retried, reported := calls.Swap(0) > 1, strings.Contains(s.connection.Ready().Error(), "may not list serviceentries")
			if retried != step.want || reported != step.want {
				t.Errorf("step %d: retried %t, reported %t; want both %t", i, retried, reported, step.want)
			}
		}
	})
}
