package doctor

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/control/checkup"
)

func TestABrokenMemberIsNotOK(t *testing.T) {
	with := func(member string) *asked {
		return &asked{checkup: checkup.Server{Versions: map[string]string{member: "1"}}}
	}
	relays := func(servers ...*asked) func(*report) {
		return func(r *report) { r.relays("a", estate{servers: servers}) }
	}
	fails := func(failure string) func(*report) {
		live := []server.ClusterStatus{{Name: "a", Failures: []string{failure}}}
		return func(r *report) { r.clusters(Summary{Best: &server.Status{Clusters: live}, Live: live}) }
	}
	pods := func(states ...corev1.PodStatus) func(*report) {
		var list fetched[corev1.PodList]
		meta := metav1.ObjectMeta{Labels: map[string]string{"app.kubernetes.io/name": "a"}}
		for _, state := range states {
			list.value.Items = append(list.value.Items, corev1.Pod{ObjectMeta: meta, Status: state})
		}
		return func(r *report) { r.pods("a", list) }
	}
	ready := corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
	pending := corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Message: "no volume"}}}
	var static cluster
	static.classes.value.Items = []storagev1.StorageClass{{Provisioner: "kubernetes.io/no-provisioner"}}
	static.classes.value.Items[0].Annotations = map[string]string{"storageclass.kubernetes.io/is-default-class": "true"}
	for text, c := range map[string]struct {
		judge func(*report)
		want  result
	}{
		"2 are connected":    {relays(with("relay a/0"), with("relay a/1")), passed},
		"only one":           {relays(with("relay a/0"), with("relay a/0")), warning},
		"none is connected":  {relays(with("agent a"), with("relay ab/0")), failed},
		"sent measurements":  {relays(with("agent a"), &asked{checkupAnswer: answer{err: errors.New("down")}}), unknown},
		"no resource":        {fails("source kubernetes: no resource"), failed},
		"wrong center":       {fails("permits: wrong center"), failed},
		"other ports":        {fails("service a has other ports"), warning},
		"2 ready":            {pods(ready, ready, corev1.PodStatus{Phase: corev1.PodFailed}), passed},
		"no volume":          {pods(ready, ready, pending), warning},
		"1 ready":            {pods(ready), warning},
		"0 ready":            {pods(), failed},
		"creates no volumes": {func(r *report) { r.storage(&static) }, warning},
	} {
		var r report
		if c.judge(&r); r.Result != c.want || !strings.Contains(r.Findings[0].Message, text) {
			t.Errorf("got %+v, want %s with %q", r, c.want, text)
		}
	}
}

func TestUnknownCallsAreNamed(t *testing.T) {
	var r report
	r.outages(Summary{Best: &server.Status{}, Outages: answers.Outages{Services: 1, CallsUnknown: "no relay reports"}})
	if !slices.Contains(r.NotChecked, "whether calls fail, because no relay reports") {
		t.Errorf("got %+v", r)
	}
}

// withModes refuses files without permissions, also if the test runs as root.
type withModes struct{ fstest.MapFS }

func (f withModes) Open(name string) (fs.File, error) {
	if file := f.MapFS[name]; file != nil && file.Mode.Perm() == 0 {
		return nil, fs.ErrPermission
	}
	return f.MapFS.Open(name)
}

func TestUnreadableFilesOfADataDirectory(t *testing.T) {
	got := unreadable(withModes{fstest.MapFS{"LOCK": {}, "VERSION": {Mode: 0o600}, "raft/log": {}, "lost+found": {Mode: fs.ModeDir}, "pipe": {Mode: fs.ModeNamedPipe}}})
	if want := []string{"LOCK", "raft/log"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
