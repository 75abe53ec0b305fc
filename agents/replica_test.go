package agents

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corefake "k8s.io/client-go/kubernetes/fake"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	mcsfake "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned/fake"

	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/loopback"
)

func TestTheReplicaThatStandsByTakesOverWithTheSameInstallation(t *testing.T) {
	s := newSite(t)
	held, address := s.holder(identity.RoleServer, "hz-a")
	core, exports := corefake.NewClientset(), mcsfake.NewSimpleClientset()
	named := metav1.ObjectMeta{Namespace: "shop", Name: "orders"}
	check(t, core.Tracker().Add(&corev1.Service{ObjectMeta: named, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}}),
		exports.Tracker().Add(&mcsv1beta1.ServiceExport{ObjectMeta: named}))

	type replica struct {
		page, dir string
		stop      func()
	}
	log, err := os.Create(s.path("log"))
	check(t, err)
	t.Cleanup(func() { check(t, log.Close()) })
	start := func(name string) replica {
		config := s.config([]Server{{Name: "hz-a", Place: process.Place{Region: "hangzhou", Center: "hz-a"}, GRPC: address}})
		config.Kubernetes = &kubernetes.Config{}
		config.DataDir, config.Listen.Admin = s.path(name), loopback.Address(t)
		config.Sources = []Source{{Name: "kubernetes", Settings: &kubernetes.Settings{}}}
		// No server of this test sends an intent: the agent goes on with what the cluster exported before.
		check(t, os.MkdirAll(config.DataDir, 0o700), os.WriteFile(filepath.Join(config.DataDir, "exports-kubernetes.json"), []byte("null"), 0o600))
		r, err := newReplica(config, connect(core, exports), slog.New(slog.NewTextHandler(log, nil)))
		check(t, err)
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- r.Run(ctx) }()
		stopped := false
		stop := func() {
			if !stopped {
				stopped = true
				cancel()
				check(t, <-done)
			}
		}
		t.Cleanup(stop)
		return replica{"http://" + config.Listen.Admin, config.DataDir, stop}
	}
	first := start("first")
	published := func() bool { l, ok := held.Get(feed.ID("vm-hz-a/kubernetes")); return ok && l.Len() == 1 }
	eventually(t, "the Service in the feed", published)
	installation, err := os.ReadFile(filepath.Join(first.dir, "installation"))
	check(t, err)

	second := start("second")
	eventually(t, "the second replica's readiness", func() bool {
		response, err := http.Get(second.page + "/readyz")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK
	})
	var status Status
	_, body := get(t, second.page+"/status")
	if check(t, json.Unmarshal(body, &status)); status.Standby != "another replica holds the Lease pentad-system/pentad-agent" {
		t.Errorf("the second replica's status is %s", body)
	}

	at := func() feed.Position { l, _ := held.Get(feed.ID("vm-hz-a/kubernetes")); return l.Position() }
	before := at()
	first.stop()
	eventually(t, "a feed that the second replica has begun", func() bool { return before.Incarnation < at().Incarnation })
	if !published() {
		t.Error("the Service was withdrawn")
	}
	again, err := os.ReadFile(filepath.Join(second.dir, "installation"))
	if check(t, err); string(again) != string(installation) {
		t.Errorf("the second replica is installation %s, want %s", again, installation)
	}
	lines, err := os.ReadFile(log.Name())
	check(t, err)
	if line := string(regexp.MustCompile(`the agent is running.*`).Find(lines)); strings.Count(line, " cluster=") != 1 {
		t.Errorf("got the line %q, want the cluster once", line)
	}
}

// Two names for one Kubernetes cluster would count its endpoints twice.
func TestAClusterThatHasJoinedUnderAnotherNameKeepsIt(t *testing.T) {
	s := newSite(t)
	certificate, err := os.ReadFile(s.certificates(identity.RoleAgent, "hz-a-k8s").Cert)
	check(t, err)
	core := corefake.NewClientset(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "pentad-system", Name: "pentad-agent"},
		Data:       map[string][]byte{"identity..certificate.pem": certificate},
	})
	config := s.config(nil)
	config.Kubernetes = &kubernetes.Config{}
	r, err := newReplica(config, connect(core, mcsfake.NewSimpleClientset()), quiet)
	check(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := r.Run(ctx); err == nil || !strings.Contains(err.Error(), `has joined as "hz-a-k8s" already, and can't be "vm-hz-a" too`) {
		t.Errorf("got %v", err)
	}
}
